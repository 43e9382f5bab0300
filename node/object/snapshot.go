package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/partstore/partstore/internal/inuse"
	"github.com/partstore/partstore/metadata"
)

// ErrReplaced means that a version was deleted or replaced, and that its data can no longer be read.
var ErrReplaced = errors.New("the object was replaced while it was being copied")

// A Snapshot is an object version as it was at one instant, for a transfer that may take hours. Later appends to
// the object do not affect it. After the object is overwritten or deleted, the snapshot stays readable as a running
// download does. It must be closed.
type Snapshot struct {
	Object metadata.Object
	Parts  []metadata.Part

	service *Service
	target  Target
	claim   *inuse.Claim
}

// Snapshot looks up a version. It returns ErrReplaced if the version does not exist or is a delete marker.
func (s *Service) Snapshot(ctx context.Context, t Target) (*Snapshot, error) {
	var parts []metadata.Part
	o, claim, err := s.claimVersion(ctx, t, func() (o metadata.Object, err error) {
		o, parts, err = s.cfg.Registry.VersionParts(ctx, t.Bucket, t.Key, t.VersionID)
		return o, err
	})
	if isGone(err) {
		err = ErrReplaced
	}
	if err != nil {
		return nil, err
	}
	return &Snapshot{Object: o, Parts: parts, service: s, target: t, claim: claim}, nil
}

// Close lets garbage collection free the data of the snapshot. v may be nil.
func (v *Snapshot) Close() {
	if v != nil {
		v.claim.Release()
	}
}

func isGone(err error) bool {
	return IsAbsent(err) || errors.Is(err, ErrDeleteMarker) || errors.Is(err, metadata.ErrBucketNotFound)
}

// Open returns a reader for a range of the snapshot. It first looks the version up again. If the version still has
// the snapshot's data, Open uses the current part records, because the parts may have been re-encoded and the
// chunks that v.Parts references may have been deleted. If the version has been replaced or deleted, Open uses
// v.Parts, and returns ErrReplaced if their chunks cannot be read.
func (v *Snapshot) Open(ctx context.Context, offset, size int64) (io.ReadCloser, error) {
	if size == 0 {
		return http.NoBody, nil
	}
	t := v.target
	t.Judge = v.service.NewJudge(ctx)
	r, err := v.service.Read(ctx, t)
	switch {
	case err == nil && r.info.ID == v.Object.ID && r.info.Size >= v.Object.Size:
		return r.Range(ctx, offset, size)
	case err == nil:
		r.endLookup()
	case !isGone(err):
		return nil, err
	}
	if r, err = v.service.OpenParts(v.Object, v.Parts); err != nil {
		return nil, err
	}
	body, err := r.Range(ctx, offset, size)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrReplaced, err)
	}
	return body, nil
}
