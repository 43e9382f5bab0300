package object

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// contested is a registry in which others are quicker.
type contested struct {
	Registry // nil; everything else
	there    *metadata.Object
	version  error // of the cluster, too low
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

func (contested) PutObject(context.Context, metadata.PutObject) (metadata.Object, error) {
	return metadata.Object{}, metadata.ErrPrecondition
}

// A payload is only asked for if its object may come to be, and nothing of it stays if
// somebody else was quicker.
func TestConditionalPutLeavesNothing(t *testing.T) {
	for _, tc := range []struct {
		name     string
		registry contested
		want     error
		read     bool
	}{
		{"something is there", contested{there: &metadata.Object{}}, ErrPrecondition, false},
		{"an old cluster", contested{version: metadata.ErrNotYet}, metadata.ErrNotYet, false},
		{"somebody is quicker", contested{}, ErrPrecondition, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newDriveBench(t)
			b.cfg.Registry = tc.registry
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
