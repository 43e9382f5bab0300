package metadatatest_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

func TestLargeRulesWaitForClusterVersion12(t *testing.T) {
	for v, want := range map[metadata.Version]error{metadata.Version11: metadata.ErrNotYet, metadata.Known: nil} {
		ctx, r := t.Context(), metadatatest.New(t, v)
		must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "b"}))
		subscribe := func(size int) error {
			rules := bytes.Repeat([]byte{metadata.SubscriptionForm}, size)
			return r.Subscribe(ctx, "b", metadata.ConsumerReplication, rules, []metadata.Subscription{{Target: "site", Rules: rules}})
		}
		must(t, subscribe(metadata.MaxSettingSize))
		for _, size := range []int{metadata.MaxSettingSize + 1, metadata.MaxRulesSize} {
			if err := subscribe(size); !errors.Is(err, want) {
				t.Errorf("version %d, %d bytes: %v, want %v", v, size, err, want)
			}
		}
		if err := subscribe(metadata.MaxRulesSize + 1); !errors.Is(err, metadata.ErrInvalid) {
			t.Errorf("version %d, too many bytes: %v", v, err)
		}
	}
}

func TestOnlyADeleteThatChangesNothingSkipsItsCommit(t *testing.T) {
	ctx, r := t.Context(), metadatatest.New(t, metadata.Known)
	for _, b := range []metadata.Bucket{{Name: "plain"}, {Name: "versioned", Versioning: metadata.VersioningEnabled}, {Name: "full"}} {
		must(t, r.CreateBucket(ctx, b))
	}
	must(t, r.Subscribe(ctx, "full", metadata.ConsumerNotification, []byte{metadata.SubscriptionForm}, []metadata.Subscription{{Target: "t"}}))
	must(t, r.SetFeedFull(ctx, "full", true))
	_, err := r.PutObject(ctx, metadata.PutObject{Bucket: "plain", Key: "there", ID: layout.NewUploadID(), Part: newCoordinator(t, r)(0)})
	must(t, err)
	for _, c := range []struct {
		bucket, key string
		commits     int
		want        error
	}{
		{"plain", "missing", 0, nil},
		{"plain", "there", 1, nil},
		{"plain", "there", 0, nil},
		{"versioned", "missing", 1, nil},
		{"full", "missing", 1, metadata.ErrFeedFull},
		{"absent", "missing", 1, metadata.ErrBucketNotFound},
	} {
		counts := map[bool]int{}
		r.SetHook(func(write bool) error { counts[write]++; return nil })
		if err := r.DeleteObject(ctx, c.bucket, c.key); !errors.Is(err, c.want) || counts[true] != c.commits {
			t.Errorf("%+v: %d commits, %v", c, counts[true], err)
		}
	}
	failOperations(r, nil, metadata.ErrUnavailable)
	if err := r.DeleteObject(ctx, "plain", "missing"); !errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("a node that cannot know answered with %v", err)
	}
}

func TestRequestsDoNotHoldLargeLifecycleRules(t *testing.T) {
	ctx, r := t.Context(), metadatatest.New(t, metadata.Known)
	must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "b"}))
	for _, size := range []int{0, 100, 16 << 10, 16<<10 + 1, metadata.MaxRulesSize, 0} {
		document := bytes.Repeat([]byte{metadata.LaterForm}, size)
		must(t, r.ChangeSetting(ctx, "b", metadata.SettingLifecycle, document))
		b, err := r.BucketPermissions(ctx, "b")
		must(t, err)
		if len(b.Lifecycle) > 16<<10 || !b.HasLifecycle(document) || b.HasLifecycle(append(document, 0)) || b.HasLifecycle(nil) != (size == 0) {
			t.Errorf("with %d bytes of rules, a request holds %d, or mistakes them for others", size, len(b.Lifecycle))
		}
	}
}
