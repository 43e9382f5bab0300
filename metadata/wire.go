package metadata

import (
	"fmt"
	"math"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Messages between registries. Every request names the cluster and both ends;
// every answer repeats the request's number and says who answers, so an answer
// that strayed is never counted. An end is a generation of a node: what one has
// promised says nothing about another.
//
//	request  version, kind, cluster (16), from, to, number, term, body
//	answer   version, kind, from, number, status, body
//	end      node (16), generation
//
// Integers are varints, lists carry their length first. Nothing is
// larger than MaxMessageSize.
const wireVersion = 2

type messageKind uint8

const (
	messagePropose   messageKind = 1
	messageReadIndex messageKind = 2
	messageTerm      messageKind = 3
	messageMembers   messageKind = 4 // change of membership; travels as a proposal
	messageDigest    messageKind = 5 // of the rows at an index; travels as a question for the term
	messageMark      messageKind = 6 // how far the sender is, and once was; travels as a question for the term
	messageReach     messageKind = 7 // how many of some servers the receiver can call; travels as a question for the term; since Version7
	messageLogEnd    messageKind = 8 // the last entry of the receiver's log; travels as a question for the term; since Version7
)

// maxServers bounds a list of servers in a message.
const maxServers = 1 << 16

type status uint8

const (
	statusOK        status = 0
	statusNotLeader status = 1 // or not yet, or of another term: ask again
	statusRefused   status = 2 // ErrInvalid: asking again will not help

	statusMembersChanged status = 3 // these three answer messageMembers
	statusMembersUnsafe  status = 4
	statusRemoved        status = 5
)

type request struct {
	kind    messageKind
	cluster layout.ClusterID
	from    codec.Server
	to      codec.Server
	number  uint64
	term    uint64 // of the sender

	commands [][]byte       // messagePropose
	members  membersRequest // messageMembers
	index    uint64         // messageDigest: and what the sender found there
	digest   [32]byte       // messageDigest
	mark     mark           // messageMark: how far the sender is
	servers  []codec.Server // messageReach
	bothWays bool           // messageReach: count only those that can call the receiver, too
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
		codec.List(c, &q.commands, txn.MaxPackCommands, codeCommandBytes)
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

type answer struct {
	kind   messageKind
	from   codec.Server
	number uint64
	status status

	results []txn.Result  // messagePropose
	index   uint64        // messageReadIndex: read index; messageTerm: applied index; messageDigest: of the digest, or 0; messageLogEnd
	term    uint64        // messageTerm, messageLogEnd
	room    room          // messageTerm
	pace    time.Duration // messageTerm: of the log; 0: not known
	reason  string        // messageMembers, if refused
	digest  [32]byte      // messageDigest
	mark    mark          // messageMark
	reached int           // messageReach
}

func (a *answer) code(c *codec.Coder) {
	codeVersion(c)
	c.Byte((*uint8)(&a.kind))
	a.from.Code(c)
	c.Uint(&a.number)
	c.Byte((*uint8)(&a.status))
	switch a.kind {
	case messagePropose:
		codec.List(c, &a.results, txn.MaxPackCommands, (*txn.Result).Encode)
	case messageReadIndex:
		c.Uint(&a.index)
	case messageTerm:
		c.Uint(&a.index)
		c.Uint(&a.term)
		codec.Uint(c, &a.room, roomNone)
		codec.Uint(c, &a.pace, math.MaxInt64)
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

// receive reads a request and checks that it is meant for this registry.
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

func (r *Raft) reply(q request, a answer) ([]byte, error) {
	a.kind, a.from, a.number = q.kind, r.self, q.number
	return codec.Encode(a.code)
}

// maxReasonSize limits the reason for a refused change of membership, in bytes.
const maxReasonSize = 1024
