package txn

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The state is a set of rows in Pebble. The first byte of a row's key says
// what it is; DESIGN.md has the table. These are part of the state format.
const (
	RowAttempt = 'a' // attempt: it was committed once, though no part row names it now
	RowUsage   = 'B' // bucket name: objects and bytes in it
	RowBucket  = 'b' // bucket name
	RowCount   = 'c' // upload ID: how many parts and bytes an open upload has
	RowClass   = 'C' // class name: where new parts go
	RowPurpose = 'P' // group ID: what the group is for
	RowDuty    = 'S' // store ID: what the store is for, once that was decided
	RowMoves   = 'M' // group ID: how its slots came to their holders, once one changed hands
	RowDone    = 'd' // upload ID: how an upload ended
	RowDomain  = 'D' // domain: the bucket it is bound to
	RowEvent   = 'e' // one row without a number: that of the last event; number: an event
	RowGarbage = 'g' // registry time, sequence: chunks no record names any more
	RowGroup   = 'G' // group ID
	RowRepair  = 'h' // one row: what operators want of healing
	RowItem    = 'I' // kind, name: a named policy, a user group, an OIDC provider or a target
	RowAccess  = 'k' // access key ID
	RowListing = 'l' // bucket, key, creation order: an open upload
	RowMeta    = 'm' // one row: applied index, registry time, counters
	RowMember  = 'n' // node ID
	RowNames   = 'N' // upload ID: how many objects name its parts, if several do
	RowObject  = 'o' // bucket, key
	RowPart    = 'p' // upload ID, part number
	RowQuota   = 'Q' // user ID: the quota and usage of a user who has one
	RowRequest = 'r' // request ID: its result
	RowRest    = 'R' // upload ID: where the garbage queue has the parts that its object does not name
	RowStore   = 's' // store ID
	RowSetting = 't' // bucket, setting: a document of the bucket's owner
	RowUpload  = 'u' // upload ID: an open upload
	RowUser    = 'U' // user ID
	RowWish    = 'w' // one row without a node: version of the membership; node: what operators want of it
	RowExpiry  = 'x' // registry time, key of a row to delete then
	RowServers = 'z' // one row: Raft's configuration as last applied

	RowProvision = 'V' // kind, name: the provisioning revision of an item
	RowRestore   = 'T' // bucket: its running or most recent point-in-time restore

	RowHold      = 'H' // one row, after a registry restore: no version in a lock bucket may be destroyed
	RowMarker    = 'O' // bucket, key: the current version, if it is a delete marker
	RowVersion   = 'v' // bucket, key, inverted change number: a noncurrent version or delete marker
	RowVersionID = 'i' // bucket, key, version ID: the change number of a noncurrent null or imported version

	RowMigration = 'J' // bucket: its running or most recent migration
	RowStub      = 'L' // bucket, key, inverted change number: a stub, and its last failure
	RowTrace     = 'W' // bucket, kind, key, version ID: what happened to a version during a migration

	// Change feeds; see objects/feed.go.
	RowFeed     = 'E' // bucket, feed ID: its state; one row without a bucket: see lastFeedSeqKey
	RowEntry    = 'f' // bucket, feed ID, change number
	RowConsumer = 'F' // bucket, feed ID, target
	RowRules    = 'K' // bucket, feed ID, target: the consumer's rules
	RowRetry    = 'q' // bucket, feed ID, target, key

	RowReplica = '1' // bucket: what a replica knows about its source
	RowHistory = '2' // bucket, feed ID: the checkpoints that a source has announced

	RowAudit = 'A' // one row: the last failed audit, or the clean one that followed it

	RowComparisons = 'Z' // bucket: the result of its last comparison with each target

	// The index; see objects/derive.go.
	RowReference = 'j' // upload ID, key of a row g, o or v that references it
	RowPending   = 'y' // group ID, slot, upload ID, part number: a chunk to heal or a part to widen
	RowTally     = 'Y' // shape: how many parts have it; one row without a shape: entries of the garbage queue
	RowIndex     = 'X' // one row: how far the index is built

	// Formats of the rows. Format 1 had no RowCount; format 2 no appendable
	// objects and no RowUsage. Those of format 3 are a state of format 4 that has
	// never had a RowRest, and are called 3 until there is one. Both are of Version1,
	// and each later version has one: see FormatOf.
	OldestFormat = 3
	RestFormat   = 4
)

func RowKey(kind byte, id []byte) []byte    { return append([]byte{kind}, id...) }
func RequestKey(id layout.RequestID) []byte { return RowKey(RowRequest, id[:]) }

// RefusalKey is the request row of a command that is named by a fresh upload ID.
func RefusalKey(id layout.UploadID) []byte { return append(RowKey(RowRequest, id[:]), 'u') }

// AttemptRefusalKey is the request row of a command that is named by an attempt.
func AttemptRefusalKey(id layout.AttemptID) []byte { return append(RowKey(RowRequest, id[:]), 'a') }

func Be64(b []byte, v uint64) []byte { return binary.BigEndian.AppendUint64(b, v) }
func MetaKey() []byte                { return []byte{RowMeta} }

func ExpiryKey(t layout.RegistryTime, target []byte) []byte {
	return append(Be64([]byte{RowExpiry}, uint64(t)), target...)
}

// Successor is the smallest key above every key with the given prefix, or nil
// if there is none.
func Successor(prefix []byte) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			s := bytes.Clone(prefix[:i+1])
			s[i]++
			return s
		}
	}
	return nil
}

// Meta is the one row every batch rewrites.
type Meta struct {
	Format          uint8  // OldestFormat if less
	Index           uint64 // log index this state includes
	Term            uint64 // and its term
	Time            layout.RegistryTime
	sequence        uint64 // last number given to an upload or a garbage row
	Incarnation     layout.Incarnation
	TopologyVersion uint64
	Scheme          layout.Scheme
}

func (m *Meta) Code(c *codec.Coder) {
	format := max(m.Format, OldestFormat)
	c.Byte(&format)
	if newest := FormatOf(Known); format < OldestFormat || format > newest {
		c.Fail("state format %d; this release reads %d to %d", format, OldestFormat, newest)
	}
	if c.Decoding {
		m.Format = format
	}
	c.Uint(&m.Index)
	c.Uint(&m.Term)
	c.Uint((*uint64)(&m.Time))
	c.Uint(&m.sequence)
	c.Uint32((*uint32)(&m.Incarnation))
	c.Uint(&m.TopologyVersion)
	CodeScheme(c, &m.Scheme)
}

func BucketKey(name string) []byte { return RowKey(RowBucket, []byte(name)) }

// The index consists of rows j, y and Y. They are a function of the primary rows g, o, p and v, and
// derive is that function. Its results are part of the state format.

// PrimaryKinds are the kinds of row that the index is derived from, in key order.
var PrimaryKinds = [...]byte{RowGarbage, RowObject, RowPart, RowVersion}

// Indexed reports whether a key is that of a primary row.
func Indexed(key []byte) bool { return slices.Contains(PrimaryKinds[:], key[0]) }
