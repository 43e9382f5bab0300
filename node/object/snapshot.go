package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/partstore/partstore/metadata"
)

// ErrReplaced means that a version was deleted or replaced, and that its data can no longer be read.
var ErrReplaced = errors.New("the object was replaced while it was being copied")

// A Snapshot is a version as it was at one instant, for a transfer that may take hours. Appends do not
// change it. After an overwrite or a delete, it stays readable until garbage collection frees its chunks.
type Snapshot struct {
	Object metadata.Object
	Parts  []metadata.Part

	service *Service
	target  Target
}

// Snapshot looks up a version. It returns ErrReplaced if there is none, or if it is a delete marker.
func (s *Service) Snapshot(ctx context.Context, t Target) (*Snapshot, error) {
	o, parts, err := s.StatParts(ctx, t)
	if isGone(err) {
		err = ErrReplaced
	}
	if err != nil {
		return nil, err
	}
	return &Snapshot{Object: o, Parts: parts, service: s, target: t}, nil
}

func isGone(err error) bool {
	return IsAbsent(err) || errors.Is(err, ErrDeleteMarker) || errors.Is(err, metadata.ErrBucketNotFound)
}

// Open returns a range of the snapshot. It uses the present part records while the version has the same
// data, because old records may name chunks that have been re-encoded and deleted since.
func (v *Snapshot) Open(ctx context.Context, offset, size int64) (io.ReadCloser, error) {
	if size == 0 {
		return http.NoBody, nil
	}
	t := v.target
	t.Judge = v.service.NewJudge(ctx)
	r, err := v.service.ReadSelected(ctx, t, Selection{Range: fmt.Sprintf("bytes=%d-%d", offset, offset+size-1)})
	switch {
	case err == nil && r.info.ID == v.Object.ID && r.info.Size >= v.Object.Size:
		return r.Range(ctx, offset, size)
	case err != nil && !isGone(err):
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
