package verify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// RowCounts holds the number of rows of each kind in the registry. A row is a key-value pair in its database.
type RowCounts struct {
	Buckets  int `json:"buckets"`
	Settings int `json:"settings"` // bucket settings and custom domains
	Users    int `json:"users"`
	Keys     int `json:"access_keys"`
	Access   int `json:"access_items,omitempty"` // named policies, user groups and OIDC providers
	Uploads  int `json:"uploads"`                // open uploads
	Parts    int `json:"parts"`                  // parts of open uploads and of objects
	Objects  int `json:"objects"`
	Versions int `json:"versions,omitempty"`     // noncurrent versions and delete markers
	Feed     int `json:"feed_entries,omitempty"` // entries of change feeds, and object keys whose replication waits for a retry
	Garbage  int `json:"garbage"`                // entries in the queue of data to be deleted
	Members  int `json:"members"`                // registered nodes
	Stores   int `json:"stores"`                 // registered drives
	Groups   int `json:"groups"`                 // placement groups
	Memory   int `json:"memory"`                 // temporary rows that remember past commands, so that duplicates are detected
	Internal int `json:"internal"`               // all other rows, such as indexes and counters
}

// add counts a row by its key.
func (n *RowCounts) add(key []byte) {
	at := &n.Internal
	switch key[0] {
	case txn.RowBucket:
		at = &n.Buckets
	case txn.RowSetting, txn.RowDomain:
		at = &n.Settings
	case txn.RowItem:
		at = &n.Access
	case txn.RowUser:
		at = &n.Users
	case txn.RowAccess:
		at = &n.Keys
	case txn.RowUpload:
		at = &n.Uploads
	case txn.RowPart:
		at = &n.Parts
	case txn.RowObject:
		at = &n.Objects
	case txn.RowMarker, txn.RowVersion:
		at = &n.Versions
	case txn.RowEntry, txn.RowRetry:
		at = &n.Feed
	case txn.RowGarbage:
		at = &n.Garbage
	case txn.RowMember:
		at = &n.Members
	case txn.RowDrive:
		at = &n.Stores
	case txn.RowGroup:
		at = &n.Groups
	case txn.RowAttempt, txn.RowDone, txn.RowRequest:
		at = &n.Memory
	}
	*at++
}

const maxProblems = 100

// rowCheck is one pass of the registry's consistency check. It reads all rows in key order and reports those that
// contradict each other. The first byte of a key gives the kind of row; ../txn/DESIGN.md lists the kinds.
//
// Objects, versions and parts are too numerous to keep in memory, so the check uses two techniques that need
// little memory. A Ledger compares two sets of rows by summing their hashes. A cursor (see Cursors) rereads the
// rows of an earlier kind while those of a later kind are being checked, so that matching rows can be compared.
// See "The row check" in DESIGN.md.
//
// The problems that the check finds are collected in three lists. IndexProblems describes wrong rows in the
// secondary index, which can be rebuilt. DerivedProblems describes other wrong rows that can be recomputed, such
// as counters; the field `corrections` holds their correct values. Problems describes all others.
type rowCheck struct {
	Counts        RowCounts
	servers       []byte // Raft's encoded configuration
	Problems      []string
	IndexProblems []string
	unsafe        bool // true if a problem was found that could make chunks that are in use appear unused

	DerivedProblems []string
	corrections     []correction

	cursors Cursors
	index   indexCheck

	meta      txn.Meta
	buckets   map[string]bool
	domains   []objects.Domain
	events    eventCheck
	users     map[string]bool
	access    accessCheck
	versions  versionCheck
	stubs     stubCheck
	stored    map[string]objects.UsageRow // usage by bucket, according to its stored counters
	actual    map[string]objects.Usage    // usage by bucket, computed from its objects and open uploads
	quotas    map[string]objects.UserQuota
	members   map[layout.NodeID]bool
	drives    map[layout.DriveID]bool
	groups    []layout.Group
	uploads   uploadsCheck
	feeds     map[objects.FeedRef]*feedCheck
	replicas  []string
	histories []objects.FeedRef
	restores  []transfer.BucketRestore // point-in-time restores that have not been matched with the row of their bucket yet
	compared  []string                 // the buckets that have stored results of "partctl bucket verify"

	repair       topology.RepairPolicy
	schemePaused bool
}

func NewRowCheck(source rowSource) *rowCheck {
	return &rowCheck{
		cursors: Cursors{source: source}, index: indexCheck{sums: NewLedger()}, stubs: newStubCheck(),
		buckets: map[string]bool{}, users: map[string]bool{}, stored: map[string]objects.UsageRow{}, actual: map[string]objects.Usage{}, members: map[layout.NodeID]bool{},
		drives: map[layout.DriveID]bool{}, uploads: newUploadsCheck(), quotas: map[string]objects.UserQuota{}, versions: newVersionCheck(),
		access: accessCheck{items: map[string]bool{}, roles: map[string]bool{}},
	}
}

func (k *rowCheck) problem(format string, args ...any) {
	if len(k.Problems) < maxProblems {
		k.Problems = append(k.Problems, fmt.Sprintf(format, args...))
	}
}

// unsafeProblem is like problem, for a problem that could make chunks that are in use appear unused. It sets
// k.unsafe, which means that no chunks may be deleted.
func (k *rowCheck) unsafeProblem(format string, args ...any) {
	k.unsafe = true
	k.problem(format, args...)
}

// Row checks the next row. It records any inconsistency in k, and returns an error only if the row cannot be
// decoded.
func (k *rowCheck) Row(key, value []byte) error {
	if len(key) == 0 {
		return fmt.Errorf("%w: row without a key", codec.ErrMalformed)
	}
	k.Counts.add(key)
	check, known := rowChecks[key[0]]
	if !known {
		return fmt.Errorf("%w: row %q has an unknown type", codec.ErrMalformed, key)
	}
	if err := check(k, key[1:], value); err != nil {
		return fmt.Errorf("row %q: %w", key, err)
	}
	return k.expectDerived(key, value)
}

// rowChecks maps each kind of row to the function that checks it. The function receives the key without its first
// byte.
var rowChecks = map[byte]func(k *rowCheck, key, value []byte) error{
	txn.RowGroup:   (*rowCheck).group,
	txn.RowAttempt: (*rowCheck).nothing,
	txn.RowBucket:  (*rowCheck).bucket,
	txn.RowQuota:   (*rowCheck).userQuota,
	txn.RowCount:   (*rowCheck).count,
	txn.RowSetting: (*rowCheck).setting,
	txn.RowDomain: func(k *rowCheck, key, value []byte) error {
		var d objects.Domain
		err := codec.Decode(value, d.Code)
		if d.Name != string(key) {
			k.problem("domain %s is stored under a different name", d.Name)
		}
		k.domains = append(k.domains, d)
		return err
	},
	txn.RowUser: func(k *rowCheck, key, value []byte) error {
		var u access.User
		err := codec.Decode(value, u.Code)
		if k.users[u.ID] = true; u.ID != string(key) {
			k.problem("user %s is stored under a different ID", u.ID)
		}
		k.user(&u)
		return err
	},
	txn.RowItem: (*rowCheck).item,
	txn.RowAccess: func(k *rowCheck, key, value []byte) error {
		var a access.AccessKey
		err := codec.Decode(value, a.Code)
		if a.ID != string(key) {
			k.problem("access key %s is stored under a different ID", a.ID)
		}
		if !k.users[a.User] {
			k.problem("access key %s belongs to user %q, who does not exist", a.ID, a.User)
		}
		if k.access.roles[a.User] {
			k.problem("access key %s belongs to role %q", a.ID, a.User)
		}
		return err
	},
	txn.RowDone:    func(_ *rowCheck, _, value []byte) error { return codec.Decode(value, new(objects.DoneRow).Code) },
	txn.RowEvent:   (*rowCheck).event,
	txn.RowGarbage: (*rowCheck).garbage,
	txn.RowRepair:  func(k *rowCheck, _, value []byte) error { return codec.Decode(value, k.repair.Code) },
	txn.RowListing: (*rowCheck).listing,
	txn.RowMeta:    func(k *rowCheck, _, value []byte) error { return codec.Decode(value, k.meta.Code) },
	txn.RowMember: func(k *rowCheck, _, value []byte) error {
		var m topology.Member
		err := codec.Decode(value, m.Code)
		k.members[m.ID] = true
		return err
	},
	txn.RowRefCount: (*rowCheck).refCount,
	txn.RowObject:   (*rowCheck).currentObject,
	txn.RowPart:     (*rowCheck).part,
	txn.RowRest:     (*rowCheck).rest,
	txn.RowRequest:  func(_ *rowCheck, _, value []byte) error { return codec.Decode(value, new(txn.Result).Encode) },
	txn.RowDrive: func(k *rowCheck, _, value []byte) error {
		var s topology.Drive
		err := codec.Decode(value, s.Code)
		if k.drives[s.ID] = true; !k.members[s.Node] {
			k.problem("drive %s belongs to node %s, which does not exist", s.ID, s.Node)
		}
		return err
	},
	txn.RowUpload:      (*rowCheck).openUpload,
	txn.RowUsage:       (*rowCheck).usage,
	txn.RowDesiredRole: (*rowCheck).desiredRole,
	txn.RowExpiry:      (*rowCheck).expiry,
	txn.RowMoves:       (*rowCheck).moves,
	txn.RowPurpose:     (*rowCheck).purpose,
	txn.RowClass: func(k *rowCheck, key, value []byte) error {
		var x layout.Class
		err := codec.Decode(value, func(c *codec.Coder) { topology.CodeClass(&x, c) })
		if x.Name != string(key) {
			k.problem("class %s is stored under a different name", x.Name)
		}
		k.schemePaused = k.schemePaused || x.Paused
		return err
	},
	txn.RowDriveState: func(_ *rowCheck, _, value []byte) error { return codec.Decode(value, new(topology.DriveState).Code) },
	txn.RowServers:    func(k *rowCheck, _, value []byte) error { k.servers = bytes.Clone(value); return nil }, // not decoded, because the encoding belongs to the Raft library

	txn.RowProvision: (*rowCheck).provisionRecord,

	txn.RowComparisons: (*rowCheck).comparisonsRow,

	txn.RowSignOut:   (*rowCheck).nothing,
	txn.RowOldGrants: (*rowCheck).nothing,

	txn.RowHold:      (*rowCheck).nothing,
	txn.RowMarker:    (*rowCheck).currentMarker,
	txn.RowVersionID: (*rowCheck).versionID,
	txn.RowVersion:   (*rowCheck).noncurrent,
	txn.RowRestore:   (*rowCheck).restore,
	txn.RowMigration: (*rowCheck).migration,
	txn.RowStub:      (*rowCheck).stubRow,
	txn.RowTrace:     (*rowCheck).trace,

	txn.RowFeed:     (*rowCheck).feed,
	txn.RowConsumer: (*rowCheck).consumer,
	txn.RowRules:    (*rowCheck).rules,
	txn.RowEntry:    (*rowCheck).entry,
	txn.RowRetry:    (*rowCheck).retry,
	txn.RowReplica:  (*rowCheck).replica,
	txn.RowHistory:  (*rowCheck).history,

	txn.RowIndex:     (*rowCheck).indexRow,
	txn.RowTally:     (*rowCheck).tallyRow,
	txn.RowReference: func(k *rowCheck, key, value []byte) error { return k.derivedRow(txn.RowReference, key, value) },
	txn.RowPending:   func(k *rowCheck, key, value []byte) error { return k.derivedRow(txn.RowPending, key, value) },
	txn.RowAudit: func(_ *rowCheck, _, value []byte) error {
		return codec.Decode(value, new(maintenance.AuditResult).Code)
	},
	txn.RowClusterSettings: func(_ *rowCheck, _, value []byte) error {
		return codec.Decode(value, new(topology.ClusterSettings).Code)
	},
	txn.RowBackupSchedule: func(_ *rowCheck, _, value []byte) error {
		return codec.Decode(value, new(maintenance.BackupSchedule).Code)
	},
	txn.RowBackupRuns: func(_ *rowCheck, _, value []byte) error {
		return codec.Decode(value, new(maintenance.BackupRuns).Code)
	},
	txn.RowLastBackup: func(_ *rowCheck, _, value []byte) error {
		return codec.Decode(value, new(maintenance.CompletedBackup).Code)
	},
}

func (k *rowCheck) nothing(_, value []byte) error {
	if len(value) != 0 {
		return fmt.Errorf("%w: a value of %d bytes", codec.ErrMalformed, len(value))
	}
	return nil
}

func (k *rowCheck) group(_, value []byte) error {
	var g layout.Group
	err := codec.Decode(value, func(c *codec.Coder) { topology.CodeGroup(&g, c) })
	if int(g.ID) != len(k.groups) {
		k.problem("group %d where %d should be", g.ID, len(k.groups))
	}
	k.groups = append(k.groups, g)
	return err
}

func (k *rowCheck) moves(key, value []byte) error {
	var g layout.Group
	err := codec.Decode(value, topology.CodeMoves(&g))
	if len(key) != 4 {
		return codec.ErrMalformed
	}
	id := binary.BigEndian.Uint32(key)
	if int64(id) >= int64(len(k.groups)) || len(k.groups[id].Slots) != len(g.Moves) {
		k.problem("%d slot reassignments do not match the slots of group %d", len(g.Moves), id)
	}
	return err
}

func (k *rowCheck) purpose(key, value []byte) error {
	if len(key) != 4 {
		return codec.ErrMalformed
	}
	g := layout.Group{ID: layout.GroupID(binary.BigEndian.Uint32(key))}
	err := codec.Decode(value, topology.CodePurposeRow(&g, len(k.groups)))
	if int64(g.ID) >= int64(len(k.groups)) {
		k.problem("group %d has a purpose but does not exist", g.ID)
	} else if err == nil {
		k.groups[g.ID].Purpose, k.groups[g.ID].Halves = g.Purpose, g.Halves
	}
	return err
}

func (k *rowCheck) setting(key, value []byte) error {
	bucket, setting, _ := bytes.Cut(key, []byte{0})
	if len(setting) == 0 || !k.buckets[string(bucket)] {
		k.problem("setting %q belongs to bucket %q, which does not exist", setting, bucket)
	}
	var document []byte
	return codec.Decode(value, objects.CodeSetting(&document))
}

// layout checks that a part's layout is valid for its placement group.
func (k *rowCheck) layout(p *objects.Part) {
	l := &p.Layout
	var group layout.Group
	if len(l.Slots) > 0 {
		if int64(l.Group) >= int64(len(k.groups)) {
			k.unsafeProblem("attempt %s is in group %d, which does not exist", l.Attempt, l.Group)
			return
		}
		group = k.groups[layout.Resolve(k.groups, *l)]
	}
	check := group.Check
	if group.AwaitsData { // it has no slots to compare with
		check = layout.Layout.Validate
	}
	if err := check(*l); err != nil || !p.SizesAgree() {
		k.unsafeProblem("attempt %s: %v", l.Attempt, err)
	}
}

func (k *rowCheck) usage(key, value []byte) error {
	var u objects.UsageRow
	err := codec.Decode(value, u.Code)
	k.stored[string(key)] = u
	return err
}

func (k *rowCheck) desiredRole(key, value []byte) error {
	if len(key) == 0 {
		var version uint64
		return codec.Decode(value, func(c *codec.Coder) { c.Uint(&version) })
	}
	var w topology.DesiredRole
	return codec.Decode(value, topology.CodeRole(&w))
}

func (k *rowCheck) expiry(key, value []byte) error {
	if len(key) < 9 {
		return codec.ErrMalformed
	}
	switch key[8] {
	case txn.RowAttempt, txn.RowDone, txn.RowRequest, txn.RowSignOut:
	default:
		k.problem("row %q has an unexpected expiry entry", key[8:])
	}
	return k.nothing(key, value)
}

// finish runs the checks that need all rows to have been read. index is the index of the last Raft log entry that
// the rows are expected to include.
func (k *rowCheck) finish(index uint64) {
	if k.meta.Index != index {
		k.problem("the rows are at log entry %d, but the backup header says %d", k.meta.Index, index)
	}
	k.finishUploads()
	k.finishIndex()
	k.finishVersions()
	k.finishStubs()
	k.finishUsage()
	k.finishQuotas()
	k.finishEvents()
	k.finishComparisons()
	k.finishFeeds()
	k.finishReplicas()
	k.grants()
	for _, g := range k.access.groups {
		k.references("group "+g.Name, access.ItemPolicy, g.Policies.List())
	}
	for _, r := range k.restores {
		k.problem("bucket %q has a restore but does not exist", r.Bucket)
	}
	for _, d := range k.domains {
		if !k.buckets[d.Bucket] {
			k.problem("domain %s is bound to bucket %q, which does not exist", d.Name, d.Bucket)
		}
	}
	for bucket := range k.stored {
		if !k.buckets[bucket] {
			k.problem("bucket %q has usage counters but does not exist", bucket)
		}
	}
	for _, g := range k.groups {
		for _, s := range g.Slots {
			if !k.drives[s] && !s.IsZero() {
				k.problem("group %d references drive %s, which does not exist", g.ID, s)
			}
		}
	}
}

// CountRows adds the number of rows of each kind to n.
func CountRows(ctx context.Context, rows pebble.Reader, n *RowCounts) error {
	seen := 0
	return txn.Scan(rows, nil, func(key, _ []byte) error {
		n.add(key)
		if seen++; seen%4096 == 0 {
			return ctx.Err()
		}
		return nil
	})
}

// eventCheck holds what the check has found in the cluster's event log, whose events have sequence numbers.
// `stored` is the value of the counter that should equal the number of the newest event. `first` and `last` are
// the numbers of the oldest and newest event that were found.
type eventCheck struct{ stored, first, last uint64 }

// event checks a row of the event log. The row with an empty key is the counter, and all other rows are events.
func (k *rowCheck) event(key, value []byte) error {
	if len(key) == 0 {
		return codec.Decode(value, func(c *codec.Coder) { c.Uint(&k.events.stored) })
	}
	if len(key) != 8 {
		return fmt.Errorf("%w: event", codec.ErrMalformed)
	}
	k.events.last = binary.BigEndian.Uint64(key)
	k.events.first = cmp.Or(k.events.first, k.events.last)
	return codec.Decode(value, new(topology.Event).Code)
}

func (k *rowCheck) finishEvents() {
	switch e := k.events; {
	case e.last-e.first >= topology.MaxEvents:
		k.problem("event %d is kept, the last one is %d", e.first, e.last)
	case e.last > e.stored, e.last > 0 && e.stored-e.first >= topology.MaxEvents:
		fix := correction{[]byte{txn.RowEvent}, func(c *codec.Coder) { c.Uint(&e.last) }}
		k.derivedProblem(fix, "the last event is number %d, but its counter is at %d", e.last, e.stored)
	}
}
