package metadata

import (
	"fmt"
	"math"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// wireVersion is the version of the messages that registries exchange through Peers.
//
// Every request names the cluster, the sender and the receiver. Every response repeats the request's number and
// names the responder, so a misdirected response is never accepted. A server is identified by node and generation,
// because each generation of a node is a separate Raft server with its own log and votes.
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
	messageDigest    messageKind = 5 // exchanges the hashes of the rows at an index; sent through Peers.Term
	// reports the sender's progress and asks for the receiver's record of it (see marks.go); sent through
	// Peers.Term
	messageMark   messageKind = 6
	messageReach  messageKind = 7 // asks how many of the listed servers the receiver can call; sent through Peers.Term; since Version7
	messageLogEnd messageKind = 8 // asks for the last entry of the receiver's log; sent through Peers.Term; since Version7
)

// maxServers limits the length of a list of servers in a message.
const maxServers = 1 << 16

type status uint8

const (
	statusOK        status = 0
	statusNotLeader status = 1 // the receiver is not the leader, is not ready, or is in another term; retry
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

	commands [][]byte       // messagePropose
	members  membersRequest // messageMembers
	index    uint64         // messageDigest: the log index of the digest
	digest   [32]byte       // messageDigest: the sender's hash at that index
	mark     mark           // messageMark: the sender's current progress
	servers  []codec.Server // messageReach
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

	results []txn.Result // messagePropose
	// the read index (messageReadIndex), applied index (messageTerm), digest's index or 0 (messageDigest), or last
	// log index (messageLogEnd)
	index     uint64
	term      uint64        // messageTerm, messageLogEnd
	freeSpace spaceLevel    // messageTerm
	latency   time.Duration // messageTerm: the latency of log appends, or 0 if unknown
	reason    string        // messageMembers, if refused
	digest    [32]byte      // messageDigest
	mark      mark          // messageMark
	reached   int           // messageReach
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
	for _, k := range kinds {
		if q.kind == k {
			return q, nil
		}
	}
	return q, fmt.Errorf("%w: message kind %d here", ErrInvalid, q.kind)
}

func (r *Raft) reply(q request, a response) ([]byte, error) {
	a.kind, a.from, a.number = q.kind, r.self, q.number
	return codec.Encode(a.code)
}

// maxReasonSize limits the reason for a refused change of membership, in bytes.
const maxReasonSize = 1024
