package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/clock"
	"github.com/partstore/partstore/node/object"
)

const day = 24 * time.Hour

// agedRegistry is a fake registry with one bucket, whose lifecycle rule expires objects after 30 days. Its maps
// hold the creation time of each object and each multipart upload, by key.
type agedRegistry struct {
	object.LifecycleRegistry
	objects, uploads map[string]time.Time
	listed           func()
}

func (r *agedRegistry) BucketNamesWith(context.Context, metadata.Setting) ([]string, error) {
	return []string{"b"}, nil
}

func (r *agedRegistry) Setting(context.Context, string, metadata.Setting) ([]byte, error) {
	return []byte(`{"rule":[{"status":"enabled","expiration":{"days":30}}]}`), nil
}

func (r *agedRegistry) Objects(context.Context, string, metadata.ListQuery) (page metadata.ObjectPage, err error) {
	r.listed()
	for key, at := range r.objects {
		page.Objects = append(page.Objects, metadata.Object{Key: key, Modified: at})
	}
	return page, nil
}

func (r *agedRegistry) ExpireObject(_ context.Context, o metadata.Object) error {
	delete(r.objects, o.Key)
	return nil
}

func (r *agedRegistry) Buckets(context.Context, metadata.BucketQuery) ([]metadata.Bucket, int, error) {
	return []metadata.Bucket{{Name: "b"}}, 1, nil
}

func (r *agedRegistry) Uploads(context.Context, string, metadata.ListQuery, string) (page metadata.UploadPage, err error) {
	for key, at := range r.uploads {
		page.Uploads = append(page.Uploads, metadata.Upload{UploadRef: metadata.UploadRef{Key: key}, Created: at})
	}
	return page, nil
}

func (r *agedRegistry) AbortUpload(_ context.Context, ref metadata.UploadRef) error {
	delete(r.uploads, ref.Key)
	return nil
}

func (r *agedRegistry) left() []string {
	return slices.Concat(slices.Sorted(maps.Keys(r.objects)), slices.Sorted(maps.Keys(r.uploads)))
}

// This tests safety rule 8: wall clocks never affect safety. If any one clock is wrong, even the leader's,
// lifecycle rules delete nothing early. They still delete what has expired, as long as a majority of the clocks
// agree.
func TestNoSingleClockDeletesAnything(t *testing.T) {
	const offline = 1 << 20
	now := time.Unix(1700000000, 0)
	for name, tc := range map[string]struct {
		ahead []int // how many days each node's clock is ahead; the leader is first
		jumps int   // how many days all clocks jump ahead after the pass has begun
		stay  bool  // the pass must fail and delete nothing, not even what has expired
	}{
		"all are right":                             {ahead: []int{0, 0, 0}},
		"the leader's is ahead":                     {ahead: []int{60, 0, 0}},
		"the leader's is behind":                    {ahead: []int{-60, 0, 0}},
		"another's is ahead":                        {ahead: []int{0, 60, 0}},
		"one is offline":                            {ahead: []int{0, offline, 0}},
		"they jump during the pass":                 {ahead: []int{0, 0, 0}, jumps: 60},
		"the leader's is ahead, and one is offline": {ahead: []int{60, 0, offline}, stay: true},
		"the leader's is ahead of one other":        {ahead: []int{60, 0}, stay: true},
		"only the leader's is known":                {ahead: []int{60, offline, offline}, stay: true},
		"half agree":                                {ahead: []int{0, 60, 0, offline}, stay: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := &agedRegistry{objects: map[string]time.Time{}, uploads: map[string]time.Time{}}
			for _, days := range []int{10, 40} {
				key, at := fmt.Sprintf("%d days", days), now.Add(-time.Duration(days)*day)
				r.objects[key], r.uploads[key] = at, at
			}
			want := []string{"10 days", "10 days"}
			if tc.stay {
				want = r.left()
			}
			jumped := 0
			r.listed = func() { jumped = tc.jumps }
			read := func(node int) time.Time { return now.Add(time.Duration(tc.ahead[node]+jumped) * day) }
			c := clock.Peers{
				Nodes: func() (nodes []layout.NodeID) {
					for i := range tc.ahead {
						nodes = append(nodes, layout.NodeID{byte(i)})
					}
					return nodes
				},
				Ask: func(_ context.Context, node layout.NodeID) (time.Time, error) {
					if tc.ahead[node[0]] == offline {
						return time.Time{}, errors.New("no response")
					}
					return read(int(node[0])), nil
				},
			}
			w := &object.Lifecycle{
				Registry: r, Settings: settingsParser{}, Leads: func() bool { return true }, Agree: c.Agree, Now: func() time.Time { return read(0) },
				MaxAge: 30 * day, Logger: slog.New(slog.DiscardHandler),
			}
			if err := w.Pass(t.Context()); err != nil != tc.stay {
				t.Errorf("pass = %v", err)
			}
			if got := r.left(); !slices.Equal(got, want) {
				t.Errorf("left %v, want %v", got, want)
			}
		})
	}
}

// Knows leaves the cluster version below 7, where objects are expired one at a time.
func (*agedRegistry) Knows(metadata.Version) bool { return false }

func (*agedRegistry) IdleHiddenUploads(context.Context, time.Time) ([]metadata.UploadRef, error) {
	return nil, nil
}
