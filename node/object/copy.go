package object

import (
	"cmp"
	"context"
	"errors"
	"maps"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// Copy is a request to copy an object. Bucket and Key name the destination.
type Copy struct {
	Bucket, Key string
	// Source looks up the source object and checks that the client may copy it. It is called again if the source
	// changes before the copy is committed.
	Source func(context.Context) (metadata.Object, error)
	// SourceByID is set if the request names a version of the source, which may be noncurrent.
	SourceByID bool
	// SourceKey is the customer-provided encryption key (SSE-C) of the source, or nil.
	SourceKey *CustomerKey

	// Attributes are the attributes of the copy. If nil, the copy inherits the source's attributes, except for the
	// storage class.
	Attributes Attributes
	// StorageClass is the storage class of the copy if Attributes is nil. An empty value means Standard, except
	// that an object that is copied onto itself keeps its class.
	StorageClass string
	// Redirect, if not nil, overrides the copy's WebsiteRedirect attribute. An empty string removes the attribute.
	Redirect *string
	// Tags are the tags of the copy. If nil, the copy inherits the source's tags.
	Tags metadata.Tags
	// Owner is the user that owns the copy, or "" for the owner of its bucket.
	Owner string
	// The field If holds a precondition on the object that the copy replaces.
	If metadata.Condition
	// Checksum is the checksum algorithm of the copy, or 0 to use the source's algorithm.
	Checksum checksum.Algorithm
	// Encryption is the SSE-C key to encrypt the copy with, or nil.
	Encryption *CustomerKey
	// SSE is the requested encryption with a server-managed key. If it is zero and Encryption is nil, the copy gets
	// the default encryption of its bucket, or else the encryption of the source.
	SSE sse.Mode
	// Encrypt is the earlier form of SSE. It requests SSE-S3, and is ignored if SSE is set.
	Encrypt bool
	// PublicRead gives the copy the ACL public-read. The source's ACL is never inherited.
	PublicRead bool
	// Lock is the S3 Object Lock retention and legal hold of the copy. They are never inherited from the source.
	Lock metadata.Lock
	// MaxSize limits the size of the source. Default: 5 GiB.
	MaxSize int64
	// ShareAnySize waives MaxSize if the copy can share the source's data, so that no bytes are copied.
	ShareAnySize bool
}

// checkSize refuses a source that is larger than MaxSize.
func (c Copy) checkSize(source metadata.Object) error {
	if limit := cmp.Or(c.MaxSize, metadata.MaxPartSize); source.Size > limit {
		return Refuse(front.ErrBodyTooLarge, "The source is larger than %.6g GiB: copy it in parts", float64(limit)/(1<<30))
	}
	return nil
}

// Copy copies an object, or changes its attributes by copying it onto itself. If possible, the copy shares the
// source's parts, and only metadata is written.
func (s *Service) Copy(ctx context.Context, c Copy) (metadata.Object, error) {
	if err := cmp.Or(s.admitLock(ctx, c.Bucket, c.Lock), s.admitCustomerKey(ctx, c.Bucket, c.Encryption != nil)); err != nil {
		return metadata.Object{}, err
	}
	return findAndCommit(ctx, c.Source, func(source metadata.Object) (metadata.Object, error) {
		if err := c.checkSize(source); err != nil && !c.ShareAnySize {
			return source, err
		}
		if err := Attributes(source.Headers).Admits(c.SourceKey); err != nil {
			return source, err
		}
		itself := source.Bucket == c.Bucket && source.Key == c.Key
		a := c.attributes(source, itself)
		tags := c.Tags
		if tags == nil {
			tags = source.Tags
		}
		optional := metadata.Optional{Tags: tags, Owner: c.Owner, PublicRead: c.PublicRead, Lock: c.Lock}
		mode, err := s.SSEOfCopy(ctx, c, source)
		if err != nil {
			return source, err
		}
		sourceMode := sse.Of(source.DataKey)
		sameSeal := mode == sourceMode && !mode.IsKMS() // with SSE-KMS, a copy gets the newest version of the key
		summed := c.Checksum == 0 || c.Checksum == source.Checksum.Algorithm
		sameMetadata := maps.Equal(a, Attributes(source.Headers)) && maps.Equal(tags, source.Tags) && c.PublicRead == source.PublicRead
		replaces := c.Attributes != nil // renews the date even if all else stays, which is how applications postpone expiry
		if itself && sameSeal && summed && sameMetadata && !replaces {
			if versioned, err := s.isVersioned(ctx, c.Bucket); !versioned {
				return source, cmp.Or(err, c.If.Judge(&source)) // nothing would change
			}
		}
		if source.Appendable || source.Stub != metadata.NoStub || mode.Encrypts() != sourceMode.Encrypts() || c.Encryption != nil || c.SourceKey != nil || !summed {
			return s.copyBytes(ctx, source, Draft{Bucket: c.Bucket, Key: c.Key, Attributes: a, Optional: optional, If: c.If, SSE: mode}, c)
		}
		if err := s.checkSourceRestored(ctx, source, c.SourceByID); err != nil {
			return source, err
		}
		if optional.DataKey, err = s.reseal(ctx, source, mode); err != nil {
			return source, err
		}
		return s.shareParts(ctx, metadata.CopyObject{
			// SourceByID needs cluster version 7. Before that, every object has only one version, so the field can
			// stay false.
			Source: source, SourceByID: c.SourceByID && s.hasVersions(),
			Bucket: c.Bucket, Key: c.Key, Headers: metadata.Headers(a), Modified: s.cfg.Now(), Optional: optional, If: c.If,
		})
	})
}

// shareParts commits a copy that shares the parts of its source.
func (s *Service) shareParts(ctx context.Context, c metadata.CopyObject) (metadata.Object, error) {
	o, err := s.cfg.Registry.CopyObject(ctx, c)
	if err == nil {
		s.cfg.Redundancy.ReinforceCopy(ctx, o)
	}
	return o, err
}

// SSEOfCopy returns the server-side encryption that a copy of source gets.
func (s *Service) SSEOfCopy(ctx context.Context, c Copy, source metadata.Object) (sse.Mode, error) {
	inherited, err := s.inheritedSSE(ctx, source)
	if err != nil {
		return inherited, err
	}
	return s.chooseSSE(ctx, c.Bucket, requestedSSE(c.SSE, c.Encrypt), inherited, c.Encryption)
}

// attributes returns the attributes of the copy. The argument `itself` is true if the object is copied onto
// itself.
func (c Copy) attributes(source metadata.Object, itself bool) Attributes {
	a := Attributes{}
	if c.Attributes != nil {
		maps.Copy(a, c.Attributes)
	} else {
		maps.Copy(a, source.Headers)
		if !itself {
			delete(a, renameAttribute)
		}
		if c.StorageClass != a.StorageClass() && (c.StorageClass != "" || !itself) {
			a.SetStorageClass(c.StorageClass)
		}
	}
	if c.Redirect != nil {
		if a[WebsiteRedirect] = *c.Redirect; *c.Redirect == "" {
			delete(a, WebsiteRedirect)
		}
	}
	a.setKey(c.Encryption)
	return a
}

// Move gives an object a new bucket and key. The function source looks up the object, as Copy.Source does. The
// object keeps its data and metadata, except for its ACL and its Object Lock settings. Its modification time is
// updated, so that a client that has cached another object under the new key notices the change. In a versioned
// bucket, the source version remains and is hidden by a delete marker.
//
// The precondition applies to the object that the move replaces.
func (s *Service) Move(
	ctx context.Context, to Target, guard metadata.Condition, source func(context.Context) (metadata.Object, error),
) (metadata.Object, error) {
	return findAndCommit(ctx, source, func(source metadata.Object) (metadata.Object, error) {
		if source.Bucket == to.Bucket && source.Key == to.Key {
			if versioned, err := s.isVersioned(ctx, to.Bucket); !versioned {
				return source, cmp.Or(err, guard.Judge(&source))
			}
		}
		return s.move(ctx, source, to, guard, "")
	})
}

// move commits a move, provided that the source is unchanged and the precondition `guard` holds for the
// destination. receipt identifies a request of Service.Rename, or is empty. It is stored with the object, so that
// Rename can recognize a retry of that request.
//
// If the source is a stub, whose data a migration has not fetched yet, move only fetches the data. It then returns
// metadata.ErrObjectChanged, so that the caller starts over.
func (s *Service) move(ctx context.Context, source metadata.Object, to Target, guard metadata.Condition, receipt string) (metadata.Object, error) {
	if source.Stub != metadata.NoStub {
		return source, s.fill(ctx, source)
	}
	if err := s.admitPlain(ctx, to.Bucket, source.Headers, source.DataKey, plainSource); err != nil {
		return source, err
	}
	if err := s.admitCustomerKey(ctx, to.Bucket, to.Bucket != source.Bucket && Attributes(source.Headers).Encrypted()); err != nil {
		return source, err
	}
	optional, err := source.Optional, error(nil)
	optional.PublicRead, optional.UploadACL, optional.UploadIf, optional.Lock = false, "", metadata.Condition{}, metadata.Lock{}
	if optional.DataKey, err = s.movedDataKey(ctx, source, to.Bucket); err != nil {
		return source, err
	}
	headers := metadata.Headers{}
	maps.Copy(headers, source.Headers)
	if delete(headers, renameAttribute); receipt != "" {
		headers[renameAttribute] = receipt
	}
	return s.cfg.Registry.CopyObject(ctx, metadata.CopyObject{
		Source: source, Bucket: to.Bucket, Key: to.Key, Headers: headers, Modified: s.cfg.Now(), Move: true, Optional: optional, If: guard,
	})
}

// copyBytes copies an object by reading and rewriting its data. That is necessary if the copy cannot share the
// source's parts, which is the case in these situations:
//
//   - The source is appendable, so its list of parts can still change.
//   - The source is a migration stub, which has no parts yet.
//   - The source or the copy uses SSE-C, or the copy encrypts an unencrypted source.
//   - The copy needs a different checksum algorithm.
func (s *Service) copyBytes(ctx context.Context, source metadata.Object, d Draft, c Copy) (metadata.Object, error) {
	if err := c.checkSize(source); err != nil {
		return source, err
	}
	d.MaxSize = c.MaxSize
	opened, err := s.openSource(ctx, source, c.SourceByID)
	if err != nil {
		return metadata.Object{}, err
	}
	if err := opened.Unlock(c.SourceKey); err != nil {
		return metadata.Object{}, err
	}
	if opened, err = opened.withKMSKey(ctx); err != nil { // before the write reserves memory
		return metadata.Object{}, err
	}
	p, done := opened.payload(ctx, Span{0, source.Size})
	defer done()
	p.Key = c.Encryption
	// The copy is not a multipart object, so it cannot inherit a checksum that was combined from the checksums of
	// the source's parts. Compute a new one.
	if err := p.sum(cmp.Or(c.Checksum, source.Checksum.Algorithm)); err != nil {
		return metadata.Object{}, err
	}
	// Mark this Put as a copy in the change feed. Clients rename an object by copying it and deleting the source.
	// Replication uses the mark to recognize such a rename, so that it does not delete the old key at the
	// destination before the new key has arrived there.
	if origin := metadata.OriginOf(ctx); s.cfg.Registry.Require(metadata.Version9) == nil {
		origin.Cause = metadata.CauseCopy
		ctx = metadata.WithOrigin(ctx, origin)
	}
	return s.Put(ctx, d, p)
}

// openSource opens the source of a copy. It returns metadata.ErrObjectChanged if that has changed since it was looked up.
func (s *Service) openSource(ctx context.Context, source metadata.Object, byID bool) (*Reader, error) {
	from := Target{Bucket: source.Bucket, Key: source.Key, Judge: s.NewJudge(ctx)}
	if byID {
		from.VersionID = source.Version()
	}
	opened, err := s.Read(ctx, from)
	if IsAbsent(err) {
		// The source was deleted after it was looked up. Make findAndCommit call Copy.Source again, which decides whether
		// the client is told "not found" or "access denied".
		err = metadata.ErrObjectChanged
	}
	if err != nil {
		return nil, err
	}
	if now := opened.Info(); now.ID != source.ID || now.VersionID != source.VersionID || now.ETag != source.ETag || !maps.Equal(now.Tags, source.Tags) {
		return nil, metadata.ErrObjectChanged
	}
	return opened, nil
}

// CopyPart is like UploadPartCopy, but looks up the upload first.
func (s *Service) CopyPart(ctx context.Context, ref metadata.UploadRef, number layout.PartNumber, source *Reader, bytes string, encryption *CustomerKey) (metadata.Part, Span, error) {
	u, err := s.cfg.Registry.UploadOpen(ctx, ref)
	if err != nil {
		return metadata.Part{}, Span{0, source.info.Size}, err
	}
	return s.UploadPartCopy(ctx, u, number, source, bytes, encryption)
}

// UploadPartCopy stores a range of the source object as a part of an upload, and returns the part and the range.
// The argument `bytes` is an HTTP range, or "" for the whole object. The data is always rewritten, because a part
// cannot share the chunks of another part. An unencrypted upload inherits the server-side encryption of the source.
func (s *Service) UploadPartCopy(ctx context.Context, u metadata.Upload, number layout.PartNumber, source *Reader, bytes string, encryption *CustomerKey) (metadata.Part, Span, error) {
	copied := Span{0, source.info.Size}
	key, err := s.partKey(ctx, u, encryption)
	if err != nil {
		return metadata.Part{}, copied, err
	}
	if bytes != "" {
		var ok bool
		if copied, ok = ParseRange(bytes, source.info.Size); !ok {
			return metadata.Part{}, copied, ErrRange
		}
	}
	if copied.Length > metadata.MaxPartSize {
		return metadata.Part{}, copied, Refuse(front.ErrBodyTooLarge, "A part cannot be larger than 5 GiB")
	}
	if source, err = source.withKMSKey(ctx); err != nil { // before the write reserves memory
		return metadata.Part{}, copied, err
	}
	if key == nil {
		if key, err = s.inheritKey(ctx, u, source.info); err != nil {
			return metadata.Part{}, copied, err
		}
	}
	p, done := source.payload(ctx, copied)
	defer done()
	p.Key = key
	part, err := s.storePart(ctx, u, number, p)
	return part, copied, err
}

// FirstSource finds the source of a copy whose name in the request is ambiguous. The argument `readings` lists the
// possible interpretations of the name, the most likely first. FirstSource calls the function `open` for each
// interpretation, and returns the first result that exists and that the client may read. If there is no such
// result, it returns the error for the first interpretation.
func FirstSource[N, T any](readings []N, open func(N) (T, error)) (found T, err error) {
	var first error
	for _, reading := range readings {
		if found, err = open(reading); err == nil {
			return found, nil
		}
		if first == nil {
			first = err
		}
		if !IsAbsent(err) && !errors.Is(err, metadata.ErrBucketNotFound) && !errors.Is(err, ErrDenied) {
			// after any other error, it is unknown whether this object exists, so do not try the next
			// interpretation
			return found, err
		}
	}
	return found, first
}
