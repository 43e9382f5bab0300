package txn

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// The registry's state is a set of rows (key-value pairs) in Pebble. The first byte of a key is the kind of the
// row. These bytes are part of the stored format and must not change.
//
// Each comment lists the rest of the key and then, after a colon, what the row holds. "Single row" means that the
// key is only the kind. DESIGN.md has the full table under "Rows", and docs/reference/glossary.md defines the
// terms.
const (
	RowAttempt     = 'a' // attempt ID: marks an upload of a part that was committed and later replaced
	RowUsage       = 'B' // bucket name: the number of objects and bytes in the bucket
	RowBucket      = 'b' // bucket name: the bucket
	RowCount       = 'c' // upload ID: how many parts and bytes an open upload has
	RowClass       = 'C' // storage class name: the placement groups that receive new parts
	RowPurpose     = 'P' // placement group ID: the group's erasure coding scheme and fault tolerance
	RowDriveState  = 'S' // drive ID: the drive state, once one was set
	RowMoves       = 'M' // placement group ID: the former drives of its reassigned slots
	RowDone        = 'd' // upload ID: how an upload ended
	RowDomain      = 'D' // domain name: the bucket that the domain is bound to
	RowEvent       = 'e' // event number: an event; without a number: the number of the last event
	RowGarbage     = 'g' // registry time, sequence: chunks that are no longer referenced
	RowGroup       = 'G' // placement group ID: the group
	RowRepair      = 'h' // single row: the operator's policy for healing
	RowItem        = 'I' // kind, name: a named policy, a user group, an OIDC provider or a target
	RowAccess      = 'k' // access key ID: the access key
	RowListing     = 'l' // bucket, key, creation order: the ID of an open upload, for listings
	RowMeta        = 'm' // single row: Meta
	RowMember      = 'n' // node ID: the member
	RowRefCount    = 'N' // upload ID: how many objects reference its parts, if more than one does
	RowObject      = 'o' // bucket, key: the current version of an object
	RowPart        = 'p' // upload ID, part number: the part record
	RowQuota       = 'Q' // user ID: the quota and usage of a user that has a quota
	RowRequest     = 'r' // request ID: the stored result of a command
	RowRest        = 'R' // upload ID: the key of the garbage entry for the parts that its object does not use
	RowStore       = 's' // drive ID: the drive
	RowSetting     = 't' // bucket, setting name: a document such as the bucket policy
	RowUpload      = 'u' // upload ID: an open upload
	RowUser        = 'U' // user ID: the user
	RowDesiredRole = 'w' // node ID: its desired Raft role; without a node: the version of the membership
	RowExpiry      = 'x' // registry time, key of another row: schedules the deletion of that row
	RowServers     = 'z' // single row: the last applied Raft configuration

	RowProvision = 'V' // kind, name: the provisioning revision of an item
	RowRestore   = 'T' // bucket: its running or most recent point-in-time restore

	RowHold      = 'H' // single row: after a registry restore, blocks deleting versions in buckets with object lock
	RowMarker    = 'O' // bucket, key: the current version, if it is a delete marker
	RowVersion   = 'v' // bucket, key, inverted change number: a noncurrent version or delete marker
	RowVersionID = 'i' // bucket, key, version ID: the change number of a noncurrent null or imported version

	RowMigration = 'J' // bucket: its running or most recent migration
	RowStub      = 'L' // bucket, key, inverted change number: the last failure of a version that is not migrated yet
	RowTrace     = 'W' // bucket, kind, key, version ID: what happened to a version during a migration

	// Change feeds; see objects/feed.go.
	RowFeed     = 'E' // bucket, feed ID: the feed's state; without a bucket: the highest change number of any ended feed
	RowEntry    = 'f' // bucket, feed ID, change number: one change
	RowConsumer = 'F' // bucket, feed ID, target: a consumer of the feed
	RowRules    = 'K' // bucket, feed ID, target: the consumer's rules
	RowRetry    = 'q' // bucket, feed ID, target, key: a key that the consumer must retry

	RowReplica = '1' // bucket: what a replica bucket knows about its source
	RowHistory = '2' // bucket, feed ID: the checkpoints that a source bucket has sent to its replicas

	RowAudit = 'A' // single row: the last failed audit, or the clean audit that followed it

	RowComparisons = 'Z' // bucket: the result of its last comparison with each target

	// The index; see objects/indexrows.go.
	RowReference = 'j' // upload ID, key of a RowGarbage, RowObject or RowVersion that references the upload
	RowPending   = 'y' // placement group ID, slot, upload ID, part number: a part to heal or re-encode
	RowTally     = 'Y' // objects.Shape: how many parts have it; without a shape: the length of the garbage queue
	RowIndex     = 'X' // single row: how far the index is built

	// Values of Meta.Format. Formats 1 and 2 are no longer readable: format 1 had no RowCount, and format 2 had no
	// appendable objects and no RowUsage. Formats 3 and 4 both belong to cluster version 1. A registry changes
	// from 3 to 4 when it writes its first RowRest. Each later cluster version has exactly one format; see
	// FormatOf.
	OldestFormat = 3
	RestFormat   = 4
)

func RowKey(kind byte, id []byte) []byte    { return append([]byte{kind}, id...) }
func RequestKey(id layout.RequestID) []byte { return RowKey(RowRequest, id[:]) }

// RefusalKey returns the key that stores the refusal of a command that is identified by a new upload ID instead of
// a request ID.
func RefusalKey(id layout.UploadID) []byte { return append(RowKey(RowRequest, id[:]), 'u') }

// AttemptRefusalKey is like RefusalKey for a command that is identified by an attempt ID.
func AttemptRefusalKey(id layout.AttemptID) []byte { return append(RowKey(RowRequest, id[:]), 'a') }

func Be64(b []byte, v uint64) []byte { return binary.BigEndian.AppendUint64(b, v) }
func MetaKey() []byte                { return []byte{RowMeta} }

func ExpiryKey(t layout.RegistryTime, target []byte) []byte {
	return append(Be64([]byte{RowExpiry}, uint64(t)), target...)
}

// Successor returns the smallest key that is greater than every key with the given prefix, or nil if there is no
// such key.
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

// Meta holds the position and counters of the state machine. Every committed batch rewrites its row.
type Meta struct {
	Format          uint8  // the format of the rows; lower values are stored as OldestFormat
	Index           uint64 // the index of the last applied log entry
	Term            uint64 // the term of that entry
	Time            layout.RegistryTime
	sequence        uint64 // the last number that was assigned to an upload or a garbage entry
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

// The index consists of the kinds RowReference, RowPending and RowTally. The function objects.Derive computes them
// from the rows of the kinds in PrimaryKinds, which are called primary rows. Its results are part of the stored
// format.

// PrimaryKinds are the kinds of row that the index is derived from, in key order.
var PrimaryKinds = [...]byte{RowGarbage, RowObject, RowPart, RowVersion}

// Indexed reports whether key belongs to a primary row.
func Indexed(key []byte) bool { return slices.Contains(PrimaryKinds[:], key[0]) }
