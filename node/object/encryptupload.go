package object

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// A client that copies an object in parts creates the upload before the server knows the source. This file encrypts
// such an upload afterwards, so that data from an encrypted object is never stored in plaintext.

var errUploadNotEncrypted = Refuse(metadata.ErrNotYet, "The source is encrypted, but the upload is not. "+
	"Until every node is upgraded, start the upload with server-side encryption, for example with aws s3 cp --sse.")

// inheritKey returns the key for a part that is copied from source into u, an upload without a key. It returns nil if
// source has no server-side encryption. Otherwise the upload gets the encryption that a whole copy would get.
func (s *Service) inheritKey(ctx context.Context, u metadata.Upload, source metadata.Object) (*CustomerKey, error) {
	inherited, err := s.inheritedSSE(ctx, source)
	if err != nil || !inherited.Encrypts() {
		return nil, err
	}
	if s.cfg.Registry.Require(metadata.Version12) != nil {
		return nil, errUploadNotEncrypted
	}
	_, sealed, err := s.keyForWrite(ctx, u.Bucket, u.ID, inherited, nil)
	if err != nil {
		return nil, err
	}
	if u, err = s.cfg.Registry.EncryptUpload(ctx, u.UploadRef, sealed); err != nil {
		return nil, err
	}
	return s.openDataKey(ctx, u.ID, u.DataKey) // a concurrent copy may have been first
}

// completeEncrypted commits c. If the upload got its key after some of the listed parts were sent, it encrypts those
// first, so an object is never encrypted only in part.
func (s *Service) completeEncrypted(ctx context.Context, c metadata.CompleteUpload) (metadata.Object, error) {
	o, err := s.commitUpload(ctx, c)
	if !errors.Is(err, metadata.ErrPartChanged) {
		return o, err
	}
	// If the upload has ended meanwhile, the commit recognizes a retry.
	if err := s.encryptParts(ctx, c); err != nil && !errors.Is(err, metadata.ErrUploadNotFound) {
		return o, err
	}
	if o, err = s.commitUpload(ctx, c); errors.Is(err, metadata.ErrPartChanged) {
		err = Refuse(metadata.ErrObjectChanged, "A part was replaced while the upload was being completed. Please try again.")
	}
	return o, err
}

// encryptParts replaces each unencrypted part that c lists with an encrypted one. After a failure, a retry continues
// with the parts that are left. A part that the client sends again meanwhile stays, and the next commit checks it.
func (s *Service) encryptParts(ctx context.Context, c metadata.CompleteUpload) error {
	u, err := s.cfg.Registry.Upload(ctx, c.UploadRef)
	if err != nil {
		return err
	}
	key, err := s.openDataKey(ctx, u.ID, u.DataKey)
	if err != nil {
		return err
	}
	page, err := s.cfg.Registry.Parts(ctx, c.UploadRef, int(layout.MinPartNumber)-1, int(layout.MaxPartNumber)+1)
	if err != nil {
		return err
	}
	for _, part := range page.Parts {
		listed := func(p metadata.CompletePart) bool { return p.Number == part.Number }
		if part.Size == 0 || part.Sealed() || !slices.ContainsFunc(c.Parts, listed) {
			continue
		}
		if err := s.encryptPart(ctx, u.UploadRef, part, key); err != nil && !errors.Is(err, metadata.ErrPartChanged) {
			return err
		}
	}
	return nil
}

// encryptPart stores a part again with a key. Its ETag and checksum stay the same. It returns metadata.ErrPartChanged if
// the part has been replaced.
func (s *Service) encryptPart(ctx context.Context, ref metadata.UploadRef, part metadata.Part, key *CustomerKey) error {
	plain, err := s.OpenParts(metadata.Object{ID: ref.ID, Size: part.Size}, []metadata.Part{part})
	if err != nil {
		return err
	}
	p, done := plain.payload(ctx, Span{0, part.Size})
	defer done()
	p.Key, p.MD5 = key, &part.ETag
	if part.Checksum.Algorithm != 0 {
		p.Checksum = &part.Checksum
	}
	defer s.busy.begin(ref.ID)()
	encrypted, err := s.storePayload(ctx, p, label{ref: ref, number: part.Number})
	if err != nil {
		return err
	}
	c := s.beginCommit(encrypted)
	for c.prepare(ctx) {
		c.settle(ctx, s.cfg.Registry.ReplacePart(ctx, ref, part.Layout.Attempt, c.part.Part))
	}
	return c.err
}
