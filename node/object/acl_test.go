package object_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// aclBench is a test fixture: a Service on the real registry state machine, with a bucket that holds the empty
// object "key".
type aclBench struct {
	*testing.T
	registry *metadatatest.Registry
	service  *object.Service
	part     metadata.Part
}

func newACLBench(t *testing.T, v metadata.Version) aclBench {
	r := metadatatest.New(t, v)
	b := aclBench{T: t, registry: r, service: object.New(object.Config{Registry: r, Now: time.Now})}
	incarnation, err := r.StartNode(t.Context(), metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}})
	b.must(err)
	b.part.Layout.Attempt = layout.NewAttemptID(incarnation, 0, 1)
	b.must(r.CreateBucket(t.Context(), metadata.Bucket{Name: "bucket", Owner: "usr-root"}))
	b.must(b.put(false))
	return b
}

func (b aclBench) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b aclBench) put(public bool) error {
	_, err := b.registry.PutObject(b.Context(), metadata.PutObject{
		Bucket: "bucket", Key: "key", ID: layout.NewUploadID(), Part: b.part, Optional: metadata.Optional{PublicRead: public},
	})
	return err
}

func (b aclBench) enable() error {
	return b.service.PutSetting(b.Context(), object.Setting{Bucket: "bucket", Name: metadata.SettingOwnership, Document: metadata.ObjectWriter.Document()})
}

func (b aclBench) permissions() metadata.BucketPermissions {
	permissions, err := b.service.BucketPermissions(b.Context(), "bucket")
	b.must(err)
	return permissions
}

func TestLookupRepeatsTheACLCheck(t *testing.T) {
	b := newACLBench(t, metadata.Known)
	b.must(b.enable())
	for name, change := range map[string]func() error{
		"overwritten": func() error { return b.put(false) },
		"deleted":     func() error { return b.registry.DeleteObject(t.Context(), "bucket", "key") },
	} {
		b.must(b.put(true))
		target := object.Target{Bucket: "bucket", Key: "key", Judge: b.service.NewJudge(t.Context())}
		b.must(target.Judge.May(policy.Subject{}, policy.GetObject, b.permissions(), "key"))
		if layer := target.Judge.DecidedBy(false); layer != object.LayerObjectACL {
			t.Errorf("allowed by %q", layer)
		}
		b.must(change())
		_, stat := b.service.Stat(t.Context(), target)
		_, _, parts := b.service.StatParts(t.Context(), target)
		if !errors.Is(stat, object.ErrDenied) || !errors.Is(parts, object.ErrDenied) {
			t.Errorf("%s after the check: Stat = %v, StatParts = %v", name, stat, parts)
		}
	}
}

// countedLookups is a registry that counts its object lookups.
type countedLookups struct {
	*metadatatest.Registry
	n *int
}

func (r countedLookups) ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error) {
	*r.n++
	return r.Registry.ObjectVersion(ctx, bucket, key, id)
}

func TestOnlyACLsCostALookup(t *testing.T) {
	b := newACLBench(t, metadata.Known)
	lookups := func(user string) (n int) {
		counting := object.New(object.Config{Registry: countedLookups{b.registry, &n}})
		_ = counting.NewJudge(t.Context()).May(policy.Subject{User: user}, policy.GetObject, b.permissions(), "key")
		return n
	}
	if n := lookups(""); n != 0 {
		t.Errorf("%d lookups in a bucket without ACLs", n)
	}
	b.must(b.enable())
	if owner, anonymous := lookups("usr-root"), lookups(""); owner != 0 || anonymous != 1 {
		t.Errorf("%d lookups for the owner and %d for an anonymous read, want 0 and 1", owner, anonymous)
	}
}

func TestExplainObjectACL(t *testing.T) {
	b := newACLBench(t, metadata.Known)
	b.must(b.enable())
	b.must(b.put(true))
	parse := func(effect, key string) policy.Policy {
		p, err := policy.ParseIdentity([]byte(`{"Statement":[{"Effect":"` + effect + `","Action":"s3:GetObject","Resource":"arn:aws:s3:::bucket/` + key + `"}]}`))
		b.must(err)
		return p
	}
	for _, tc := range []struct {
		q       object.Question
		allowed bool
		layer   object.Layer
	}{
		{object.Question{}, true, object.LayerObjectACL},
		{object.Question{Context: map[string]string{"s3:ExistingObjectTag/a": "b"}}, true, object.LayerObjectACL},
		{object.Question{User: "usr-a", Identity: &policy.Identity{Scope: parse("Allow", "key")}}, true, object.LayerObjectACL},
		{object.Question{User: "usr-a", Identity: &policy.Identity{Scope: parse("Allow", "other")}}, false, object.LayerScope},
		{object.Question{User: "usr-a", Identity: &policy.Identity{Policies: []policy.NamedPolicy{{Name: "p", Policy: parse("Deny", "key")}}}}, false, object.LayerIdentity},
	} {
		tc.q.Action, tc.q.Bucket, tc.q.Key = "s3:GetObject", "bucket", "key"
		if x, err := b.service.Explain(t.Context(), tc.q); err != nil || x.Allowed != tc.allowed || x.Decided.Layer != tc.layer {
			t.Errorf("%+v: %+v, %v", tc.q, x, err)
		}
	}
}

func TestACLsNeedVersion7(t *testing.T) {
	b := newACLBench(t, metadata.Version6)
	if enable, put := b.enable(), b.put(true); !errors.Is(enable, metadata.ErrNotYet) || !errors.Is(put, metadata.ErrNotYet) {
		t.Errorf("enabling ACLs = %v, storing one = %v", enable, put)
	}
	upload := metadata.Upload{UploadRef: metadata.UploadRef{Bucket: "bucket", Key: "key", ID: layout.NewUploadID()}, Optional: metadata.Optional{UploadACL: "private"}}
	b.must(b.registry.CreateUpload(t.Context(), upload))
}
