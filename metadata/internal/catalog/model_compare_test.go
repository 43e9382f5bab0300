package catalog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// mustReach lists rare cases that a long run of the model test (see model_test.go) must include.
var mustReach = []string{
	"a clock is corrected", "a noncurrent null version is replaced", "a noncurrent version is copied",
	"a lone marker expires", "a retention is extended", "default retention applies",
	"only registry time keeps a lock", "a version is deleted after its compliance retention",
	"a bucket quota is exceeded", "a user quota is exceeded", "a duplicate repeats a quota refusal",
	"a restore changes a key", "an exact restore ends", "an inexact restore ends",
	"a drive is added", "a drive of another node is refused", "a drive is resized", "an obsolete resize is ignored",
	"a feed overflows", "an obsolete advance is refused",
	"the index is complete", "the index ends at a row g", "the index ends at a row p",
}

// follow applies a command to the model, and compares the model's result with got, the result of the state
// machine. answers holds the results of earlier commands, for checking duplicates.
func (m *model) follow(cmd txn.Command, got txn.Result, answers map[txn.Command]txn.Result) error {
	want := m.apply(cmd)
	if !errors.Is(got.Err(), want) {
		return fmt.Errorf("got %v, want %v", got.Err(), want) //nolint:errorlint // either may be nil
	}
	first, duplicate := answers[cmd]
	switch {
	case !duplicate:
		answers[cmd] = got
	case got.Code != first.Code, cmd.CommandKind() == txn.KindRecordDurable, cmd.CommandKind() == txn.KindBuildIndex: // not every command stores its result
	case !bytes.Equal(got.Payload, first.Payload):
		return fmt.Errorf("a duplicate returned %x instead of %x", got.Payload, first.Payload)
	case errors.Is(want, txn.ErrQuotaExceeded):
		m.reached["a duplicate repeats a quota refusal"]++
	}
	if want != nil {
		return nil
	}
	if m.made != nil {
		var o objects.Object
		return cmp.Or(codec.Decode(got.Payload, o.Code), m.sameVersion(&o, *m.made))
	}
	if m.outcomes == nil {
		return nil
	}
	results := make([]objects.DeleteResult, 1)
	code := results[0].CodeMarker
	if _, many := cmd.(*objects.DeleteVersions); many {
		results, code = nil, objects.CodeDeleteResults(&results)
	}
	if err := codec.Decode(got.Payload, code); err != nil {
		return err
	}
	return m.sameOutcomes(results)
}

func (m *model) sameOutcomes(results []objects.DeleteResult) error {
	if len(results) != len(m.outcomes) {
		return fmt.Errorf("got %d outcomes, want %d", len(results), len(m.outcomes))
	}
	for i, want := range m.outcomes {
		got, marker := results[i], want.created != nil || want.destroyed != nil && want.destroyed.payload == nil
		if !errors.Is(got.Err(), want.err) || got.DeleteMarker != marker || want.destroyed != nil && !got.Found {
			return fmt.Errorf("outcome %d is %+v, %s; want %+v", i, got.Deleted, fmt.Sprint(got.Err()), want)
		}
		if want.created != nil {
			if err := m.sameID(got.VersionID, *want.created); err != nil {
				return err
			}
		}
	}
	return nil
}

// sameID records the ID of a version when it first appears, and afterwards checks that the ID is unchanged.
func (m *model) sameID(id objects.VersionID, want modelRow) error {
	if m.idOf(want) == "" && id != objects.NullVersion && id.Valid() {
		m.ids[want.serial] = id
	}
	if id == "" || id != m.idOf(want) {
		return fmt.Errorf("version ID %q, want %q", id, m.idOf(want))
	}
	return nil
}

func (m *model) sameVersion(o *objects.Object, want modelRow) error {
	same := o.DeleteMarker == (want.payload == nil) && (o.DeleteMarker || o.ID == want.payload.ref.ID) &&
		o.Size == want.size && o.Appendable == want.appendable && modelMark(o.Optional) == want.mark &&
		o.Modified.Equal(want.modified) &&
		o.Lock.Mode == want.lock.Mode && o.Lock.Until.Equal(want.lock.Until) && o.Lock.NotBefore == want.lock.NotBefore && o.Lock.Hold == want.lock.Hold
	if !same {
		return fmt.Errorf("version is %+v, want %s", *o, want)
	}
	return m.sameID(o.Version(), want)
}

func (v modelRow) String() string {
	payload := "marker"
	if v.payload != nil {
		payload = v.payload.ref.ID.String()
	}
	return fmt.Sprintf("{#%d %s, %d bytes, null %t, appendable %t, mark %q, modified %s, lock %+v}", v.serial, payload, v.size, v.null, v.appendable, v.mark, v.modified, v.lock)
}

// reader returns a catalog over the rows of the bench, with empty caches.
func (b *bench) reader() *Catalog { return New(&cachingReplica{b: b}) }

// compareBucket checks the settings of a bucket, and every version by listing and by ID.
func (m *model) compareBucket(t *testing.T, b *bench, name string) {
	t.Helper()
	c, want := b.reader(), m.buckets[name]
	got, err := c.Bucket(t.Context(), name)
	if err != nil || got.Versioning != want.versioning || got.ObjectLock != want.objectLock || got.DefaultRetention != want.retention ||
		got.Quota != want.quota || got.Restoring != (want.restore != nil) {
		t.Fatalf("bucket %+v, %v; want %+v", got, err, want)
	}
	var row objects.UsageRow
	if _, err := txn.GetRow(b.DB, objects.UsageKey(name), row.Code); err != nil || !row.Stamp.Equal(want.stamp) || !row.Horizon.Equal(want.horizon) {
		t.Fatalf("bucket %s has stamp %s and horizon %s, %v; want %s and %s", name, row.Stamp, row.Horizon, err, want.stamp, want.horizon)
	}
	if want.restore != nil {
		if _, err := c.ObjectVersion(t.Context(), name, "a", ""); !errors.Is(err, txn.ErrBucketRestoring) {
			t.Fatalf("a read during a restore of %s: %v", name, err)
		}
		return
	}
	page, err := c.ObjectVersions(t.Context(), name, objects.VersionQuery{Limit: 100_000})
	if err != nil {
		t.Fatal(err)
	}
	listed := page.Versions
	for _, key := range slices.Sorted(slices.Values(modelKeys[1:])) {
		if _, err := c.Object(t.Context(), name, key); !errors.Is(err, when(m.current(name, key) == nil, txn.ErrObjectNotFound)) {
			t.Fatalf("object %s/%q: %v; the model has %v", name, key, err, want.keys[key])
		}
		for at, v := range want.keys[key] {
			if len(listed) == 0 {
				t.Fatalf("%s/%q: version %s is not listed", name, key, v)
			}
			l := listed[0]
			if err := m.sameVersion(&l.Object, v.modelRow); err != nil || l.Key != key || l.Latest != (at == 0) || !l.Superseded.Equal(v.superseded) {
				t.Fatalf("%s/%q at %d: listed %+v, want it superseded at %s: %v", name, key, at, l, v.superseded, err)
			}
			o, parts, err := c.VersionParts(t.Context(), name, key, l.Version())
			if err = cmp.Or(err, m.sameVersion(&o, v.modelRow)); err != nil {
				t.Fatalf("%s/%q at %d: %v", name, key, at, err)
			}
			if listed = listed[1:]; v.payload != nil {
				compareParts(t, parts, v.payload)
			}
		}
	}
	if len(listed) > 0 {
		t.Fatalf("bucket %s also lists %+v", name, listed)
	}
}

// compareVersions pages through a version listing, which may start in the middle of a key.
func (m *model) compareVersions(t *testing.T, b *bench, list objects.ListQuery, r *rand.Rand) {
	t.Helper()
	name := []string{"b", "c", "bb"}[r.IntN(3)]
	if m.writable(name) != nil {
		return
	}
	keys, q := m.buckets[name].keys, objects.VersionQuery{ListQuery: list}
	q.Limit *= 1 + r.IntN(10)
	var want, got []string
	add := func(key string, versions []modelVersion) {
		for _, v := range versions {
			want = append(want, "key "+key+" "+string(m.idOf(v.modelRow)))
		}
	}
	unmarked := list
	unmarked.Marker = ""
	if versions := keys[q.Marker]; len(versions) > 0 && slices.Equal(naive([]string{q.Marker}, unmarked), []string{"key " + q.Marker}) {
		at := r.IntN(len(versions))
		q.VersionMarker = m.idOf(versions[at].modelRow)
		add(q.Marker, versions[at+1:])
	}
	var groups, gotGroups []string
	for _, line := range naive(slices.Sorted(maps.Keys(keys)), list) {
		if strings.HasPrefix(line, "group") {
			groups = append(groups, after(line))
		} else {
			add(after(line), keys[after(line)])
		}
	}
	for next := q; len(got) <= len(want) && len(gotGroups) <= len(groups); {
		page, err := b.reader().ObjectVersions(t.Context(), name, next)
		if n := len(page.Versions) + len(page.CommonPrefixes); err != nil || n > q.Limit || page.NextKey != "" && n < q.Limit {
			t.Fatalf("versions %+v: %d entries, next %q, %v", next, n, page.NextKey, err)
		}
		for _, v := range page.Versions {
			got = append(got, "key "+v.Key+" "+string(v.Version()))
		}
		if gotGroups = append(gotGroups, page.CommonPrefixes...); page.NextKey == "" {
			break
		}
		next.Marker, next.VersionMarker = page.NextKey, page.NextVersion
	}
	if !slices.Equal(got, want) || !slices.Equal(gotGroups, groups) {
		t.Fatalf("versions of %s %+v:\n got %q %q\nwant %q %q", name, q, gotGroups, got, groups, want)
	}
}

// compareUsage checks the counters of buckets and users against a recount.
func (m *model) compareUsage(t *testing.T, b *bench) {
	t.Helper()
	got, err := b.reader().Usages(t.Context())
	want := m.usage()
	maps.DeleteFunc(want, func(name string, u objects.Usage) bool {
		_, stored := got[name]
		return !stored && u == objects.Usage{}
	})
	if err != nil || !maps.Equal(got, want) {
		t.Fatalf("usage = %+v, %v; want %+v", got, err, want)
	}
	users, charged := map[string]objects.UserQuota{}, m.charged()
	for id, limit := range m.access.quotas {
		used := charged[modelAccount{user: id}]
		q := objects.UserQuota{Quota: limit, Bytes: used.Bytes, Objects: used.Objects}
		for name, u := range m.usage() {
			if m.access.owners[name] == id {
				q.OtherRecords, q.UploadParts = q.OtherRecords+u.DeleteMarkers+u.Uploads, q.UploadParts+u.UploadParts
			}
		}
		users[id] = q
	}
	if got, err := b.reader().UserQuotas(t.Context()); err != nil || !maps.Equal(got, users) {
		t.Fatalf("user quotas = %+v, %v; want %+v", got, err, users)
	}
}

// compareReferences checks the reference counts of uploads. An upload with a single reference must have no row.
func (m *model) compareReferences(t *testing.T, b *bench) {
	t.Helper()
	want, got := map[layout.UploadID]uint64{}, map[layout.UploadID]uint64{}
	for u := range m.payloads() {
		want[u.ref.ID]++
	}
	maps.DeleteFunc(want, func(_ layout.UploadID, n uint64) bool { return n == 1 })
	err := txn.Scan(b.DB, []byte{txn.RowRefCount}, func(k, value []byte) error {
		var n uint64
		err := codec.Decode(value, func(c *codec.Coder) { c.Uint(&n) })
		got[layout.UploadID(k[1:])] = n
		return err
	})
	if err != nil || !maps.Equal(got, want) {
		t.Fatalf("reference counts = %v, %v; want %v", got, err, want)
	}
}
