package object

import (
	"bufio"
	"cmp"
	"context"
	"io"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
)

// The payload of a PUT that is too large for one part is stored as the parts of a hidden upload: a multipart
// upload that clients cannot see. Each part is committed to that upload as soon as it is stored. Its chunks are
// then referenced, so they cannot be deleted as orphans, however long the remaining parts take. At the end, one
// registry command creates the object, with the ETag and the checksum of the whole payload.

func (s *Service) splitSize() int64 { return cmp.Or(s.cfg.SplitSize, metadata.MaxPartSize) }

// maySplit reports whether a payload may need several parts. size is -1 if it is unknown.
func (s *Service) maySplit(d Draft, size int64) bool {
	return d.MaxSize > s.splitSize() && (size < 0 || size > s.splitSize())
}

// putSplit completes Put for a payload that may need several parts.
func (s *Service) putSplit(ctx context.Context, put metadata.PutObject, p Payload) (metadata.Object, error) {
	if p.Size >= 0 { // splitting is certain, so check the cluster version before reading the body
		if err := s.cfg.Registry.Require(metadata.Version9); err != nil {
			return metadata.Object{}, err
		}
	}
	if err := s.admitChecksum(p.Checksum); err != nil {
		return metadata.Object{}, err
	}
	body := newSplitter(p, s.splitSize())
	first, err := s.storePayload(ctx, body.next(), labelOf(put, layout.MinPartNumber))
	if err != nil {
		return metadata.Object{}, err
	}
	if body.ended { // the length was unknown, and the body fits in one part
		first.Checksum = body.checksum()
		return s.commitPut(ctx, put, first, p.Key)
	}
	u := metadata.Upload{
		UploadRef: metadata.HiddenUpload(put.Bucket, put.Key, put.ID), Created: s.cfg.Now(),
		Headers: metadata.Headers{metadata.SplitPutHeader: ""}, Optional: metadata.Optional{DataKey: put.DataKey},
	}
	if err := s.cfg.Registry.Require(metadata.Version9); err != nil {
		s.drop(ctx, first)
		return metadata.Object{}, err
	}
	var o metadata.Object
	if err = s.cfg.Registry.CreateHiddenUpload(ctx, u); err != nil {
		s.drop(ctx, first)
	} else if err = s.storeRest(ctx, put, u.UploadRef, first, body); err == nil {
		put.Checksum, put.DataKey = body.checksum(), nil
		o, err = s.cfg.Registry.PutParts(ctx, metadata.PutParts{
			UploadRef: metadata.UploadRef{Bucket: put.Bucket, Key: put.Key, ID: put.ID}, Parts: body.parts, ETag: body.whole.hash.Sums().MD5,
			Modified: s.cfg.Now(), Headers: put.Headers, Optional: put.Optional, If: put.If,
		})
	}
	if err != nil {
		s.abortSplit(u.UploadRef) //nolint:contextcheck // abortSplit must not use the request's context
		return o, err
	}
	s.cfg.Redundancy.ReinforceObject(ctx, o)
	return o, nil
}

// storeRest commits the first part to the hidden upload, and then stores and commits the others. A hidden upload
// does not count against the bucket's quota, so storeRest checks the quota between the parts.
func (s *Service) storeRest(ctx context.Context, put metadata.PutObject, upload metadata.UploadRef, part stored, body *splitter) (err error) {
	ctx = shares.Patient(ctx) // wait longer than usual for memory, because a timeout now would waste the parts already stored
	for {
		if _, err := s.commitPart(ctx, upload, part); err != nil || body.ended {
			return err
		}
		size := max(body.payload.Size, body.whole.size)
		if err := s.checkQuota(ctx, metadata.PlannedWrite{Bucket: put.Bucket, Key: put.Key, Size: size}); err != nil {
			return err
		}
		if part, err = s.storePayload(ctx, body.next(), labelOf(put, part.label.number+1)); err != nil {
			return err
		}
	}
}

// abortSplit discards the parts of a PUT that failed. If the PUT took effect despite the error, the hidden upload
// no longer exists and nothing is discarded.
//
// abortSplit does not use the request's context, for two reasons. First, that context may have ended. Second, it
// identifies the bucket for which the request was authorized. If that bucket has since been deleted, the registry
// refuses any command that is proposed with the context.
func (s *Service) abortSplit(upload metadata.UploadRef) {
	ctx, cancel := context.WithTimeout(context.Background(), dropTimeout)
	defer cancel()
	if err := s.Abort(ctx, upload); err != nil {
		s.cfg.Logger.InfoContext(ctx, "cannot discard the parts of a failed write; they will expire", "upload", upload.ID, "err", err)
	}
}

// splitter splits a payload into parts. If the payload does not have the size and digests that the client
// declared, reading the last part fails.
type splitter struct {
	payload  Payload
	partSize int64
	whole    *verifyingReader
	source   *bufio.Reader // wraps the field `whole`, and looks ahead to detect the end of the payload

	parts int   // number of parts started so far
	left  int64 // bytes that still fit in the current part
	ended bool  // the current part has been read completely, and is the last
}

func newSplitter(p Payload, partSize int64) *splitter {
	whole := &verifyingReader{payload: p, hash: p.hash(), atEnd: func(int64) error { return nil }}
	return &splitter{payload: p, partSize: partSize, whole: whole, source: bufio.NewReaderSize(whole, 1)}
}

// next returns the next part. The previous one must have been read to its end.
func (s *splitter) next() Payload {
	part := Payload{Body: s, Size: -1, Key: s.payload.Key, source: s.payload.source}
	if s.payload.Size >= 0 {
		part.Size = min(s.partSize, s.payload.Size-int64(s.parts)*s.partSize)
	}
	if sum := s.payload.Checksum; sum != nil && sum.Algorithm.HasFullObject() {
		part.DefaultChecksum(sum.Algorithm) // replication sends the parts as a multipart upload, which needs a checksum for each
	}
	s.parts, s.left = s.parts+1, s.partSize
	return part
}

// Read reads from the current part, and returns io.EOF at the end of that part.
func (s *splitter) Read(b []byte) (n int, err error) {
	if s.left > 0 {
		n, err = s.source.Read(b[:min(int64(len(b)), s.left)])
		s.left -= int64(n)
	} else if _, err = s.source.Peek(1); err == nil {
		return 0, io.EOF
	}
	s.ended = err == io.EOF
	return n, err
}

// checksum returns the checksum of the whole payload. It is valid once s.ended is set.
func (s *splitter) checksum() metadata.Checksum {
	if s.payload.Checksum == nil {
		return metadata.Checksum{}
	}
	return *s.payload.Checksum
}
