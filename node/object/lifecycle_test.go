package object

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// rulebook is a fake Settings. It treats a lifecycle document as the name of a list of rules.
type rulebook map[string][]LifecycleRule

func (b rulebook) Policy([]byte) (policy.Policy, error) { return nil, nil }
func (b rulebook) ACL([]byte) (ACL, error)              { return nil, nil }
func (b rulebook) CORS([]byte) (CORS, error)            { return CORS{}, nil }
func (b rulebook) Lifecycle(document []byte) ([]LifecycleRule, error) {
	return b[string(document)], nil
}

// lifecycleRegistry is a fake LifecycleRegistry whose listings have two entries per page.
type lifecycleRegistry struct {
	LifecycleRegistry
	documents map[string][]byte
	objects   []metadata.Object // sorted by key
	uploads   []metadata.Upload // sorted by key
	listed    func(bucket string)
	broken    string // bucket whose objects cannot be listed
	replaced  string // key of an object that is replaced just before it would expire
}

func (r *lifecycleRegistry) BucketNamesWith(context.Context, metadata.Setting) ([]string, error) {
	return slices.Sorted(maps.Keys(r.documents)), nil
}

func (r *lifecycleRegistry) Setting(_ context.Context, bucket string, _ metadata.Setting) ([]byte, error) {
	return r.documents[bucket], nil
}

func (r *lifecycleRegistry) Buckets(context.Context, metadata.BucketQuery) (list []metadata.Bucket, _ int, _ error) {
	for _, name := range []string{"free", "gone", "ruled"} {
		list = append(list, metadata.Bucket{Name: name})
	}
	return list, len(list), nil
}

func (r *lifecycleRegistry) Objects(_ context.Context, bucket string, q metadata.ListQuery) (page metadata.ObjectPage, err error) {
	if r.listed != nil {
		r.listed(bucket)
	}
	if bucket == r.broken {
		return page, metadata.ErrUnavailable
	}
	if bucket == "gone" {
		return page, metadata.ErrBucketNotFound
	}
	for _, o := range r.objects {
		if o.Bucket != bucket || !strings.HasPrefix(o.Key, q.Prefix) || o.Key <= q.Marker {
			continue
		}
		if len(page.Objects) == 2 {
			page.Next = page.Objects[1].Key
			break
		}
		page.Objects = append(page.Objects, o)
	}
	return page, nil
}

func (r *lifecycleRegistry) ExpireObject(_ context.Context, o metadata.Object) error {
	if o.Key == r.replaced {
		return metadata.ErrObjectNotFound
	}
	r.objects = slices.DeleteFunc(r.objects, func(other metadata.Object) bool { return other.Bucket == o.Bucket && other.Key == o.Key })
	return nil
}

func (r *lifecycleRegistry) Uploads(_ context.Context, bucket string, q metadata.ListQuery, _ string) (page metadata.UploadPage, err error) {
	for _, u := range r.uploads {
		if u.Bucket != bucket || !strings.HasPrefix(u.Key, q.Prefix) || u.Key <= q.Marker {
			continue
		}
		if len(page.Uploads) == 2 {
			page.NextKey, page.NextID = page.Uploads[1].Key, page.Uploads[1].ID.String()
			break
		}
		page.Uploads = append(page.Uploads, u)
	}
	return page, nil
}

func (r *lifecycleRegistry) AbortUpload(_ context.Context, ref metadata.UploadRef) error {
	r.uploads = slices.DeleteFunc(r.uploads, func(u metadata.Upload) bool { return u.UploadRef == ref })
	return nil
}

func (r *lifecycleRegistry) left() (keys []string) {
	for _, o := range r.objects {
		keys = append(keys, o.Bucket+"/"+o.Key)
	}
	for _, u := range r.uploads {
		keys = append(keys, u.Bucket+"/"+u.Key+" upload")
	}
	return keys
}

func agreed(now time.Time) func(context.Context) (time.Time, error) {
	return func(context.Context) (time.Time, error) { return now, nil }
}

func TestLifecycle(t *testing.T) {
	now := time.Unix(1700000000, 0)
	r := &lifecycleRegistry{replaced: "tmp/3"}
	r.documents = map[string][]byte{"gone": []byte("old"), "ruled": []byte("a day old"), "young": []byte("new")}
	rules := rulebook{}
	for name, hours := range map[string]time.Duration{"old": 48, "a day old": 24, "new": 23} {
		given := now.Add(-hours * time.Hour)
		rules[name] = []LifecycleRule{{Prefix: "tmp/", Given: given, ExpireDays: 3}, {Given: given, AbortDays: 2}}
	}
	for _, bucket := range []string{"free", "ruled", "young"} {
		for n, days := range []int{3, 2, 30, 4, 3, 0, 10} {
			at := now.Add(-time.Duration(days) * day)
			key := fmt.Sprint("tmp/", n)
			r.objects = append(r.objects, metadata.Object{Bucket: bucket, Key: key, Modified: at})
			r.uploads = append(r.uploads, metadata.Upload{UploadRef: metadata.UploadRef{Bucket: bucket, Key: key, ID: layout.NewUploadID()}, Created: at})
		}
		r.objects = append(r.objects, metadata.Object{Bucket: bucket, Key: "z", Modified: now.Add(-99 * day)})
	}
	before := r.left()
	leads := false
	w := &Lifecycle{Registry: r, Settings: rules, Leads: func() bool { return leads }, Agree: agreed(now), Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler)}
	if err := w.Pass(t.Context()); !errors.Is(err, errNotLeading) || !slices.Equal(r.left(), before) {
		t.Errorf("without leading: %v, left %v", err, r.left())
	}
	leads = true
	if err := w.Pass(t.Context()); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, key := range r.left() {
		if strings.HasPrefix(key, "ruled") {
			got = append(got, key)
		}
	}
	want := []string{"ruled/tmp/1", "ruled/tmp/3", "ruled/tmp/5", "ruled/z", "ruled/tmp/5 upload"}
	if !slices.Equal(got, want) {
		t.Errorf("left %v, want %v", got, want)
	}
	if len(before)-len(r.left()) != 10 || w.Status() != (LifecycleStatus{Passed: now, Expired: 4, Aborted: 6}) {
		t.Errorf("%d are gone; status %+v", len(before)-len(r.left()), w.Status())
	}
}

// Each case applies one rule to ten objects at noon. Object n has n bytes, and is n days and one hour old.
func TestWhatLifecycleRulesChoose(t *testing.T) {
	noon := time.Date(2026, 5, 6, 12, 0, 0, 0, time.UTC)
	for _, tc := range []struct {
		rule LifecycleRule
		left string
	}{
		{LifecycleRule{ID: "nothing"}, "0123456789"},
		{LifecycleRule{Off: true, ExpireDays: 1}, "0123456789"},
		{LifecycleRule{ExpireDays: 7}, "0123456"},
		{LifecycleRule{ExpireDays: 7, Midnights: true}, "01234567"},
		{LifecycleRule{ExpireDays: 1, Larger: 3, Smaller: 6}, "01236789"},
		{LifecycleRule{ExpireFrom: noon}, ""},
		{LifecycleRule{ExpireFrom: noon.Add(1)}, "0123456789"},
		{LifecycleRule{MoveDays: 1, MoveTo: "ELSEWHERE"}, "0123456789"},
	} {
		r := &lifecycleRegistry{documents: map[string][]byte{"bucket": []byte("rule")}}
		for n := range 10 {
			r.objects = append(r.objects, metadata.Object{Bucket: "bucket", Key: fmt.Sprint(n), Size: int64(n), Modified: noon.Add(-time.Duration(n)*day - time.Hour)})
		}
		r.uploads = append(r.uploads, metadata.Upload{UploadRef: metadata.UploadRef{Bucket: "bucket", Key: "open"}})
		w := &Lifecycle{Registry: r, Settings: rulebook{"rule": {tc.rule}}, Leads: func() bool { return true }, Agree: agreed(noon), Now: time.Now, Logger: slog.New(slog.DiscardHandler)}
		if err := w.Pass(t.Context()); err != nil {
			t.Fatal(err)
		}
		left := strings.NewReplacer("bucket/", "", " ", "").Replace(strings.Join(r.left(), ""))
		if left != tc.left+"openupload" {
			t.Errorf("%+v leaves %s", tc.rule, left)
		}
	}
}

// Uploads older than MaxAge are aborted, whether or not their bucket has lifecycle rules.
func TestOldUploadsAreAborted(t *testing.T) {
	now := time.Unix(1700000000, 0)
	r := &lifecycleRegistry{}
	for _, bucket := range []string{"free", "ruled"} {
		for n, days := range []int{91, 89, 90, 400, 0} {
			ref := metadata.UploadRef{Bucket: bucket, Key: fmt.Sprint(n), ID: layout.NewUploadID()}
			r.uploads = append(r.uploads, metadata.Upload{UploadRef: ref, Created: now.Add(-time.Duration(days) * day)})
		}
	}
	w := &Lifecycle{Registry: r, Leads: func() bool { return true }, Agree: agreed(now), Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler), MaxAge: 90 * day}
	if err := w.Pass(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got, want := r.left(), []string{"free/1 upload", "free/4 upload", "ruled/1 upload", "ruled/4 upload"}; !slices.Equal(got, want) {
		t.Errorf("left %v, want %v", got, want)
	}
}

func TestLifecycleStatus(t *testing.T) {
	now := time.Unix(1700000000, 0)
	rules := rulebook{"rule": {{Given: now.Add(-48 * time.Hour), ExpireDays: 3}}}
	r := &lifecycleRegistry{documents: map[string][]byte{"first": []byte("rule"), "second": []byte("rule")}, broken: "first"}
	r.objects = []metadata.Object{{Bucket: "second", Key: "old", Modified: now.Add(-9 * day)}}
	w := &Lifecycle{Registry: r, Settings: rules, Leads: func() bool { return true }, Agree: agreed(now), Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler)}
	if got := w.Status(); got != (LifecycleStatus{}) {
		t.Errorf("before any pass: %+v", got)
	}
	var seen []LifecycleStatus
	r.listed = func(string) { seen = append(seen, w.Status()) }
	if err := w.Pass(t.Context()); !errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("pass = %v", err)
	}
	if want := []LifecycleStatus{{Began: now, Bucket: "first"}, {Began: now, Bucket: "second", Failed: 1}}; !slices.Equal(seen, want) {
		t.Errorf("on the way: %+v, want %+v", seen, want)
	}
	if got, want := w.Status(), (LifecycleStatus{Failed: 1, Expired: 1}); got != want {
		t.Errorf("after a pass that left one out: %+v, want %+v", got, want)
	}
	r.broken = ""
	if err := w.Pass(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got, want := w.Status(), (LifecycleStatus{Passed: now, Expired: 1}); got != want {
		t.Errorf("after a whole pass: %+v, want %+v", got, want)
	}
}

// Knows leaves the cluster version below 7, where objects are expired one at a time.
func (*lifecycleRegistry) Knows(metadata.Version) bool { return false }

func (*lifecycleRegistry) IdleHiddenUploads(context.Context, time.Time) ([]metadata.UploadRef, error) {
	return nil, nil
}
