package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// Selection is what a request wants of an object. The zero value selects everything, and so does
// a range that is invalid or that IfRange rules out.
type Selection struct {
	Range, IfRange string // the HTTP headers
	Part           int    // counted from 1; if set, Range is ignored
}

func (w Selection) parts(o *metadata.Object) metadata.PartSelection {
	if w.Part > 0 {
		return metadata.PartSelection{Nth: w.Part}
	}
	if span, ok := ParseRange(w.Range, o.Size); ok && RangeHolds(w.IfRange, *o) {
		return metadata.PartSelection{Offset: span.Offset, Length: span.Length}
	}
	return metadata.PartSelection{Length: o.Size}
}

// ReadSelected is Read for a request that may want only some bytes. Its cost does not depend on
// how many other parts the object has. The Reader may be unable to return other bytes or parts.
func (s *Service) ReadSelected(ctx context.Context, t Target, w Selection) (*Reader, error) {
	if w.Range == "" && w.Part <= 0 {
		return s.Read(ctx, t)
	}
	var run metadata.PartRun
	info, err := s.described(ctx, func() (o metadata.Object, err error) {
		o, run, err = s.versions().VersionRun(ctx, t.Bucket, t.Key, t.VersionID, w.parts)
		return o, err
	})
	if err := t.authorize(info, err); err != nil {
		return nil, err
	}
	if info.Stub != metadata.NoStub {
		return s.openStub(ctx, t, info, w.Part)
	}
	if len(run.Parts) == info.Parts {
		return s.OpenParts(info, run.Parts)
	}
	return s.openRun(info, run, info.Parts)
}
