package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// Selection says which bytes of an object a request wants. The zero value selects the whole object. The whole
// object is also selected if Range is invalid or the IfRange condition does not hold.
type Selection struct {
	Range, IfRange string // values of the HTTP headers Range and If-Range
	Part           int    // position of a part, from 1; if set, Range is ignored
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

// ReadSelected looks up an object and opens it for reading, like Service.Read, but loads only the records of the
// parts that w selects. Its cost therefore does not depend on how many other parts the object has. The Reader may
// be unable to return bytes or parts outside the selection.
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
