package catalog

import (
	"bytes"
	"encoding/binary"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The state is a set of rows in Pebble. The first byte of a row's key says
// what it is; DESIGN.md has the table. These are part of the state format.
const (
	rowAttempt = 'a' // attempt: it was committed once, though no part row names it now
	rowUsage   = 'B' // bucket name: objects and bytes in it
	rowBucket  = 'b' // bucket name
	rowCount   = 'c' // upload ID: how many parts and bytes an open upload has
	rowClass   = 'C' // class name: where new parts go
	rowPurpose = 'P' // group ID: what the group is for
	rowDuty    = 'S' // store ID: what the store is for, once that was decided
	rowMoves   = 'M' // group ID: how its slots came to their holders, once one changed hands
	rowDone    = 'd' // upload ID: how an upload ended
	rowDomain  = 'D' // domain: the bucket it is bound to
	rowEvent   = 'e' // one row without a number: that of the last event; number: an event
	rowGarbage = 'g' // registry time, sequence: chunks no record names any more
	rowGroup   = 'G' // group ID
	rowRepair  = 'h' // one row: what operators want of healing
	rowItem    = 'I' // kind, name: a named policy, a user group, an OIDC provider or a target
	rowAccess  = 'k' // access key ID
	rowListing = 'l' // bucket, key, creation order: an open upload
	rowMeta    = 'm' // one row: applied index, registry time, counters
	rowMember  = 'n' // node ID
	rowNames   = 'N' // upload ID: how many objects name its parts, if several do
	rowObject  = 'o' // bucket, key
	rowPart    = 'p' // upload ID, part number
	rowQuota   = 'Q' // user ID: the quota and usage of a user who has one
	rowRequest = 'r' // request ID: its result
	rowRest    = 'R' // upload ID: where the garbage queue has the parts that its object does not name
	rowStore   = 's' // store ID
	rowSetting = 't' // bucket, setting: a document of the bucket's owner
	rowUpload  = 'u' // upload ID: an open upload
	rowUser    = 'U' // user ID
	rowWish    = 'w' // one row without a node: version of the membership; node: what operators want of it
	rowExpiry  = 'x' // registry time, key of a row to delete then
	rowServers = 'z' // one row: Raft's configuration as last applied

	rowProvision = 'V' // kind, name: the provisioning revision of an item
	rowRestore   = 'T' // bucket: its running or most recent point-in-time restore

	rowHold      = 'H' // one row, after a registry restore: no version in a lock bucket may be destroyed
	rowMarker    = 'O' // bucket, key: the current version, if it is a delete marker
	rowVersion   = 'v' // bucket, key, inverted change number: a noncurrent version or delete marker
	rowVersionID = 'i' // bucket, key, version ID: the change number of a noncurrent null or imported version

	rowMigration = 'J' // bucket: its running or most recent migration
	rowStub      = 'L' // bucket, key, inverted change number: a stub, and its last failure
	rowTrace     = 'W' // bucket, kind, key, version ID: what happened to a version during a migration

	// Change feeds; see feed.go.
	rowFeed     = 'E' // bucket, feed ID: its state; one row without a bucket: see lastFeedSeqKey
	rowEntry    = 'f' // bucket, feed ID, change number
	rowConsumer = 'F' // bucket, feed ID, target
	rowRules    = 'K' // bucket, feed ID, target: the consumer's rules
	rowRetry    = 'q' // bucket, feed ID, target, key

	rowReplica = '1' // bucket: what a replica knows about its source
	rowHistory = '2' // bucket, feed ID: the checkpoints that a source has announced

	rowAudit = 'A' // one row: the last failed audit, or the clean one that followed it

	rowComparisons = 'Z' // bucket: the result of its last comparison with each target

	// The index; see derive.go.
	rowReference = 'j' // upload ID, key of a row g, o or v that references it
	rowPending   = 'y' // group ID, slot, upload ID, part number: a chunk to heal or a part to widen
	rowTally     = 'Y' // shape: how many parts have it; one row without a shape: entries of the garbage queue
	rowIndex     = 'X' // one row: how far the index is built

	// Formats of the rows. Format 1 had no rowCount; format 2 no appendable
	// objects and no rowUsage. Those of format 3 are a state of format 4 that has
	// never had a rowRest, and are called 3 until there is one. Both are of Version1,
	// and each later version has one: see formatOf.
	oldestFormat = 3
	restFormat   = 4
)

func rowKey(kind byte, id []byte) []byte    { return append([]byte{kind}, id...) }
func requestKey(id layout.RequestID) []byte { return rowKey(rowRequest, id[:]) }

// refusalKey is the request row of a command that is named by a fresh upload ID.
func refusalKey(id layout.UploadID) []byte { return append(rowKey(rowRequest, id[:]), 'u') }

// attemptRefusalKey is the request row of a command that is named by an attempt.
func attemptRefusalKey(id layout.AttemptID) []byte { return append(rowKey(rowRequest, id[:]), 'a') }

func be64(b []byte, v uint64) []byte { return binary.BigEndian.AppendUint64(b, v) }
func metaKey() []byte                { return []byte{rowMeta} }

func expiryKey(t layout.RegistryTime, target []byte) []byte {
	return append(be64([]byte{rowExpiry}, uint64(t)), target...)
}

// successor is the smallest key above every key with the given prefix, or nil
// if there is none.
func successor(prefix []byte) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			s := bytes.Clone(prefix[:i+1])
			s[i]++
			return s
		}
	}
	return nil
}

// meta is the one row every batch rewrites.
type meta struct {
	format          uint8  // oldestFormat if less
	index           uint64 // log index this state includes
	term            uint64 // and its term
	time            layout.RegistryTime
	sequence        uint64 // last number given to an upload or a garbage row
	incarnation     layout.Incarnation
	topologyVersion uint64
	scheme          layout.Scheme
}

func (m *meta) code(c *codec.Coder) {
	format := max(m.format, oldestFormat)
	c.Byte(&format)
	if newest := formatOf(Known); format < oldestFormat || format > newest {
		c.Fail("state format %d; this release reads %d to %d", format, oldestFormat, newest)
	}
	if c.Decoding {
		m.format = format
	}
	c.Uint(&m.index)
	c.Uint(&m.term)
	c.Uint((*uint64)(&m.time))
	c.Uint(&m.sequence)
	c.Uint32((*uint32)(&m.incarnation))
	c.Uint(&m.topologyVersion)
	codeScheme(c, &m.scheme)
}
