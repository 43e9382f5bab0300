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
// key is only the kind. DESIGN.md has the full table under "Rows". The comments use these terms:
//
//   - Registry time is the state machine's monotonic clock.
//   - A change number comes from an increasing counter in a bucket, and identifies one change. "Inverted" means
//     that its bits are flipped, so that newer versions sort first.
//   - A target is a configured external endpoint, such as a webhook or a remote bucket.
//   - A consumer reads a bucket's change feed and delivers the changes to one target.
const (
	// attempt ID: no value; records that the attempt's part was committed and later discarded, so that it is not
	// committed again
	RowAttempt    = 'a'
	RowUsage      = 'B' // bucket name: the number of objects and bytes in the bucket
	RowBucket     = 'b' // bucket name: the bucket
	RowCount      = 'c' // upload ID: how many parts and bytes an open upload has
	RowClass      = 'C' // storage class name: the erasure coding scheme for new parts
	RowPurpose    = 'P' // placement group ID: the group's erasure coding scheme and fault tolerance
	RowDriveState = 'S' // drive ID: the drive state, once one was set
	RowMoves      = 'M' // placement group ID: the drives that formerly held the group's reassigned slots
	RowDone       = 'd' // upload ID: how an upload ended
	RowDomain     = 'D' // domain name: the bucket that the domain is bound to
	RowEvent      = 'e' // event number: an event; without a number: the number of the last event
	RowGarbage    = 'g' // registry time, sequence number: an entry of the garbage queue
	RowGroup      = 'G' // placement group ID: the group
	RowRepair     = 'h' // single row: the operator's policy for healing
	RowItem       = 'I' // item type, name: a named policy, a user group, an OIDC provider or a target
	RowAccess     = 'k' // access key ID: the access key
	RowListing    = 'l' // bucket, key, creation order: the ID of an open upload, for listings
	RowMeta       = 'm' // single row: Meta
	RowMember     = 'n' // node ID: the member
	RowRefCount   = 'N' // upload ID: how many objects reference its parts, if more than one does
	RowObject     = 'o' // bucket, key: the current version of an object
	RowPart       = 'p' // upload ID, part number: the part record
	RowQuota      = 'Q' // user ID: the quota and usage of a user that has a quota
	RowRequest    = 'r' // request ID: the stored result of a command
	// upload ID: the key of the garbage entry for the uploaded parts that the completed object does not use
	RowRest        = 'R'
	RowDrive       = 's' // drive ID: the drive
	RowSetting     = 't' // bucket, setting name: a document such as the bucket policy
	RowUpload      = 'u' // upload ID: an open upload
	RowUser        = 'U' // user ID: the user
	RowDesiredRole = 'w' // node ID: whether it should be a Raft voter; without a node ID: a counter of membership changes
	RowExpiry      = 'x' // registry time, key of another row: schedules the deletion of that row
	RowServers     = 'z' // single row: the last applied Raft configuration

	RowProvision = 'V' // item type, name: the revision of the provisioning document that last created or changed the item
	RowRestore   = 'T' // bucket: its running or most recent point-in-time restore

	// single row: written when the registry is restored from a backup; while it exists, buckets with object lock
	// allow no permanent deletes
	RowHold    = 'H'
	RowMarker  = 'O' // bucket, key: the current version, if it is a delete marker
	RowVersion = 'v' // bucket, key, inverted change number: a noncurrent version or delete marker
	// bucket, key, version ID: the change number of a noncurrent version, if that number cannot be derived from
	// the version ID
	RowVersionID = 'i'

	RowMigration = 'J' // bucket: its running or most recent migration
	// bucket, key, inverted change number: marks a version whose data a migration has not copied yet, and holds
	// the error of the last try to copy it
	RowStub  = 'L'
	RowTrace = 'W' // bucket, trace type, key, version ID: what happened to a version during a migration

	// Change feeds; see objects/feed.go.
	RowFeed     = 'E' // bucket, feed ID: the feed's state; without a bucket: the highest change number of any deleted feed
	RowEntry    = 'f' // bucket, feed ID, change number: one change
	RowConsumer = 'F' // bucket, feed ID, target: a consumer of the feed
	RowRules    = 'K' // bucket, feed ID, target: the consumer's rules
	RowRetry    = 'q' // bucket, feed ID, target, key: a key that the consumer must retry

	RowReplica = '1' // bucket: what a replica (a read-only copy of a remote bucket) knows about its source
	RowHistory = '2' // bucket, feed ID: the points in its history that a source bucket has reported to its replicas

	// single row: the result of the registry's latest consistency check; absent until a check has failed
	RowAudit = 'A'

	RowComparisons = 'Z' // bucket: the result of its last comparison with each target

	RowLastBackup = '3' // single row: the last complete backup

	RowSignOut   = '4' // session ID: no value; records that a session of the web console has ended
	RowOldGrants = '5' // digest of a bucket policy or ACL: no value; records that it was stored below cluster version 12

	RowClusterSettings = '7' // single row: the values of the cluster settings

	RowBackupSchedule = '8' // single row: how often a backup is expected, and the last failure
	RowBackupRuns     = '9' // single row: the state of the last backup runs, the last off-site copy, and known damage

	// The next four kinds belong to the index, which lets background tasks find their work without a scan; see
	// objects/indexrows.go.
	//
	// upload ID, key of a RowGarbage, RowObject or RowVersion: records that the row with that key references the
	// upload
	RowReference = 'j'
	RowPending   = 'y' // placement group ID, slot, upload ID, part number: a part to heal or re-encode
	// an objects.Shape (a part's placement group, scheme, slots and so on): the number of parts with that shape;
	// without a shape: the number of garbage entries
	RowTally = 'Y'
	RowIndex = 'X' // single row: the progress of building the index

	// These are values of Meta.Format, the version of the stored format. Formats 1 and 2 are no longer readable.
	// Formats 3 and 4 both belong to cluster version 1. A registry changes from 3 to 4 when it writes its first
	// RowRest. Each later cluster version has exactly one format; see FormatOf.
	OldestFormat = 3
	RestFormat   = 4
)

func RowKey(kind byte, id []byte) []byte    { return slices.Concat([]byte{kind}, id) }
func RequestKey(id layout.RequestID) []byte { return RowKey(RowRequest, id[:]) }

// RefusalKey returns the key under which the error result of a failed command is stored, so that a duplicate of
// the command fails too. It is for commands that have no request ID, and are instead identified by the ID of the
// upload or object data that they create.
func RefusalKey(id layout.UploadID) []byte { return append(RowKey(RowRequest, id[:]), 'u') }

// AttemptRefusalKey is like RefusalKey for a command that is identified by an attempt ID.
func AttemptRefusalKey(id layout.AttemptID) []byte { return append(RowKey(RowRequest, id[:]), 'a') }

func Be64(b []byte, v uint64) []byte { return binary.BigEndian.AppendUint64(b, v) }
func MetaKey() []byte                { return []byte{RowMeta} }

func ExpiryKey(t layout.RegistryTime, target []byte) []byte {
	key := append(make([]byte, 0, 1+8+len(target)), RowExpiry)
	return append(Be64(key, uint64(t)), target...)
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

// Meta holds the log position and the counters of the state machine. Its row is rewritten whenever log entries are
// applied.
type Meta struct {
	Format          uint8  // the version of the stored format; 0, as in a new registry, is written as OldestFormat
	Index           uint64 // the index of the last applied log entry
	Term            uint64 // the term of that entry
	Time            layout.RegistryTime
	sequence        uint64 // the last number that was assigned to an upload or a garbage entry
	Incarnation     layout.Incarnation
	TopologyVersion uint64
	Scheme          layout.Scheme
	Calendar        Calendar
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
	CodeEnd(c, &m.Calendar, (*Calendar).Code)
}

func BucketKey(name string) []byte { return RowKey(RowBucket, []byte(name)) }

// The index consists of the rows of the kinds RowReference, RowPending and RowTally. The function objects.Derive
// computes these rows from the primary rows, which are the rows of the kinds in PrimaryKinds. Changing what
// objects.Derive computes would change the stored format.

// PrimaryKinds are the kinds of row that the index is derived from, in key order.
var PrimaryKinds = [...]byte{RowGarbage, RowObject, RowPart, RowVersion}

// Indexed reports whether key belongs to a primary row.
func Indexed(key []byte) bool { return slices.Contains(PrimaryKinds[:], key[0]) }
