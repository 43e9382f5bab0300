package metadata

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// wireVersion is the version of the messages that registries exchange through Peers.
//
// Every request names the cluster, the sender and the receiver. Every response repeats the request's number and
// names the responder, so a misdirected response is never accepted. A server is identified by its node and its
// generation. The generation increases whenever the node replaces its copy of the registry, and each generation is
// a separate Raft server with its own log and votes.
//
//	request   version, kind, cluster (16 bytes), from, to, number, term, body
//	response  version, kind, from, number, status, body
//	from, to  node (16 bytes), generation
//
// Integers are varints, and lists start with their length. No message is larger than MaxMessageSize.
const wireVersion = 2

type messageKind uint8

const (
	messagePropose   messageKind = 1
	messageReadIndex messageKind = 2
	messageTerm      messageKind = 3
	messageMembers   messageKind = 4 // changes the membership; sent through Peers.Propose
	messageDigest    messageKind = 5 // exchanges hashes of the registry's contents at a log index; sent through Peers.Term
	// messageMark reports the sender's current applied index and term. It asks for the mark, which is the applied
	// index and term that the receiver has previously recorded for the sender (see marks.go). It is sent through
	// Peers.Term.
	messageMark   messageKind = 6
	messageReach  messageKind = 7 // asks how many of the listed servers the receiver can call; sent through Peers.Term; since Version7
	messageLogEnd messageKind = 8 // asks for the last entry of the receiver's log; sent through Peers.Term; since Version7
)

// maxServers limits the length of a list of servers in a message.
const maxServers = 1 << 16

type status uint8

const (
	statusOK        status = 0
	statusNotLeader status = 1 // the receiver is not the leader, is still starting, or is in another term; the sender should retry
	statusRefused   status = 2 // ErrInvalid; a retry will not help

	statusMembersChanged status = 3 // this status and the next two are only for messageMembers
	statusMembersUnsafe  status = 4
	statusRemoved        status = 5
)

type request struct {
	kind    messageKind
	cluster layout.ClusterID
	from    codec.Server
	to      codec.Server
	number  uint64
	term    uint64 // the sender's term

	commands [][]byte       // messagePropose: the encoded commands
	members  membersRequest // messageMembers: the requested change
	index    uint64         // messageDigest: the log index at which the hash was taken
	digest   [32]byte       // messageDigest: the sender's hash at that index
	mark     mark           // messageMark: the sender's current applied index and term
	servers  []codec.Server // messageReach: the servers that the receiver should call
	bothWays bool           // messageReach: count only servers that can also call the receiver
}

func (q *request) code(c *codec.Coder) {
	codeVersion(c)
	c.Byte((*uint8)(&q.kind))
	c.Fixed(q.cluster[:])
	q.from.Code(c)
	q.to.Code(c)
	c.Uint(&q.number)
	c.Uint(&q.term)
	switch q.kind {
	case messagePropose:
		codec.List(c, &q.commands, txn.MaxBatchCommands, codeCommandBytes)
	case messageMembers:
		q.members.code(c)
	case messageDigest:
		c.Uint(&q.index)
		c.Fixed(q.digest[:])
	case messageMark:
		q.mark.code(c)
	case messageReach:
		codec.List(c, &q.servers, maxServers, (*codec.Server).Code)
		c.Bool(&q.bothWays)
	case messageReadIndex, messageTerm, messageLogEnd:
	default:
		c.Fail("message kind %d", q.kind)
	}
}

type response struct {
	kind   messageKind
	from   codec.Server
	number uint64
	status status

	results []txn.Result // messagePropose: one result for each command
	// index is a log index whose meaning depends on the kind:
	//
	//   - messageReadIndex: the commit index that a linearizable read must wait for.
	//   - messageTerm: the responder's applied index.
	//   - messageDigest: the index at which the hash was taken, or 0 if the responder has no such hash.
	//   - messageLogEnd: the index of the responder's last log entry.
	index     uint64
	term      uint64        // messageTerm: the current term; messageLogEnd: the term of the last log entry
	freeSpace spaceLevel    // messageTerm: the free disk space for the responder's registry
	latency   time.Duration // messageTerm: the latency of log appends, or 0 if unknown
	reason    string        // messageMembers: why the change was refused, or ""
	digest    [32]byte      // messageDigest: the responder's hash
	mark      mark          // messageMark: the responder's record of the sender's progress
	reached   int           // messageReach: how many of the listed servers were reached
}

func (a *response) code(c *codec.Coder) {
	codeVersion(c)
	c.Byte((*uint8)(&a.kind))
	a.from.Code(c)
	c.Uint(&a.number)
	c.Byte((*uint8)(&a.status))
	switch a.kind {
	case messagePropose:
		codec.List(c, &a.results, txn.MaxBatchCommands, (*txn.Result).Encode)
	case messageReadIndex:
		c.Uint(&a.index)
	case messageTerm:
		c.Uint(&a.index)
		c.Uint(&a.term)
		codec.Uint(c, &a.freeSpace, spaceNone)
		codec.Uint(c, &a.latency, math.MaxInt64)
	case messageMembers:
		c.String(&a.reason, maxReasonSize)
	case messageDigest:
		c.Uint(&a.index)
		c.Fixed(a.digest[:])
	case messageMark:
		a.mark.code(c)
	case messageLogEnd:
		c.Uint(&a.index)
		c.Uint(&a.term)
	case messageReach:
		codec.Uint(c, &a.reached, maxServers)
	default:
		c.Fail("message kind %d", a.kind)
	}
}

func codeVersion(c *codec.Coder) {
	version := uint8(wireVersion)
	c.Byte(&version)
	if version != wireVersion {
		c.Fail("message version %d; this binary reads %d", version, wireVersion)
	}
}

func codeCommandBytes(b *[]byte, c *codec.Coder) { c.Bytes(b, txn.MaxCommandSize) }

// receive decodes a request, and checks that it is addressed to this server and is of one of the given kinds.
func (r *Raft) receive(b []byte, kinds ...messageKind) (request, error) {
	var q request
	if err := r.inService(); err != nil {
		return q, err
	}
	if len(b) > MaxMessageSize {
		return q, fmt.Errorf("%w: message of %d bytes", ErrInvalid, len(b))
	}
	if err := codec.Decode(b, q.code); err != nil {
		return q, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if q.cluster != r.cfg.Cluster || q.to != r.self {
		return q, fmt.Errorf("%w: message for server %s of cluster %s", ErrInvalid, q.to, q.cluster)
	}
	if slices.Contains(kinds, q.kind) {
		return q, nil
	}
	return q, fmt.Errorf("%w: message kind %d here", ErrInvalid, q.kind)
}

func (r *Raft) reply(q request, a response) ([]byte, error) {
	a.kind, a.from, a.number = q.kind, r.self, q.number
	return codec.Encode(a.code)
}

// maxReasonSize is the maximum length in bytes of response.reason, the text that explains why a change of
// membership was refused.
const maxReasonSize = 1024
