package catalog

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// RowCounts says how many rows of each kind there are.
type RowCounts struct {
	Buckets  int `json:"buckets"`
	Settings int `json:"settings"` // documents and domains of buckets
	Users    int `json:"users"`
	Keys     int `json:"access_keys"`
	Access   int `json:"access_items,omitempty"` // named policies, user groups and OIDC providers
	Uploads  int `json:"uploads"`                // open ones
	Parts    int `json:"parts"`                  // of open uploads and of objects
	Objects  int `json:"objects"`
	Versions int `json:"versions,omitempty"`     // noncurrent versions and delete markers
	Feed     int `json:"feed_entries,omitempty"` // entries of change feeds, and keys that wait for a retry
	Garbage  int `json:"garbage"`                // entries of the garbage queue
	Members  int `json:"members"`                // nodes that registered
	Stores   int `json:"stores"`                 // of those
	Groups   int `json:"groups"`                 // placement groups
	Memory   int `json:"memory"`                 // what is remembered of commands, until it expires
	Internal int `json:"internal"`               // orders, queues and counters beside those
}

// add counts a row by its key.
func (n *RowCounts) add(key []byte) {
	at := &n.Internal
	switch key[0] {
	case rowBucket:
		at = &n.Buckets
	case rowSetting, rowDomain:
		at = &n.Settings
	case rowItem:
		at = &n.Access
	case rowUser:
		at = &n.Users
	case rowAccess:
		at = &n.Keys
	case rowUpload:
		at = &n.Uploads
	case rowPart:
		at = &n.Parts
	case rowObject:
		at = &n.Objects
	case rowMarker, rowVersion:
		at = &n.Versions
	case rowEntry, rowRetry:
		at = &n.Feed
	case rowGarbage:
		at = &n.Garbage
	case rowMember:
		at = &n.Members
	case rowStore:
		at = &n.Stores
	case rowGroup:
		at = &n.Groups
	case rowAttempt, rowDone, rowRequest:
		at = &n.Memory
	}
	*at++
}

const maxProblems = 100

// rowCheck reads rows in key order and finds those that contradict each other. It keeps nothing in
// memory for an object, a version or a part: it compares them in a ledger, or reads an earlier kind
// of row again with a cursor.
type rowCheck struct {
	counts        RowCounts
	servers       []byte // Raft's configuration
	problems      []string
	indexProblems []string
	unsafe        bool // some problem is about which chunks are in use

	cursors cursors
	index   indexCheck

	meta      meta
	buckets   map[string]bool
	domains   []Domain
	lastEvent uint64
	users     map[string]bool
	access    accessCheck
	versions  versionCheck
	stubs     stubCheck
	said      map[string]Usage // what is said to be in buckets
	held      map[string]Usage // by the objects there are
	quotas    map[string]UserQuota
	members   map[layout.NodeID]bool
	stores    map[layout.StoreID]bool
	groups    []layout.Group
	uploads   uploadsCheck
	feeds     map[feedRef]*feedCheck
	replicas  []string
	histories []feedRef
	restores  []BucketRestore // whose bucket has not come yet
	compared  []string        // buckets with a row Z
}

func newRowCheck(source rowSource) *rowCheck {
	return &rowCheck{
		cursors: cursors{source: source}, index: indexCheck{sums: newLedger()}, stubs: newStubCheck(),
		buckets: map[string]bool{}, users: map[string]bool{}, said: map[string]Usage{}, held: map[string]Usage{}, members: map[layout.NodeID]bool{},
		stores: map[layout.StoreID]bool{}, uploads: newUploadsCheck(), quotas: map[string]UserQuota{}, versions: newVersionCheck(),
		access: accessCheck{items: map[string]bool{}, issuers: map[string]bool{}, roles: map[string]bool{}},
	}
}

func (k *rowCheck) problem(format string, args ...any) {
	if len(k.problems) < maxProblems {
		k.problems = append(k.problems, fmt.Sprintf(format, args...))
	}
}

// unsafeProblem is a problem that puts in doubt which chunks are in use.
func (k *rowCheck) unsafeProblem(format string, args ...any) {
	k.unsafe = true
	k.problem(format, args...)
}

// row takes the next row. An error means that it cannot be decoded.
func (k *rowCheck) row(key, value []byte) error {
	if len(key) == 0 {
		return fmt.Errorf("%w: row without a key", codec.ErrMalformed)
	}
	k.counts.add(key)
	look, known := rowChecks[key[0]]
	if !known {
		return fmt.Errorf("%w: row %q has an unknown type", codec.ErrMalformed, key)
	}
	if err := look(k, key[1:], value); err != nil {
		return fmt.Errorf("row %q: %w", key, err)
	}
	return k.expectDerived(key, value)
}

// rowChecks has a function for every kind of row, in the order they come.
var rowChecks = map[byte]func(k *rowCheck, key, value []byte) error{
	rowGroup:   (*rowCheck).group,
	rowAttempt: (*rowCheck).nothing,
	rowBucket:  (*rowCheck).bucket,
	rowQuota:   (*rowCheck).userQuota,
	rowCount:   (*rowCheck).count,
	rowSetting: (*rowCheck).setting,
	rowDomain: func(k *rowCheck, key, value []byte) error {
		var d Domain
		err := codec.Decode(value, d.code)
		if d.Name != string(key) {
			k.problem("domain %s is stored under a different name", d.Name)
		}
		k.domains = append(k.domains, d)
		return err
	},
	rowUser: func(k *rowCheck, key, value []byte) error {
		var u User
		err := codec.Decode(value, u.code)
		if k.users[u.ID] = true; u.ID != string(key) {
			k.problem("user %s is stored under a different ID", u.ID)
		}
		k.user(&u)
		return err
	},
	rowItem: (*rowCheck).item,
	rowAccess: func(k *rowCheck, key, value []byte) error {
		var a AccessKey
		err := codec.Decode(value, a.code)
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
	rowDone:    func(_ *rowCheck, _, value []byte) error { return codec.Decode(value, new(doneRow).code) },
	rowEvent:   (*rowCheck).event,
	rowGarbage: (*rowCheck).garbage,
	rowRepair:  func(_ *rowCheck, _, value []byte) error { return codec.Decode(value, new(RepairPolicy).code) },
	rowListing: (*rowCheck).listing,
	rowMeta:    func(k *rowCheck, _, value []byte) error { return codec.Decode(value, k.meta.code) },
	rowMember: func(k *rowCheck, _, value []byte) error {
		var m Member
		err := codec.Decode(value, m.code)
		k.members[m.ID] = true
		return err
	},
	rowNames:   (*rowCheck).named,
	rowObject:  (*rowCheck).currentObject,
	rowPart:    (*rowCheck).part,
	rowRest:    (*rowCheck).rest,
	rowRequest: func(_ *rowCheck, _, value []byte) error { return codec.Decode(value, new(Result).Encode) },
	rowStore: func(k *rowCheck, _, value []byte) error {
		var s Store
		err := codec.Decode(value, s.code)
		if k.stores[s.ID] = true; !k.members[s.Node] {
			k.problem("drive %s belongs to node %s, which does not exist", s.ID, s.Node)
		}
		return err
	},
	rowUpload:  (*rowCheck).openUpload,
	rowUsage:   (*rowCheck).usage,
	rowWish:    (*rowCheck).wish,
	rowExpiry:  (*rowCheck).expiry,
	rowMoves:   (*rowCheck).moves,
	rowPurpose: (*rowCheck).purpose,
	rowClass: func(k *rowCheck, key, value []byte) error {
		var x layout.Class
		err := codec.Decode(value, func(c *codec.Coder) { codeClass(&x, c) })
		if x.Name != string(key) {
			k.problem("class %s is stored under a different name", x.Name)
		}
		return err
	},
	rowDuty:    func(_ *rowCheck, _, value []byte) error { return codec.Decode(value, new(Duty).code) },
	rowServers: func(k *rowCheck, _, value []byte) error { k.servers = bytes.Clone(value); return nil }, // Raft's own

	rowProvision: (*rowCheck).provisionRecord,

	rowComparisons: (*rowCheck).comparisonsRow,

	rowHold:      (*rowCheck).nothing,
	rowMarker:    (*rowCheck).currentMarker,
	rowVersionID: (*rowCheck).versionID,
	rowVersion:   (*rowCheck).noncurrent,
	rowRestore:   (*rowCheck).restore,
	rowMigration: (*rowCheck).migration,
	rowStub:      (*rowCheck).stubRow,
	rowTrace:     (*rowCheck).trace,

	rowFeed:     (*rowCheck).feed,
	rowConsumer: (*rowCheck).consumer,
	rowRules:    (*rowCheck).rules,
	rowEntry:    (*rowCheck).entry,
	rowRetry:    (*rowCheck).retry,
	rowReplica:  (*rowCheck).replica,
	rowHistory:  (*rowCheck).history,

	rowIndex:     (*rowCheck).indexRow,
	rowTally:     (*rowCheck).tallyRow,
	rowReference: func(k *rowCheck, key, value []byte) error { return k.derivedRow(rowReference, key, value) },
	rowPending:   func(k *rowCheck, key, value []byte) error { return k.derivedRow(rowPending, key, value) },
	rowAudit:     func(_ *rowCheck, _, value []byte) error { return codec.Decode(value, new(AuditResult).code) },
}

func (k *rowCheck) nothing(_, value []byte) error {
	if len(value) != 0 {
		return fmt.Errorf("%w: a value of %d bytes", codec.ErrMalformed, len(value))
	}
	return nil
}

func (k *rowCheck) group(_, value []byte) error {
	var g layout.Group
	err := codec.Decode(value, func(c *codec.Coder) { codeGroup(&g, c) })
	if int(g.ID) != len(k.groups) {
		k.problem("group %d where %d should be", g.ID, len(k.groups))
	}
	k.groups = append(k.groups, g)
	return err
}

func (k *rowCheck) moves(key, value []byte) error {
	var g layout.Group
	err := codec.Decode(value, codeMoves(&g))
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
	err := codec.Decode(value, codePurposeRow(&g, len(k.groups)))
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
	return codec.Decode(value, codeSetting(&document))
}

// layout checks that a part's chunks are where chunks can be.
func (k *rowCheck) layout(p *Part) {
	l := &p.Layout
	var group layout.Group
	if len(l.Slots) > 0 {
		if int64(l.Group) >= int64(len(k.groups)) {
			k.unsafeProblem("attempt %s is in group %d, which does not exist", l.Attempt, l.Group)
			return
		}
		group = k.groups[layout.Resolve(k.groups, *l)]
	}
	if err := group.Check(*l); err != nil || !p.sizesAgree() {
		k.unsafeProblem("attempt %s: %v", l.Attempt, err)
	}
}

func (k *rowCheck) usage(key, value []byte) error {
	var u usageRow
	err := codec.Decode(value, u.code)
	k.said[string(key)], k.versions.seqs[string(key)] = u.Usage, u.Seq
	return err
}

func (k *rowCheck) wish(key, value []byte) error {
	if len(key) == 0 {
		var version uint64
		return codec.Decode(value, func(c *codec.Coder) { c.Uint(&version) })
	}
	var w Wish
	return codec.Decode(value, w.code)
}

func (k *rowCheck) expiry(key, value []byte) error {
	if len(key) < 9 {
		return codec.ErrMalformed
	}
	switch key[8] {
	case rowAttempt, rowDone, rowRequest:
	default:
		k.problem("row %q has an unexpected expiry entry", key[8:])
	}
	return k.nothing(key, value)
}

// finish compares what had to wait for the last row.
func (k *rowCheck) finish(index uint64) {
	if k.meta.index != index {
		k.problem("the rows are at log entry %d, but the backup header says %d", k.meta.index, index)
	}
	k.finishUploads()
	k.finishIndex()
	k.finishVersions()
	k.finishStubs()
	k.finishQuotas()
	k.finishComparisons()
	k.finishFeeds()
	k.finishReplicas()
	k.grants()
	for _, g := range k.access.groups {
		k.references("group "+g.Name, itemPolicy, g.Policies.List())
	}
	for _, r := range k.restores {
		k.problem("bucket %q has a restore but does not exist", r.Bucket)
	}
	for _, d := range k.domains {
		if !k.buckets[d.Bucket] {
			k.problem("domain %s is bound to bucket %q, which does not exist", d.Name, d.Bucket)
		}
	}
	for bucket := range k.buckets {
		if said, held := k.said[bucket], k.held[bucket]; said.Objects != held.Objects || said.Bytes != held.Bytes {
			k.problem("bucket %q has %d objects of %d bytes, but its counters say %d objects of %d bytes", bucket, held.Objects, held.Bytes, said.Objects, said.Bytes)
		}
	}
	for bucket := range k.said {
		if !k.buckets[bucket] {
			k.problem("bucket %q has usage counters but does not exist", bucket)
		}
	}
	for _, g := range k.groups {
		for _, s := range g.Slots {
			if !k.stores[s] && !s.IsZero() {
				k.problem("group %d references drive %s, which does not exist", g.ID, s)
			}
		}
	}
}

// CountRows counts rows by their keys.
func CountRows(ctx context.Context, rows pebble.Reader, n *RowCounts) error {
	seen := 0
	return scan(rows, nil, func(key, _ []byte) error {
		n.add(key)
		if seen++; seen%4096 == 0 {
			return ctx.Err()
		}
		return nil
	})
}
