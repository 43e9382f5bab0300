package object

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/commit"
	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// This file implements the write path; see "Writing a part" in docs/design/architecture.md. A Payload is the body
// of a write. storePayload writes it to the drives as chunks, and returns a `stored` struct, which holds the part
// record. A partCommit (in commit.go) then commits that record to the registry.
//
// Every chunk is stored with a label, which says to which upload and part number the chunk belongs.

// maxPlacements limits how many times drives are chosen for one payload. Drives are chosen again if too many of
// them fail during the write, or if the registry refuses the part because its slots were reassigned to other drives
// in that time.
const maxPlacements = 4

// dropTimeout limits the time spent deleting the data of a failed write.
const dropTimeout = 10 * time.Second

// PutPart is like UploadPart, but looks up the upload first.
func (s *Service) PutPart(ctx context.Context, ref metadata.UploadRef, number layout.PartNumber, p Payload) (metadata.Part, error) {
	u, err := s.cfg.Registry.UploadOpen(ctx, ref)
	if err != nil {
		return metadata.Part{}, err
	}
	return s.UploadPart(ctx, u, number, p)
}

// UploadPart stores one part of a multipart upload, encrypted with the upload's key if it has one. The upload may
// have been completed or aborted since the caller looked it up, so the registry checks at commit that it is still
// open. "Writing a part" in docs/design/architecture.md describes the steps.
func (s *Service) UploadPart(ctx context.Context, u metadata.Upload, number layout.PartNumber, p Payload) (part metadata.Part, err error) {
	if p.Key, err = s.partKey(ctx, u, p.Key); err != nil {
		return part, err
	}
	return s.storePart(ctx, u, number, p)
}

// partKey returns the key to encrypt the parts of u with, or nil if u is unencrypted. `customer` is the SSE-C key
// in the request, or nil. partKey returns an error unless that key matches the one that the upload was started
// with.
func (s *Service) partKey(ctx context.Context, u metadata.Upload, customer *CustomerKey) (*CustomerKey, error) {
	if err := Attributes(u.Headers).checkKey(customer, ErrInvalid); err != nil {
		return nil, err
	}
	if customer != nil {
		return customer, s.admitCustomerKey(ctx, u.Bucket, true)
	}
	if err := s.admitPlain(ctx, u.Bucket, u.Headers, u.DataKey, plainUpload); err != nil {
		return nil, err
	}
	return s.openDataKey(ctx, u.ID, u.DataKey)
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

// addPart stores a payload and commits it to an upload, under the part number in l.
func (s *Service) addPart(ctx context.Context, upload metadata.UploadRef, p Payload, l label) (metadata.Part, error) {
	defer s.busy.begin(upload.ID)()
	stored, err := s.storePayload(ctx, p, l)
	if err != nil {
		return stored.Part, err
	}
	return s.commitPart(ctx, upload, stored)
}

// commitPart commits a stored part to an upload, under the number in its label.
func (s *Service) commitPart(ctx context.Context, upload metadata.UploadRef, part stored) (metadata.Part, error) {
	c := s.beginCommit(part)
	for c.prepare(ctx) {
		c.settle(ctx, s.cfg.Registry.CommitPart(ctx, upload, c.part.Part))
	}
	return c.part.Part, c.err
}

// Draft describes an object or a multipart upload that a client wants to create.
type Draft struct {
	Bucket, Key string
	Attributes  Attributes
	// Optional holds further properties, such as tags and the owner. Put ignores Optional.Checksum, and uses
	// Payload.Checksum instead.
	metadata.Optional
	// SSE is the requested encryption. If it is zero, the default of the bucket or the node applies.
	SSE sse.Mode
	// Encrypt is the earlier form of SSE. It requests SSE-S3, and is ignored if SSE is set.
	Encrypt bool
	// If is a condition on the object that the new one replaces. A multipart upload keeps it until it is completed.
	If metadata.Condition
	// MaxSize is the size limit that the caller enforces on the payload of Put. Put splits a payload into several
	// parts only if MaxSize exceeds the size of one part. Leave it 0 for a payload that must fit into one part.
	MaxSize int64
}

// Put stores an object from a single payload. Part records are stored under an upload ID, so Put generates one,
// although there is no multipart upload. A payload that is too large for one part is split into several; see
// splitput.go.
func (s *Service) Put(ctx context.Context, d Draft, p Payload) (metadata.Object, error) {
	if err := cmp.Or(s.checkWritable(ctx, d.Bucket), s.admitLock(ctx, d.Bucket, d.Lock), s.admitCustomerKey(ctx, d.Bucket, p.Key != nil)); err != nil {
		return metadata.Object{}, err
	}
	if err := s.precheckCondition(ctx, d.Bucket, d.Key, d.If); err != nil {
		return metadata.Object{}, err
	}
	if err := s.checkQuota(ctx, metadata.PlannedWrite{Bucket: d.Bucket, Key: d.Key, Size: p.Size}); err != nil {
		return metadata.Object{}, err
	}
	d.Attributes.setKey(p.Key)
	put := metadata.PutObject{
		Bucket: d.Bucket, Key: d.Key, ID: layout.NewUploadID(), Headers: metadata.Headers(d.Attributes), Optional: d.Optional, If: d.If,
	}
	var err error
	if p.Key, put.DataKey, err = s.keyForWrite(ctx, d.Bucket, put.ID, requestedSSE(d.SSE, d.Encrypt), p.Key); err != nil {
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

// commitPut creates an object from one stored part. key is the key that the part is encrypted with, or nil.
func (s *Service) commitPut(ctx context.Context, put metadata.PutObject, part stored, key *CustomerKey) (o metadata.Object, err error) {
	c := s.beginCommit(part)
	for c.prepare(ctx) {
		put.Part, put.Checksum = c.part.Part, c.part.Checksum
		o, err = s.cfg.Registry.PutObject(ctx, put)
		c.settle(ctx, err)
		if c.outcome == commit.PlaceAgain {
			put.ID, put.DataKey = c.renewID(ctx, sse.Of(put.DataKey), key)
		}
	}
	return o, c.err
}

// storePayload writes a payload durably to the drives of a placement group, and returns the part record. The part
// exists only once the caller has committed that record to the registry; see partCommit. storePayload itself
// never changes the registry.
func (s *Service) storePayload(ctx context.Context, p Payload, l label) (part stored, err error) {
	if err := s.admitChecksum(p.Checksum); err != nil {
		return part, err
	}
	if !s.cfg.Attempts.Begun() { // a node that has just started cannot create attempt IDs yet; Recheck waits until it can
		s.cfg.Recheck(ctx)
	}
	if p.Key != nil {
		part, err = s.storeSealed(ctx, p, l)
	} else {
		part, err = s.storePlain(ctx, p, l)
	}
	if err != nil {
		return part, err
	}
	if p.Checksum != nil {
		part.Checksum = *p.Checksum
	}
	return s.reachQuorum(ctx, part)
}

// admitChecksum refuses a checksum algorithm that the cluster version does not support yet. The registry would
// refuse it too, but only after the body was stored.
func (s *Service) admitChecksum(sum *metadata.Checksum) error {
	if sum == nil || sum.Since() == metadata.Version1 {
		return nil
	}
	return s.cfg.Registry.Require(sum.Since())
}

// storePlain stores the bytes of a payload without encrypting them. If drives fail meanwhile, the result may have
// fewer chunks than the write quorum; see Service.reachQuorum.
func (s *Service) storePlain(ctx context.Context, p Payload, l label) (stored, error) {
	body := s.cfg.Engine.NewEncoder(p.Body).Hash(p.hash)
	defer body.Close()
	// Check that there are enough drives and memory before the body is read, so that a refused client does not
	// have to send it.
	peek := layout.SmallPartSize // how much to read ahead if the size is unknown, to detect a part small enough for a different scheme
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
			peek = min(layout.BySizeLimit, place.Scheme.StripeSize()) // here the scheme depends on the size up to BySizeLimit, but the reserved memory holds only one stripe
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
	var full fullDrives
	for try := 1; ; try++ {
		part, err := s.attempt(ctx, body, p, l, &full)
		if err == nil || !errors.Is(err, erasure.ErrWriteQuorum) || !body.Retryable() || try == maxPlacements {
			return part, s.explainFull(ctx, p.Size, full, err)
		}
		s.cfg.Logger.InfoContext(ctx, "retrying a write on other drives", "upload", l.ref.ID, "part", l.number, "err", err)
	}
}

// attempt makes one try to store a payload, under a new attempt ID. It chooses the drives, writes the chunks,
// verifies the payload, and makes the chunks durable. It notes in `full` which drives had no space.
func (s *Service) attempt(ctx context.Context, body *erasure.Encoder, p Payload, l label, full *fullDrives) (stored, error) {
	id, err := s.cfg.Attempts.Next()
	if err != nil {
		return stored{}, err
	}
	place, err := s.place(ctx, id, p.Size)
	if err != nil {
		return stored{}, err
	}
	chunks, err := body.Write(ctx, s.sink(ctx, id, place, l, full))
	if err != nil {
		return stored{}, err
	}
	defer chunks.Abort() // does nothing once they are committed
	if err := p.verify(chunks.Size, chunks.Sums); err != nil {
		return stored{}, err
	}
	durable, err := chunks.Commit()
	if err != nil {
		return stored{}, err
	}
	return stored{place: place, label: l, full: *full, Part: metadata.Part{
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

// place chooses the drives for an attempt. Drives that failed recently are left out, but they may have recovered.
// If too few drives remain, place therefore calls Config.Recheck to test the failed drives, and tries once more.
func (s *Service) place(ctx context.Context, id layout.AttemptID, size int64) (layout.Placement, error) {
	place, err := Place(ctx, s.cfg.Holders.View(), id, size)
	if err != nil && layout.AwaitsGroups(s.cfg.Holders.View().Groups) {
		return place, errWriteTooEarly
	}
	if errors.Is(err, layout.ErrTooFewDrives) {
		s.cfg.Recheck(ctx)
		place, err = Place(ctx, s.cfg.Holders.View(), id, size)
	}
	if errors.Is(err, layout.ErrDrivesFull) && s.cfg.AwaitSpace != nil {
		s.cfg.AwaitSpace(ctx, func() bool {
			place, err = Place(ctx, s.cfg.Holders.View(), id, size)
			return !errors.Is(err, layout.ErrDrivesFull)
		})
	}
	if errors.Is(err, layout.ErrDrivesFull) {
		err = s.refuseFull(err)
	}
	return place, err
}

// sink returns the erasure.Sink that creates the chunks of an attempt on their drives.
func (s *Service) sink(ctx context.Context, id layout.AttemptID, place layout.Placement, l label, full *fullDrives) erasure.Sink {
	l.scheme, l.group, l.slots = place.Scheme, place.Group.ID, place.Slots
	encoded := l.encode()
	return erasure.Sink{
		Scheme: place.Scheme,
		Quorum: place.WriteQuorum(id),
		Floor:  int(place.Scheme.Data),
		Create: func(ctx context.Context, i int) (erasure.ShardWriter, error) {
			if place.Drive(i).IsZero() {
				return nil, errNoDrive
			}
			drive, err := s.cfg.Holders.Drive(place.Drive(i))
			if err != nil {
				return nil, err
			}
			return drive.Create(ctx, layout.ChunkID{Attempt: id, Index: uint8(i)}, encoded)
		},
		GiveUp: func(i int, since time.Time) bool { return s.cfg.GiveUp != nil && s.cfg.GiveUp(place.Drive(i), since) },
		Busy:   func(i int) bool { return s.cfg.Busy != nil && s.cfg.Busy(place.Drive(i)) },
		Report: func(i int, err error) {
			if place.Drive(i).IsZero() {
				return
			}
			s.cfg.Logger.InfoContext(ctx, "chunk not written", "attempt", id, "chunk", i, "store", place.Drive(i), "err", err)
			if errors.Is(err, chunkstore.ErrFull) {
				*full = append(*full, place.Drive(i))
				chunkstore.NoteExhausted(ctx, place.Drive(i))
			}
			s.cfg.Avoid(place.Drive(i), err)
		},
	}
}

// errNoDrive is the error for a chunk whose slot in the placement group has no drive assigned. Healing creates the
// chunk once the slot has one.
var errNoDrive = errors.New("the slot has no drive yet")

// emptyPart returns the record for an empty payload. Such a part has no chunks.
func (s *Service) emptyPart(p Payload, l label) (stored, error) {
	sums := digest.New(true).Sums()
	if err := p.verify(0, sums); err != nil {
		return stored{}, err
	}
	id, err := s.cfg.Attempts.Next()
	return stored{label: l, Part: metadata.Part{ETag: sums.MD5, Modified: s.cfg.Now(), Layout: layout.Layout{Attempt: id}}}, err
}
