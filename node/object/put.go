package object

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/sealing"
)

// maxPlacements bounds how often one payload is placed anew because stores
// failed before anything of it was lost.
const maxPlacements = 4

// dropTimeout bounds the clean-up after a refused attempt.
const dropTimeout = 10 * time.Second

// PutPart is UploadPart for a caller that has not read the upload.
func (s *Service) PutPart(ctx context.Context, ref metadata.UploadRef, number layout.PartNumber, p Payload) (metadata.Part, error) {
	u, err := s.cfg.Registry.UploadOpen(ctx, ref)
	if err != nil {
		return metadata.Part{}, err
	}
	return s.UploadPart(ctx, u, number, p)
}

// UploadPart stores one part of an upload, with the key of that upload. The upload may have
// ended since it was read: the registry decides again at commit. See the numbered steps in
// docs/design/architecture.md.
func (s *Service) UploadPart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p Payload) (part metadata.Part, err error) {
	if p.Key, err = s.partKey(ctx, u, p.Key); err != nil {
		return part, err
	}
	return s.storePart(ctx, u, number, p)
}

// partKey returns what the parts of an upload are encrypted with, nil for nothing, if the
// customer's key, nil for none, is that of the upload.
func (s *Service) partKey(ctx context.Context, u metadata.Upload, customer *CustomerKey) (*CustomerKey, error) {
	if err := Attributes(u.Headers).judge(customer, ErrInvalid); err != nil {
		return nil, err
	}
	if customer != nil {
		return customer, s.admitCustomerKey(ctx, u.Bucket, true)
	}
	if err := s.admitPlain(ctx, u.Bucket, u.Headers, u.DataKey, plainUpload); err != nil {
		return nil, err
	}
	return s.openDataKey(u.ID, u.DataKey)
}

func (s *Service) storePart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p Payload) (metadata.Part, error) {
	if err := p.sum(u.Checksum.Algorithm); err != nil {
		return metadata.Part{}, err
	}
	if err := s.checkQuota(ctx, metadata.PlannedWrite{Bucket: u.Bucket, Upload: u.ID, Part: number, Size: p.Size}); err != nil {
		return metadata.Part{}, err
	}
	return s.addPart(ctx, u.UploadRef, p, label{ref: u.UploadRef, number: number})
}

// addPart stores a payload and commits it to an upload as the part that the label names.
func (s *Service) addPart(ctx context.Context, upload metadata.UploadRef, p Payload, l label) (metadata.Part, error) {
	defer s.busy.begin(upload.ID)()
	stored, err := s.storePayload(ctx, p, l)
	if err != nil {
		return stored.Part, err
	}
	return s.commitPart(ctx, upload, stored)
}

// commitPart commits a stored part to an upload, under the number in its label.
func (s *Service) commitPart(ctx context.Context, upload metadata.UploadRef, stored stored) (part metadata.Part, err error) {
	err = s.record(ctx, stored, func(is metadata.Part) error {
		part, part.Number = is, stored.label.number
		return s.cfg.Registry.CommitPart(ctx, upload, part)
	}, sameOwner)
	return part, err
}

// Draft is what a client wants of an object or an upload that is to be made.
type Draft struct {
	Bucket, Key string
	Attributes  Attributes
	// Optional is what it may have besides. The checksum of an object in one piece comes
	// with its payload.
	metadata.Optional
	// Encrypt asks for a data key, which it gets too if its bucket encrypts.
	Encrypt bool
	// If is what must hold of the object that this one replaces. Not of uploads.
	If metadata.Condition
	// MaxSize is the size to which the caller limits the payload of Put. Default: that of one part.
	MaxSize int64
}

// Put stores an object in one piece. Its ID is fresh, so that it is an
// upload of one part that nobody else knows of. A payload that is too large
// for one part becomes several; see splitput.go.
func (s *Service) Put(ctx context.Context, d Draft, p Payload) (metadata.Object, error) {
	if err := cmp.Or(s.checkWritable(ctx, d.Bucket), s.admitLock(ctx, d.Bucket, d.Lock), s.admitCustomerKey(ctx, d.Bucket, p.Key != nil)); err != nil {
		return metadata.Object{}, err
	}
	if err := s.foresee(ctx, d.Bucket, d.Key, d.If); err != nil {
		return metadata.Object{}, err
	}
	if err := s.checkQuota(ctx, metadata.PlannedWrite{Bucket: d.Bucket, Key: d.Key, Size: p.Size}); err != nil {
		return metadata.Object{}, err
	}
	d.Attributes.setKey(p.Key)
	put := metadata.PutObject{
		Bucket: d.Bucket, Key: d.Key, ID: layout.NewUploadID(), Headers: metadata.Headers(d.Attributes), Optional: d.Optional, If: d.If,
	}
	encrypt, err := s.encrypts(ctx, d.Bucket, d.Encrypt, p.Key)
	if err == nil && encrypt {
		p.Key, put.DataKey, err = s.newDataKey(put.ID)
	}
	if err != nil {
		return metadata.Object{}, err
	}
	if s.maySplit(d, p.Size) {
		return s.putSplit(ctx, put, p)
	}
	part, err := s.storePayload(ctx, p, labelOf(put, layout.MinPartNumber))
	if err != nil {
		return metadata.Object{}, err
	}
	return s.commitPut(ctx, put, part, p.Key)
}

func labelOf(put metadata.PutObject, number layout.PartNumber) label {
	return label{ref: metadata.UploadRef{Bucket: put.Bucket, Key: put.Key, ID: put.ID}, number: number}
}

// commitPut creates an object of one stored part. key is what that is encrypted with, or nil.
func (s *Service) commitPut(ctx context.Context, put metadata.PutObject, part stored, key *CustomerKey) (o metadata.Object, err error) {
	err = s.record(ctx, part, func(is metadata.Part) (err error) {
		put.Part, put.Checksum = is, is.Checksum
		o, err = s.cfg.Registry.PutObject(ctx, put)
		return err
	}, func(l *label) (err error) {
		put.ID = layout.NewUploadID() // the registry has refused the other
		l.ref.ID = put.ID
		if len(put.DataKey) > 0 {
			put.DataKey, err = s.cfg.Sealing.SealDataKey(put.ID, sealing.DataKey(*key))
		}
		return err
	})
	return o, err
}

// storePayload makes a payload durable on the stores of a group and returns the
// record that would make it exist. Nothing else has happened when it fails.
func (s *Service) storePayload(ctx context.Context, p Payload, l label) (part stored, err error) {
	if err := s.admitChecksum(p.Checksum); err != nil {
		return part, err
	}
	if !s.cfg.Attempts.Begun() { // the node has just started
		s.cfg.Recheck(ctx)
	}
	if p.Key != nil {
		part, err = s.storeSealed(ctx, p, l)
	} else {
		part, err = s.storePlain(ctx, p, l)
	}
	if err == nil && p.Checksum != nil {
		part.Checksum = *p.Checksum
	}
	return part, err
}

// admitChecksum refuses an algorithm that the cluster does not know yet. The registry would refuse
// it too, but only after the body was stored.
func (s *Service) admitChecksum(sum *metadata.Checksum) error {
	if sum == nil || sum.Since() == metadata.Version1 {
		return nil
	}
	return s.cfg.Registry.Require(sum.Since())
}

// storePlain stores the bytes of a payload as they are.
func (s *Service) storePlain(ctx context.Context, p Payload, l label) (stored, error) {
	body := s.cfg.Engine.NewEncoder(p.Body).Hash(p.hash)
	defer body.Close()
	// A payload nobody can place, or hold, is refused before its body is asked for.
	peek := layout.SmallPartSize // up to this size, the scheme depends on it
	if p.Size != 0 {
		place, err := s.place(ctx, layout.AttemptID{}, p.Size)
		if err != nil {
			return stored{}, err
		}
		release, err := body.Reserve(ctx, place.Scheme, p.Size, p.source)
		if err != nil {
			return stored{}, err
		}
		defer release()
		if place.Group.BySize {
			peek = min(layout.BySizeLimit, place.Scheme.StripeSize()) // the memory for a stripe is reserved
		}
	}
	if p.Size < 0 {
		n, whole, err := body.Peek(peek)
		if err != nil {
			return stored{}, err
		}
		if whole {
			p.Size = int64(n)
		}
	}
	if p.Size == 0 {
		return s.emptyPart(p, l)
	}
	for try := 1; ; try++ {
		part, err := s.attempt(ctx, body, p, l)
		if err == nil || !errors.Is(err, erasure.ErrWriteQuorum) || !body.Retryable() || try == maxPlacements {
			return part, s.noRoom(ctx, p.Size, err)
		}
		s.cfg.Logger.InfoContext(ctx, "retrying a write on other drives", "upload", l.ref.ID, "part", l.number, "err", err)
	}
}

// attempt places, writes and commits the chunks of a payload once.
func (s *Service) attempt(ctx context.Context, body *erasure.Encoder, p Payload, l label) (stored, error) {
	id, err := s.cfg.Attempts.Next()
	if err != nil {
		return stored{}, err
	}
	place, err := s.place(ctx, id, p.Size)
	if err != nil {
		return stored{}, err
	}
	chunks, err := body.Write(ctx, s.sink(id, place, l))
	if err != nil {
		return stored{}, err
	}
	defer chunks.Abort() // does nothing once they are committed
	if err := p.judge(chunks.Size, chunks.Sums); err != nil {
		return stored{}, err
	}
	durable, err := chunks.Commit()
	if err != nil {
		return stored{}, err
	}
	return stored{place: place, label: l, Part: metadata.Part{
		Size:     chunks.Size,
		ETag:     chunks.MD5,
		Modified: s.cfg.Now(),
		Layout: layout.Layout{
			Attempt: id,
			Scheme:  place.Scheme,
			Size:    chunks.Size,
			Group:   place.Group.ID,
			Slots:   place.Slots,
			Durable: durable,
		},
	}}, nil
}

// place chooses where an attempt goes. That a store is avoided is only a hint,
// so before a payload is refused the avoided ones are tried once more.
func (s *Service) place(ctx context.Context, id layout.AttemptID, size int64) (layout.Placement, error) {
	place, err := layout.Place(s.cfg.Holders.View(), id, size)
	if errors.Is(err, layout.ErrNoMargin) {
		s.cfg.Recheck(ctx)
		place, err = layout.Place(s.cfg.Holders.View(), id, size)
	}
	return place, err
}

// noRoom returns the error of a payload that was not stored: if stores filled up under
// it, and none is left that would take it, that is the reason.
func (s *Service) noRoom(ctx context.Context, size int64, err error) error {
	if errors.Is(err, erasure.ErrWriteQuorum) && errors.Is(err, chunkstore.ErrFull) {
		s.cfg.Recheck(ctx)
		if _, full := layout.Place(s.cfg.Holders.View(), layout.AttemptID{}, size); errors.Is(full, layout.ErrNoRoom) {
			return full
		}
	}
	return err
}

// sink says where the chunks of an attempt go.
func (s *Service) sink(id layout.AttemptID, place layout.Placement, l label) erasure.Sink {
	l.scheme, l.group, l.slots = place.Scheme, place.Group.ID, place.Slots
	encoded := l.encode()
	return erasure.Sink{
		Scheme: place.Scheme,
		Quorum: place.WriteQuorum(id),
		Create: func(ctx context.Context, i int) (erasure.ShardWriter, error) {
			if place.Store(i).IsZero() {
				return nil, errNoStore
			}
			store, err := s.cfg.Holders.Store(place.Store(i))
			if err != nil {
				return nil, err
			}
			return store.Create(ctx, layout.ChunkID{Attempt: id, Index: uint8(i)}, encoded)
		},
		GiveUp: func(i int, since time.Time) bool { return s.cfg.GiveUp != nil && s.cfg.GiveUp(place.Store(i), since) },
		Report: func(i int, err error) {
			if place.Store(i).IsZero() {
				return
			}
			s.cfg.Logger.InfoContext(context.Background(), "chunk not written", "attempt", id, "chunk", i, "store", place.Store(i), "err", err)
			s.cfg.Avoid(place.Store(i), err)
		},
	}
}

// errNoStore stands for a chunk that nobody is to write: it is made once its slot has a store.
var errNoStore = errors.New("the slot has no drive yet")

// emptyPart is the part without stripes, and so without chunks.
func (s *Service) emptyPart(p Payload, l label) (stored, error) {
	sums := digest.New(true).Sums()
	if err := p.judge(0, sums); err != nil {
		return stored{}, err
	}
	id, err := s.cfg.Attempts.Next()
	return stored{label: l, Part: metadata.Part{ETag: sums.MD5, Modified: s.cfg.Now(), Layout: layout.Layout{Attempt: id}}}, err
}
