package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// This file implements the read path. It looks up an object's part records, and opens byte ranges of single parts.
// rangereader.go streams the data. In identifiers, "sealed" means encrypted.

// Read looks up an object and opens it for reading. For a client's request, pass the Judge that authorized it in
// t.Judge: the lookup then runs those permission checks that depend on the object. No data is read until
// Reader.Range is called, and neither is a long list of parts.
//
// The data is not freed early before ctx ends or the first range is closed, whichever comes first.
func (s *Service) Read(ctx context.Context, t Target) (*Reader, error) {
	var list metadata.PartList
	info, claim, err := s.claimVersion(ctx, t, func() (o metadata.Object, err error) {
		o, list, err = s.cfg.Registry.VersionPartList(ctx, t.Bucket, t.Key, t.VersionID)
		return o, err
	})
	if err != nil {
		return nil, err
	}
	o, err := s.openList(info, list, info.Parts)
	if err != nil {
		claim.Release()
		return nil, err
	}
	o.keepClaim(ctx, claim)
	return o, nil
}

// ReadPart is like Read, but also finds the nth part for Reader.Part, unless n is 0.
func (s *Service) ReadPart(ctx context.Context, t Target, n int) (*Reader, error) {
	o, err := s.Read(ctx, t)
	switch {
	case err != nil || n <= 0:
	case o.info.Stub != metadata.NoStub:
		return s.openStub(ctx, t, o.info, n)
	default:
		o.selected, err = o.list.Run(metadata.PartSelection{Nth: n})
	}
	return o, err
}

// OpenParts opens an object that consists of the given parts. The parts may belong to an upload that is not
// complete yet. If the object is a stub, whose data is still at the source of a migration, parts is ignored.
func (s *Service) OpenParts(info metadata.Object, parts []metadata.Part) (*Reader, error) {
	var size int64
	for i := range parts {
		size += parts[i].Size
	}
	if size != info.Size && info.Stub == metadata.NoStub {
		return nil, fmt.Errorf("object of %d bytes has parts of %d bytes", info.Size, size)
	}
	return s.openList(info, metadata.PartListOf(parts), len(parts))
}

func (s *Service) openList(info metadata.Object, list metadata.PartList, count int) (*Reader, error) {
	if info.Stub != metadata.NoStub {
		return &Reader{service: s, info: info}, nil
	}
	o := &Reader{service: s, info: info, list: list, count: count}
	if !sse.Of(info.DataKey).IsKMS() { // see withKMSKey
		var err error
		if o.key, err = s.openS3DataKey(info.ID, info.DataKey); err != nil {
			return nil, err
		}
	}
	return o, nil
}

// Reader reads an object as it was when it was opened.
type Reader struct {
	service   *Service
	info      metadata.Object
	list      metadata.PartList
	count     int              // total number of parts in the object
	selected  metadata.PartRun // the part that ReadPart has found
	key       *CustomerKey     // the data key, or the SSE-C key from Unlock; nil if there is neither
	endLookup func()           // see keepClaim; may be nil
}

// Info returns the object's metadata.
func (o *Reader) Info() metadata.Object { return o.info }

// Part returns the byte range of the nth part. Parts are counted by position, from 1, regardless of the numbers
// that they were uploaded with. An object without parts is treated as having one empty part. ok is false if the
// part does not exist. It is also false if its record cannot be read, which ReadPart reports as an error.
func (o *Reader) Part(n int) (s Span, ok bool) {
	if run := o.nth(n); len(run.Parts) > 0 {
		return Span{run.Offset, run.Parts[0].Size}, true
	}
	return s, n == 1 && o.count == 0
}

// nth returns a run of only the nth part, or an empty one.
func (o *Reader) nth(n int) metadata.PartRun {
	if len(o.selected.Parts) > 0 && o.selected.Before == n-1 {
		return o.selected
	}
	if run, err := o.list.Run(metadata.PartSelection{Nth: n}); err == nil {
		return run
	}
	return metadata.PartRun{}
}

// PartChecksum returns the stored checksum of the nth part. Part(n) must have returned true. The result is the
// zero value if the object has no checksum, or if the part's checksum uses a different algorithm than the
// object's.
//
// The result's Composite flag describes the object, not the part. It is set if the object's checksum was computed
// from the checksums of its parts.
func (o *Reader) PartChecksum(n int) metadata.Checksum {
	whole := o.info.Checksum
	if o.count <= 1 && !whole.Composite {
		return whole
	}
	run := o.nth(n)
	if len(run.Parts) == 0 || run.Parts[0].Checksum.Algorithm != whole.Algorithm {
		return metadata.Checksum{}
	}
	sum := run.Parts[0].Checksum
	sum.Composite = whole.Composite
	return sum
}

// Unlock gives the Reader the client's SSE-C key. key is nil if the client sent none. Unlock returns an error if
// the key does not match the object. Call it before Range.
func (o *Reader) Unlock(key *CustomerKey) error {
	if key != nil {
		o.key = key
	}
	return Attributes(o.info.Headers).Admits(key)
}

// piece is a byte range within one part. A read of an object is split into one piece for each part that it
// touches.
type piece struct {
	upload         layout.UploadID
	part           metadata.Part
	offset, length int64 // in plaintext bytes, from the start of the part
	key            *CustomerKey
	run            int // how many blocks to read from a chunk at a time; 0 for the default
}

// runAt returns the first of the parts of a byte range, which must not be empty.
func (o *Reader) runAt(s metadata.PartSelection) (metadata.PartRun, error) {
	run, err := o.list.Run(s)
	if err == nil && len(run.Parts) == 0 {
		err = fmt.Errorf("no part has the byte at offset %d", s.Offset)
	}
	return run, err
}

// endOf returns the offset of the byte that follows a run.
func endOf(run metadata.PartRun) int64 {
	end := run.Offset
	for i := range run.Parts {
		end += run.Parts[i].Size
	}
	return end
}

// pieces returns the pieces of a byte range that starts within a run, up to the end of that run.
func (o *Reader) pieces(run metadata.PartRun, offset, length int64) []piece {
	ps := make([]piece, 0, min(int64(len(run.Parts)), length))
	start := run.Offset
	for i := 0; i < len(run.Parts) && length > 0; i++ {
		from := offset - start
		if n := min(length, run.Parts[i].Size-from); n > 0 {
			ps = append(ps, piece{upload: o.info.ID, part: run.Parts[i], offset: from, length: n, key: o.key})
			offset, length = offset+n, length-n
		}
		start += run.Parts[i].Size
	}
	return ps
}

// openPiece opens a piece for reading, and decrypts it if necessary. It returns once the first stripe has been
// read.
func (s *Service) openPiece(ctx context.Context, p piece) (payload, error) {
	if p.part.Sealed() {
		return openSealed(p, func(stored piece) (io.ReadCloser, error) { return s.openPlain(ctx, stored) })
	}
	return s.openPlain(ctx, p)
}

// openPlain reads the stored bytes of a piece without decrypting them. Drives that appear to be down are tried
// last. They are not skipped, because they may be up again.
func (s *Service) openPlain(ctx context.Context, p piece) (*erasure.Reader, error) {
	if layout.AwaitsData(s.cfg.Holders.View().Groups, p.part.Layout) {
		return nil, ErrAwaitsData
	}
	src := s.rankChunks(p.part.Layout)
	src.Run = p.run
	src.Open = func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
		return holders.Open(ctx, s.cfg.Holders, p.part.Layout, i, first, count)
	}
	src.Report = func(i int, err error) {
		s.logUnreadable(ctx, p.part.Layout.Chunk(i), err)
		id, known := s.cfg.Holders.ID(p.part.Layout, i)
		if known && (errors.Is(err, erasure.ErrSlow) || errors.Is(err, chunkstore.ErrUnavailable)) {
			s.cfg.AvoidReads.Add(id, err)
		}
		s.cfg.Suspect(p.upload, p.part, i, err)
	}
	return s.cfg.Engine.Open(ctx, src, p.offset, p.length)
}

// rankChunks returns a Source that says which chunks of a part to read, but not how.
func (s *Service) rankChunks(l layout.Layout) erasure.Source {
	return erasure.Source{Scheme: l.Scheme, Size: l.Size, Last: s.unlikelyChunks(l), Prefer: s.cfg.Holders.Prefer(l)}
}

// unlikelyChunks returns a bit mask of the chunks that probably cannot be read. A chunk is included if it was
// never recorded as durable, or if neither the current holder nor a former holder of its slot appears to be
// available. All chunks are included if this node does not know the part's group.
func (s *Service) unlikelyChunks(l layout.Layout) (mask uint32) {
	view := s.cfg.Holders.View()
	group, known := view.GroupOf(l)
	for i, slot := range l.Slots {
		if !known || !l.IsDurable(i) || !s.likelyAvailable(view, group.Slots[slot]) && !slices.ContainsFunc(group.Formers(slot), func(id layout.DriveID) bool { return s.likelyAvailable(view, id) }) {
			mask |= 1 << i
		}
	}
	return mask
}

func (s *Service) likelyAvailable(view *layout.View, id layout.DriveID) bool {
	return view.Drives[id].Alive && view.Drives[id].Pace == layout.PaceNormal && !s.cfg.AvoidReads.has(id)
}

// logUnreadable logs a chunk that could not be read. Only a corrupt chunk gets a warning. Other causes, such as an
// offline node, are reported where they are detected.
func (s *Service) logUnreadable(ctx context.Context, id layout.ChunkID, err error) {
	if errors.Is(err, chunkstore.ErrCorrupt) {
		s.cfg.Logger.WarnContext(ctx, "a read found a damaged chunk", "chunk", id, "err", err)
		return
	}
	s.cfg.Logger.InfoContext(ctx, "cannot read a chunk", "chunk", id, "err", err)
}
