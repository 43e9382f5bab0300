package object

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// contested is a registry whose PutObject always fails its condition, as if another client had written the key
// first.
type contested struct {
	Registry // nil; the other methods are not called
	there    *metadata.Object
	version  error // returned by Require, to simulate an old cluster version
}

func (contested) Bucket(context.Context, string) (metadata.Bucket, error) {
	return metadata.Bucket{}, nil
}

func (r contested) Require(metadata.Version) error { return r.version }

func (contested) Encrypts(context.Context, string) (bool, error) { return false, nil }

func (r contested) Object(context.Context, string, string) (metadata.Object, error) {
	if r.there == nil {
		return metadata.Object{}, metadata.ErrObjectNotFound
	}
	return *r.there, nil
}

func (contested) PutObject(_ context.Context, x metadata.PutObject) (metadata.Object, error) {
	return metadata.Object{}, refused(x.Part, metadata.ErrPrecondition)
}

// The body of a conditional PUT is read only if the condition holds at the start. If the condition then fails at
// commit, no chunks are left on the drives.
func TestConditionalPutLeavesNothing(t *testing.T) {
	for _, tc := range []struct {
		name     string
		registry contested
		want     error
		read     bool
	}{
		{"something is there", contested{there: &metadata.Object{}}, ErrPrecondition, false},
		{"an old cluster", contested{version: metadata.ErrNotYet}, metadata.ErrNotYet, false},
		{"another client writes first", contested{}, ErrPrecondition, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newDriveBench(t)
			b.useRegistry(tc.registry)
			body := strings.NewReader("payload")
			draft := Draft{Bucket: "b", Key: "k", Attributes: Attributes{}, If: metadata.Condition{Kind: metadata.IfAbsent}}
			_, err := b.Put(t.Context(), draft, Payload{Body: body, Size: body.Size()})
			if !errors.Is(err, tc.want) || (body.Len() == 0) != tc.read {
				t.Errorf("%v, want %v; %d bytes were not read", err, tc.want, body.Len())
			}
			for i, d := range b.drives {
				if chunks, err := d.List(t.Context(), layout.ChunkID{}, 1); err != nil || len(chunks) > 0 {
					t.Errorf("drive %d has %v, %v", i, chunks, err)
				}
			}
		})
	}
}

func (contested) BucketPermissions(context.Context, string) (metadata.BucketPermissions, error) {
	return metadata.BucketPermissions{}, nil
}

func (contested) CheckQuota(context.Context, metadata.PlannedWrite) error { return nil }

func (contested) DefaultEncryption(context.Context, string) (sse.Mode, error) { return sse.Mode{}, nil }
