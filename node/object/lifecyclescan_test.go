package object

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

// agingStore is a lifecycle worker on the real state machine, with a clock that the test moves.
type agingStore struct {
	*metadatatest.Registry
	t      testing.TB
	worker *Lifecycle
	rules  rulebook
	now    time.Time

	incarnation layout.Incarnation
	attempts    uint64

	page         int // overrides the worker's page size
	listed       []string
	commands     int
	restoring    bool
	beforeDelete func()
}

func newAgingStore(t testing.TB, v metadata.Version) *agingStore {
	s := &agingStore{Registry: metadatatest.New(t, v), t: t, rules: rulebook{}, now: time.Date(2026, 5, 6, 12, 0, 0, 0, time.UTC)}
	now := func() time.Time { return s.now }
	s.SetClock(now)
	s.worker = &Lifecycle{
		Registry: s, Settings: s.rules, Leads: func() bool { return true }, Now: now, Logger: slog.New(slog.DiscardHandler),
		Agree: func(context.Context) (time.Time, error) { return s.now, nil },
	}
	node, group := metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}}, layout.Group{Epoch: 1}
	for i := range byte(3) {
		node.Stores = append(node.Stores, metadata.Drive{ID: layout.DriveID{i + 1}, CapacityBytes: 1 << 40})
		group.Slots = append(group.Slots, layout.DriveID{i + 1})
	}
	var err error
	s.incarnation, err = s.StartNode(t.Context(), node)
	s.must(err)
	s.must(s.CreateGroups(t.Context(), layout.Scheme{Data: 2, Parity: 1}, []layout.Group{group}))
	return s
}

func (s *agingStore) must(err error) {
	if err != nil {
		s.t.Helper()
		s.t.Fatal(err)
	}
}

func (s *agingStore) ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error) {
	if s.listed = append(s.listed, bucket+"/"+q.Prefix); s.page > 0 {
		q.Limit = s.page
	}
	return s.Registry.ObjectVersions(ctx, bucket, q)
}

func (s *agingStore) DeleteVersions(ctx context.Context, bucket string, list []metadata.VersionDelete, bypass bool) ([]metadata.DeleteOutcome, error) {
	if hook := s.beforeDelete; hook != nil {
		s.beforeDelete = nil
		hook()
	}
	s.commands++
	return s.Registry.DeleteVersions(ctx, bucket, list, bypass)
}

func (s *agingStore) BucketPermissions(ctx context.Context, name string) (metadata.BucketPermissions, error) {
	b, err := s.Registry.BucketPermissions(ctx, name)
	b.Restoring = s.restoring
	return b, err
}

// create creates a bucket with rules that are old enough to be in effect.
func (s *agingStore) create(b metadata.Bucket, rules ...LifecycleRule) {
	s.rules[b.Name] = rules
	s.must(s.CreateBucket(s.t.Context(), b))
	s.must(s.ChangeSetting(s.t.Context(), b.Name, metadata.SettingLifecycle, []byte(b.Name)))
}

func (s *agingStore) put(bucket, key string, size int64, optional metadata.Optional) metadata.Object {
	s.attempts++
	o, err := s.PutObject(s.t.Context(), metadata.PutObject{
		Bucket: bucket, Key: key, ID: layout.NewUploadID(), Optional: optional,
		Part: metadata.Part{Size: size, Modified: s.now, Layout: layout.Layout{
			Attempt: layout.NewAttemptID(s.incarnation, s.Now(), s.attempts),
			Scheme:  layout.Scheme{Data: 2, Parity: 1}, Size: size, Slots: []uint8{0, 1, 2}, Durable: 7,
		}},
	})
	s.must(err)
	return o
}

// play runs space-separated steps on the key "k" of bucket "b":
//
//   - A digit writes a version of that size. It may be followed by t for a tag, h for a legal hold, or r or c for
//     five days of governance or compliance retention.
//   - x deletes the key.
//   - Each + advances the clocks by a day.
//   - on and off enable and suspend versioning, and lock enables object lock.
//   - scan runs a lifecycle pass.
func (s *agingStore) play(steps string) {
	ctx := s.t.Context()
	for step := range strings.FieldsSeq(steps) {
		switch step[0] {
		case '+':
			passed := time.Duration(len(step)) * day
			s.now = s.now.Add(passed)
			s.must(s.SetTime(s.Now() + layout.RegistryTime(passed.Milliseconds())))
		case 'x':
			s.must(s.DeleteObject(ctx, "b", "k"))
		case 'o':
			state := map[string]metadata.VersioningState{"on": metadata.VersioningEnabled, "off": metadata.VersioningSuspended}[step]
			s.must(s.ConfigureBucket(ctx, metadata.BucketChange{Bucket: "b", Versioning: state}))
		case 'l':
			s.must(s.ConfigureBucket(ctx, metadata.BucketChange{Bucket: "b", EnableLock: true}))
		case 's':
			s.must(s.worker.Pass(ctx))
		default:
			s.put("b", "k", int64(step[0]-'0'), map[string]metadata.Optional{
				"t": {Tags: metadata.Tags{"a": "1"}},
				"h": {Lock: metadata.Lock{Hold: metadata.HoldOn}},
				"c": {Lock: metadata.Lock{Retention: metadata.Retention{Mode: metadata.Compliance, Until: s.now.Add(5 * day)}}},
				"r": {Lock: metadata.Lock{Retention: metadata.Retention{Mode: metadata.Governance, Until: s.now.Add(5 * day)}}},
			}[step[1:]])
		}
	}
}

func (s *agingStore) versions(bucket string) []metadata.ListedVersion {
	page, err := s.Registry.ObjectVersions(s.t.Context(), bucket, metadata.VersionQuery{Limit: math.MaxInt})
	s.must(err)
	return page.Versions
}

// left returns the versions of bucket "b", oldest first: a digit for the size of each version, or x for a delete
// marker.
func (s *agingStore) left() (left string) {
	for _, v := range s.versions("b") {
		left = map[bool]string{true: "x", false: fmt.Sprint(v.Size)}[v.DeleteMarker] + left
	}
	return left
}

func (s *agingStore) garbage() int {
	queue, err := s.Garbage(nil, math.MaxInt)
	s.must(err)
	return len(queue)
}

func TestLifecycleOfVersions(t *testing.T) {
	type rule = LifecycleRule
	tagged := NewTagFilter(metadata.Tags{"a": "1"})
	for name, tc := range map[string]struct {
		rule        rule
		steps, left string
		locked      int64
	}{
		"days count from the overwrite":  {rule: rule{NoncurrentDays: 2}, steps: "on 1 +++++ 2 + 3 + scan", left: "23"},
		"days end at midnight":           {rule: rule{NoncurrentDays: 2, Midnights: true}, steps: "on 1 2 + 3 ++ scan", left: "23"},
		"the count alone":                {rule: rule{KeepNoncurrent: 2, Midnights: true}, steps: "on 1 2 3 4 5 scan", left: "345"},
		"the count keeps old versions":   {rule: rule{NoncurrentDays: 1, KeepNoncurrent: 2}, steps: "on 1 2 3 4 ++ scan", left: "234"},
		"the days keep surplus versions": {rule: rule{NoncurrentDays: 2, KeepNoncurrent: 1}, steps: "on 1 2 ++ 3 4 5 scan", left: "2345"},
		"noncurrent markers":             {rule: rule{NoncurrentDays: 1}, steps: "on 1 x 2 + scan", left: "2"},
		"a null version at the bottom":   {rule: rule{KeepNoncurrent: 2}, steps: "1 on 2 3 4 scan", left: "234"},
		"a null version in the middle":   {rule: rule{KeepNoncurrent: 2}, steps: "on 1 2 off 3 on 4 5 6 scan", left: "456"},
		"tags of each version":           {rule: rule{NoncurrentDays: 1, Tags: tagged}, steps: "on 1 2t 3 x 4t + scan", left: "13x4"},
		"sizes of each version":          {rule: rule{NoncurrentDays: 1, Larger: 1, Smaller: 4}, steps: "on 1 2 3 4 5 + scan", left: "145"},
		"another prefix":                 {rule: rule{NoncurrentDays: 1, Prefix: "kk"}, steps: "on 1 2 + scan", left: "12"},
		"a disabled rule":                {rule: rule{NoncurrentDays: 1, Off: true}, steps: "on 1 2 + scan", left: "12"},
		"never versioned":                {rule: rule{NoncurrentDays: 1, ExpireMarkers: true, MarkerDays: 1}, steps: "1 ++ scan", left: "1"},

		"expiration, never versioned":    {rule: rule{ExpireDays: 1}, steps: "1 + scan"},
		"expiration adds one marker":     {rule: rule{ExpireDays: 1}, steps: "on 1 2 + scan ++ scan", left: "12x"},
		"expiration while suspended":     {rule: rule{ExpireDays: 1}, steps: "on 1 off 2 + scan", left: "1x"},
		"expiration keeps young markers": {rule: rule{ExpireDays: 2}, steps: "on x + scan", left: "x"},
		"expiration removes old markers": {rule: rule{ExpireDays: 2}, steps: "on x ++ scan"},
		"expiration, then the versions":  {rule: rule{ExpireDays: 1, NoncurrentDays: 1}, steps: "on 1 + scan + scan"},

		"a lone marker":                 {rule: rule{ExpireMarkers: true}, steps: "on x scan"},
		"a lone null marker":            {rule: rule{ExpireMarkers: true}, steps: "off 1 x scan"},
		"a marker that hides a version": {rule: rule{ExpireMarkers: true}, steps: "on 1 x ++ scan", left: "1x"},
		"a marker that becomes lone":    {rule: rule{ExpireMarkers: true, NoncurrentDays: 1}, steps: "on 1 2 x + scan"},
		"a marker without a rule":       {rule: rule{NoncurrentDays: 1}, steps: "on 1 x + scan + scan", left: "x"},

		"a legal hold":         {rule: rule{ExpireMarkers: true, NoncurrentDays: 1}, steps: "on lock 1 2h 3 x + scan", left: "2x", locked: 1},
		"retention":            {rule: rule{NoncurrentDays: 1}, steps: "on lock 1r 2r 3 4 ++++ scan", left: "124", locked: 2},
		"retention that ended": {rule: rule{NoncurrentDays: 1}, steps: "on lock 1r 2 ++++ scan + scan", left: "2"},
		"a locked object":      {rule: rule{ExpireDays: 1}, steps: "on lock 1h + scan", left: "1x"},

		"all versions, too early":        {rule: rule{ExpireDays: 2, AllVersions: true}, steps: "on 1 ++ 2 + scan", left: "12"},
		"all versions, oldest first":     {rule: rule{ExpireDays: 1, AllVersions: true}, steps: "on 1 x 2 + scan", left: "2"},
		"all versions":                   {rule: rule{ExpireDays: 1, AllVersions: true}, steps: "on 1 x 2 + scan scan"},
		"all versions, never versioned":  {rule: rule{ExpireDays: 1, AllVersions: true}, steps: "1 + scan"},
		"all versions, one is locked":    {rule: rule{ExpireDays: 1, AllVersions: true}, steps: "on lock 1h 2 3 + scan", left: "13x", locked: 1},
		"a deleted key, too early":       {rule: rule{MarkerDays: 2}, steps: "on 1 ++ x + scan", left: "1x"},
		"a deleted key":                  {rule: rule{MarkerDays: 2}, steps: "on 1 2 x ++ scan"},
		"a deleted key that came back":   {rule: rule{MarkerDays: 2}, steps: "on 1 x 2 ++ scan", left: "1x2"},
		"a deleted key, with a lock too": {rule: rule{MarkerDays: 2}, steps: "on lock 1h 2 x ++ scan", left: "1x", locked: 1},
	} {
		for _, page := range []int{1, 2, lifecyclePage} {
			t.Run(fmt.Sprint(name, "/", page), func(t *testing.T) {
				s := newAgingStore(t, metadata.Known)
				s.page = page
				s.create(metadata.Bucket{Name: "b"}, tc.rule)
				s.play(tc.steps)
				if left, locked := s.left(), s.worker.Status().Locked; left != tc.left || locked != tc.locked {
					t.Errorf("%q left and %d locked, want %q and %d", left, locked, tc.left, tc.locked)
				}
			})
		}
	}
}

// The registry refuses a delete if the version has changed since the scan saw it.
func TestLifecycleSparesWhatChangesDuringTheScan(t *testing.T) {
	for name, tc := range map[string]struct {
		steps, meanwhile, left string
	}{
		"an undelete":                 {"on 1 x +", "undelete", "1"},
		"an overwrite":                {"on 1 ++", "2", "12"},
		"a write over a lone marker":  {"on x", "1 x", "x1x"},
		"a write over a null marker":  {"off x", "1", "1"},
		"a legal hold on the version": {"on lock 1 x +", "hold", "1x"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newAgingStore(t, metadata.Known)
			s.create(metadata.Bucket{Name: "b"}, LifecycleRule{ExpireDays: 2, NoncurrentDays: 1}, LifecycleRule{ExpireMarkers: true})
			s.play(tc.steps)
			s.beforeDelete = func() {
				switch v := s.versions("b"); tc.meanwhile {
				case "undelete":
					_, err := s.Registry.DeleteVersions(t.Context(), "b", []metadata.VersionDelete{{Key: "k", ID: v[0].Version()}}, false)
					s.must(err)
				case "hold":
					s.must(s.ChangeVersion(t.Context(), metadata.VersionChange{Seen: v[1].Object, ByID: true, Hold: metadata.HoldOn}))
				default:
					s.play(tc.meanwhile)
				}
			}
			s.play("scan")
			if got := s.worker.Status(); s.left() != tc.left || s.commands != 1 || got.Expired+got.ExpiredVersions+got.ExpiredMarkers != 0 {
				t.Errorf("%q left after %d commands, want %q; status %+v", s.left(), s.commands, tc.left, got)
			}
		})
	}
}

// Safety rule 8 says that wall clocks never affect safety. Even if all wall clocks jump ahead by a year,
// retentions stay in effect, because registry time has not advanced.
func TestLifecycleKeepsLockedVersionsWhenClocksJump(t *testing.T) {
	s := newAgingStore(t, metadata.Known)
	s.create(metadata.Bucket{Name: "b"}, LifecycleRule{NoncurrentDays: 1, ExpireMarkers: true})
	s.play("on lock 1c 2r x")
	s.now = s.now.Add(365 * day)
	if s.play("scan"); s.left() != "12x" || s.worker.Status().Locked != 2 {
		t.Errorf("%q left; status %+v", s.left(), s.worker.Status())
	}
}

func TestLifecycleListsOnceAndDeletesInBatches(t *testing.T) {
	s := newAgingStore(t, metadata.Known)
	s.create(metadata.Bucket{Name: "b", Versioning: metadata.VersioningEnabled},
		LifecycleRule{Prefix: "a/x", ExpireDays: 1}, LifecycleRule{Prefix: "a/", NoncurrentDays: 1},
		LifecycleRule{Prefix: "c/", ExpireMarkers: true}, LifecycleRule{Prefix: "d/", AbortDays: 1})
	for i := range 600 {
		s.put("b", fmt.Sprint("a/", i%2, "x"), 1, metadata.Optional{})
	}
	s.put("b", "a/x", 1, metadata.Optional{})
	s.must(errors.Join(s.DeleteObject(t.Context(), "b", "b/spared"), s.DeleteObject(t.Context(), "b", "c/gone")))
	s.play("+ scan")
	if want := []string{"b/a/", "b/c/"}; !slices.Equal(s.listed, want) || s.commands != 4 {
		t.Errorf("listed %q with %d commands, want %q with 4", s.listed, s.commands, want)
	}
	want := LifecycleStatus{Passed: time.Unix(s.now.Unix(), 0), Expired: 1, ExpiredVersions: 598, ExpiredMarkers: 1}
	if got := s.worker.Status(); got != want || s.garbage() != 598 || len(s.versions("b")) != 5 {
		t.Errorf("status %+v, want %+v; %d uploads queued, %d versions left", got, want, s.garbage(), len(s.versions("b")))
	}
}

func TestLargeBucketDoesNotDelayTheOthers(t *testing.T) {
	s := newAgingStore(t, metadata.Known)
	s.page = 2
	for bucket, keys := range map[string]int{"a": 5 * lifecycleTurn, "b": 1, "c": 1} {
		s.create(metadata.Bucket{Name: bucket, Versioning: metadata.VersioningEnabled}, LifecycleRule{KeepNoncurrent: 1})
		for i := range 3 * keys {
			s.put(bucket, fmt.Sprint(i/3), 1, metadata.Optional{})
		}
	}
	s.play("scan")
	if at := slices.Index(s.listed, "c/"); at > 2*lifecycleTurn || s.listed[len(s.listed)-1] != "a/" {
		t.Errorf("pages in order: %q", s.listed)
	}
	if left := len(s.versions("a")); left != 2*5*lifecycleTurn {
		t.Errorf("%d versions are left in the large bucket", left)
	}
	s.listed = nil
	if s.must(s.worker.newPass(5).run(t.Context())); s.listed[0] != "c/" || !slices.Contains(s.listed, "b/") {
		t.Errorf("pages of a pass that begins elsewhere: %q", s.listed)
	}
}

func TestLifecycleStops(t *testing.T) {
	for name, stop := range map[string]func(*agingStore){
		"the rules are removed": func(s *agingStore) { s.must(s.ChangeSetting(t.Context(), "b", metadata.SettingLifecycle, nil)) },
		"a restore begins":      func(s *agingStore) { s.restoring = true },
	} {
		s := newAgingStore(t, metadata.Known)
		s.page, s.beforeDelete = 2, func() { stop(s) }
		s.create(metadata.Bucket{Name: "b"}, LifecycleRule{NoncurrentDays: 1})
		if s.play("on 1 2 3 4 + scan scan"); s.left() != "124" {
			t.Errorf("%s after the first page: %q left", name, s.left())
		}
	}
}

func TestObjectsExpireDuringAnUpgrade(t *testing.T) {
	s := newAgingStore(t, metadata.Version6)
	s.create(metadata.Bucket{Name: "b"}, LifecycleRule{ExpireDays: 1})
	if s.play("1 + scan"); s.left() != "" || s.commands != 0 || s.worker.Status().Expired != 1 {
		t.Errorf("%q left after %d batches; status %+v", s.left(), s.commands, s.worker.Status())
	}
}

func TestPassPeriod(t *testing.T) {
	for worked, want := range map[time.Duration]time.Duration{0: time.Hour, 18 * time.Second: time.Hour, 3 * time.Minute: 10 * time.Hour, time.Hour: day} {
		if got := passPeriod(worked); got != want {
			t.Errorf("after %v of work: %v, want %v", worked, got, want)
		}
	}
}

func TestOnlyCurrentVersionsHaveAnExpiration(t *testing.T) {
	s := newAgingStore(t, metadata.Known)
	s.create(metadata.Bucket{Name: "b"}, LifecycleRule{ID: "r", ExpireDays: 1})
	service := New(Config{Registry: s, Settings: s.rules})
	for _, step := range []string{"1", "on 2", "x"} {
		s.play(step)
		for _, v := range s.versions("b") {
			e, err := service.VersionExpiration(t.Context(), metadata.BucketPermissions{Lifecycle: []byte("b")}, v.Object)
			if want := v.Latest && !v.DeleteMarker; err != nil || e.At.Equal(s.now.Add(day)) != want || e.At.IsZero() == want {
				t.Errorf("after %q, version of size %d: %+v, %v", step, v.Size, e, err)
			}
		}
	}
}

// BenchmarkExpiry is one pass that deletes b.N versions, with the state machine but without Raft.
func BenchmarkExpiry(b *testing.B) {
	for _, kind := range []string{"versions", "markers", "objects"} {
		b.Run(kind, func(b *testing.B) {
			s, queued := newAgingStore(b, metadata.Known), b.N
			s.worker.Pace = 5 * time.Millisecond
			s.create(metadata.Bucket{Name: "b"}, LifecycleRule{NoncurrentDays: 1, ExpireMarkers: true}, LifecycleRule{Prefix: "object", ExpireDays: 1})
			switch kind {
			case "versions":
				s.play("on" + strings.Repeat(" 1", b.N) + " x")
			case "markers":
				s.play("on")
				var keys []metadata.VersionDelete
				for i := range b.N {
					keys = append(keys, metadata.VersionDelete{Key: fmt.Sprint(i)})
				}
				_, err := s.Registry.DeleteVersions(b.Context(), "b", keys, false)
				s.must(err)
				queued = 0
			case "objects":
				for i := range b.N {
					s.put("b", fmt.Sprint("object", i), 1, metadata.Optional{})
				}
			}
			s.now = s.now.Add(day)
			b.ResetTimer()
			s.play("scan")
			b.StopTimer()
			if left := len(s.versions("b")); left > 0 || s.garbage() != queued {
				b.Fatalf("%d versions are left, and %d of %d uploads are queued", left, s.garbage(), queued)
			}
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "deletes/s")
		})
	}
}

func TestBucketsThatLackAVersionRule(t *testing.T) {
	s := newAgingStore(t, metadata.Known)
	s.create(metadata.Bucket{Name: "b", Versioning: metadata.VersioningEnabled})
	for size, want := range []int{0, 0, 0, 1} { // the noncurrent bytes first equal the current ones, then exceed them
		if size > 0 {
			s.put("b", "k", 2<<30, metadata.Optional{})
		}
		if found, err := s.LocalNoncurrentBuckets(); err != nil || len(found) != want || want > 0 && string(found[0].Lifecycle) != "b" {
			t.Errorf("with %d versions: %+v, %v", size, found, err)
		}
	}
	versions, markers := metadata.Usage{Objects: 5, NoncurrentObjects: 20_000}, metadata.Usage{Objects: 5, DeleteMarkers: 20_000}
	for _, tc := range []struct {
		usage metadata.Usage
		rule  LifecycleRule
		lacks bool
	}{
		{versions, LifecycleRule{ExpireDays: 1}, true},
		{versions, LifecycleRule{NoncurrentDays: 1, Off: true}, true},
		{versions, LifecycleRule{KeepNoncurrent: 1}, false},
		{markers, LifecycleRule{NoncurrentDays: 1}, true},
		{markers, LifecycleRule{ExpireMarkers: true}, false},
		{metadata.Usage{NoncurrentObjects: 100, DeleteMarkers: 200}, LifecycleRule{}, false},
	} {
		s.rules["b"] = []LifecycleRule{tc.rule}
		if lacks, err := s.worker.LacksVersionRule(metadata.NoncurrentBucket{Usage: tc.usage, Lifecycle: []byte("b")}); err != nil || lacks != tc.lacks {
			t.Errorf("%+v: %t, %v", tc, lacks, err)
		}
	}
}
