package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/holders"
)

// This file implements the read path. It looks up an object's part records, and opens byte ranges of single parts.
// rangereader.go streams the data. In identifiers, "sealed" means encrypted.

// Open opens the current version of an object for reading. It checks no permissions.
func (s *Service) Open(ctx context.Context, bucket, key string) (*Reader, error) {
	return s.Read(ctx, Target{Bucket: bucket, Key: key, Judge: s.NewJudge(ctx)})
}

// Read looks up an object and opens it for reading. For a client's request, pass the Judge that authorized it in
// t.Judge: the lookup then runs those permission checks that depend on the object. No data is read until
// Reader.Range is called.
func (s *Service) Read(ctx context.Context, t Target) (*Reader, error) {
	info, parts, err := s.StatParts(ctx, t)
	if err != nil {
		return nil, err
	}
	return s.OpenParts(info, parts)
}

// OpenParts opens an object that consists of the given parts. The parts may belong to an upload that is not
// complete yet. If the object is a stub, whose data is still at the source of a migration, parts is ignored.
func (s *Service) OpenParts(info metadata.Object, parts []metadata.Part) (*Reader, error) {
	if info.Stub != metadata.NoStub {
		return &Reader{service: s, info: info}, nil
	}
	var size int64
	for i := range parts {
		size += parts[i].Size
	}
	if size != info.Size {
		return nil, fmt.Errorf("object of %d bytes has parts of %d bytes", info.Size, size)
	}
	return s.openRun(info, metadata.PartRun{Parts: parts}, len(parts))
}

// openRun opens a consecutive run of an object's parts. count is the object's total number of parts.
func (s *Service) openRun(info metadata.Object, run metadata.PartRun, count int) (*Reader, error) {
	o := &Reader{service: s, info: info, parts: run.Parts, before: run.Before, count: count, starts: make([]int64, len(run.Parts))}
	if !sse.Of(info.DataKey).IsKMS() { // see withKMSKey
		var err error
		if o.key, err = s.openS3DataKey(info.ID, info.DataKey); err != nil {
			return nil, err
		}
	}
	offset := run.Offset
	for i, p := range run.Parts {
		o.starts[i] = offset
		o.widest = wider(o.widest, p.Layout.Scheme)
		offset += p.Size
	}
	return o, nil
}

// Reader reads an object as it was when it was opened. It may have loaded only the part records that a request
// needs; see ReadSelected.
type Reader struct {
	service *Service
	info    metadata.Object
	parts   []metadata.Part // the consecutive parts that were loaded
	before  int             // number of parts before the first loaded part
	count   int             // total number of parts in the object
	starts  []int64         // offset of each loaded part in the object
	widest  layout.Scheme   // the largest k and the largest m in the schemes of the loaded parts
	key     *CustomerKey    // the data key, or the SSE-C key from Unlock; nil if there is neither
}

// Info returns the object's metadata.
func (o *Reader) Info() metadata.Object { return o.info }

// Part returns the byte range of the nth part. Parts are counted by position, from 1, regardless of the numbers
// that they were uploaded with. An object without parts is treated as having one empty part. ok is false if the
// part does not exist or was not loaded.
func (o *Reader) Part(n int) (s Span, ok bool) {
	if i := n - 1 - o.before; i >= 0 && i < len(o.parts) {
		return Span{o.starts[i], o.parts[i].Size}, true
	}
	return s, n == 1 && o.count == 0
}

// PartRecord returns the record of the nth part, if it was loaded.
func (o *Reader) PartRecord(n int) (metadata.Part, bool) {
	if i := n - 1 - o.before; i >= 0 && i < len(o.parts) {
		return o.parts[i], true
	}
	return metadata.Part{}, false
}

// holds reports whether a byte range lies within the loaded parts.
func (o *Reader) holds(offset, length int64) bool {
	last := len(o.parts) - 1
	return last >= 0 && offset >= o.starts[0] && offset+length <= o.starts[last]+o.parts[last].Size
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
	sum := o.parts[n-1-o.before].Checksum
	if sum.Algorithm != whole.Algorithm {
		return metadata.Checksum{}
	}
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

func (o *Reader) pieces(offset, length int64) []piece {
	first := sort.Search(len(o.starts), func(i int) bool { return o.starts[i]+o.parts[i].Size > offset })
	var ps []piece
	for i := first; i < len(o.parts) && length > 0; i++ {
		from := offset - o.starts[i]
		n := min(length, o.parts[i].Size-from)
		if n > 0 {
			ps = append(ps, piece{upload: o.info.ID, part: o.parts[i], offset: from, length: n, key: o.key})
		}
		offset, length = offset+n, length-n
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
	return s.cfg.Engine.Open(ctx, erasure.Source{
		Scheme: p.part.Layout.Scheme,
		Size:   p.part.Layout.Size,
		Last:   s.unlikelyChunks(p.part.Layout),
		Prefer: s.cfg.Holders.Prefer(p.part.Layout),
		Run:    p.run,
		Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
			return holders.Open(ctx, s.cfg.Holders, p.part.Layout, i, first, count)
		},
		Report: func(i int, err error) {
			s.logUnreadable(ctx, p.part.Layout.Chunk(i), err)
			if id, known := s.cfg.Holders.ID(p.part.Layout, i); known && (errors.Is(err, erasure.ErrSlow) || errors.Is(err, chunkstore.ErrUnavailable)) {
				s.cfg.AvoidReads.Add(id, err)
			}
			s.cfg.Suspect(p.upload, p.part, i, err)
		},
	}, p.offset, p.length)
}

// unlikelyChunks returns a bit mask of the chunks that probably cannot be read. A chunk is included if it was
// never recorded as durable, or if neither the current holder nor a former holder of its slot appears to be
// available. All chunks are included if this node does not know the part's group.
func (s *Service) unlikelyChunks(l layout.Layout) (mask uint32) {
	view := s.cfg.Holders.View()
	group, known := view.GroupOf(l)
	for i, slot := range l.Slots {
		if !known || !l.IsDurable(i) || !s.likelyAvailable(view, group.Slots[slot]) && !slices.ContainsFunc(group.Formers(slot), func(id layout.StoreID) bool { return s.likelyAvailable(view, id) }) {
			mask |= 1 << i
		}
	}
	return mask
}

func (s *Service) likelyAvailable(view *layout.View, id layout.StoreID) bool {
	return view.Stores[id].Alive && view.Stores[id].Pace == layout.PaceNormal && !s.cfg.AvoidReads.has(id)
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
