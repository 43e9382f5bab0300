package object

import (
	"cmp"
	"context"
	"errors"
	"maps"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/front"
)

// maxCopyTries bounds how often a copy is judged anew because its source
// changed meanwhile.
const maxCopyTries = 8

// Copy is what a client wants of the copy of an object.
type Copy struct {
	Bucket, Key string
	// Source finds the object to be copied and lets in who may have it copied as it is
	// now. It is asked again if that changes before the copy is there.
	Source func(context.Context) (metadata.Object, error)
	// SourceByID says that the request names a version of the source, which may be noncurrent.
	SourceByID bool
	// SourceKey is the customer's key of the source, nil if it has none.
	SourceKey *CustomerKey

	// Attributes of the copy; nil: those of the source, but for the storage class.
	Attributes Attributes
	// StorageClass is that of the copy if Attributes is nil. "" is Standard, and no change
	// if an object is copied to itself.
	StorageClass string
	// Redirect is the WebsiteRedirect of the copy, "" for none; nil leaves it to Attributes.
	Redirect *string
	// Tags of the copy; nil: those of the source.
	Tags metadata.Tags
	// Owner is the user who makes the copy, "" for the owner of its bucket.
	Owner string
	// If is what must hold of the object that the copy replaces.
	If metadata.Condition
	// Checksum is the algorithm of the copy's checksum; 0: the source's.
	Checksum checksum.Algorithm
	// Encryption is the customer's key that the copy is to be encrypted with, or nil.
	Encryption *CustomerKey
	// Encrypt asks for a data key. The copy of an object that has one always has one.
	Encrypt bool
	// PublicRead is the ACL of the copy, which never inherits that of its source.
	PublicRead bool
	// Lock is the retention and legal hold of the copy, which never inherits them either.
	Lock metadata.Lock
	// MaxSize limits the size of the source. Default: 5 GiB.
	MaxSize int64
	// ShareAnySize lifts that limit for a copy that shares the data of its source.
	ShareAnySize bool
}

// checkSize refuses a source that is larger than MaxSize.
func (c Copy) checkSize(source metadata.Object) error {
	if limit := cmp.Or(c.MaxSize, metadata.MaxPartSize); source.Size > limit {
		return Refuse(front.ErrBodyTooLarge, "The source is larger than %.6g GiB: copy it in parts", float64(limit)/(1<<30))
	}
	return nil
}

// Copy makes an object of another one, or gives one other attributes.
func (s *Service) Copy(ctx context.Context, c Copy) (metadata.Object, error) {
	if err := cmp.Or(s.admitLock(ctx, c.Bucket, c.Lock), s.admitCustomerKey(ctx, c.Bucket, c.Encryption != nil)); err != nil {
		return metadata.Object{}, err
	}
	return s.copyFrom(ctx, c.Source, func(source metadata.Object) (metadata.Object, error) {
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
		encrypt, err := s.encrypts(ctx, c.Bucket, c.Encrypt, c.Encryption)
		if err != nil {
			return source, err
		}
		encrypt = encrypt && len(source.DataKey) == 0
		summed := c.Checksum == 0 || c.Checksum == source.Checksum.Algorithm
		if itself && !encrypt && summed && maps.Equal(a, Attributes(source.Headers)) && maps.Equal(tags, source.Tags) && c.PublicRead == source.PublicRead {
			if versioned, err := s.isVersioned(ctx, c.Bucket); !versioned {
				return source, cmp.Or(err, c.If.Judge(&source)) // nothing would change
			}
		}
		if source.Appendable || source.Stub != metadata.NoStub || encrypt || c.Encryption != nil || c.SourceKey != nil || !summed {
			return s.copyBytes(ctx, source, Draft{Bucket: c.Bucket, Key: c.Key, Attributes: a, Optional: optional, If: c.If, Encrypt: encrypt || len(source.DataKey) > 0}, c)
		}
		if optional.DataKey, err = s.renewSeal(source); err != nil {
			return source, err
		}
		return s.cfg.Registry.CopyObject(ctx, metadata.CopyObject{
			Source: source, SourceByID: c.SourceByID && s.hasVersions(), // before, only "null" exists
			Bucket: c.Bucket, Key: c.Key, Headers: metadata.Headers(a), Modified: s.cfg.Now(), Optional: optional, If: c.If,
		})
	})
}

// attributes are those of the copy.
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

// Move gives an object another key, with everything it has but its ACL and its lock. It is modified
// by that: whoever has seen another object under the key must notice. In a versioned bucket the
// source stays behind a delete marker.
func (s *Service) Move(ctx context.Context, bucket, key string, source func(context.Context) (metadata.Object, error)) (metadata.Object, error) {
	return s.copyFrom(ctx, source, func(source metadata.Object) (metadata.Object, error) {
		if source.Bucket == bucket && source.Key == key {
			if versioned, err := s.isVersioned(ctx, bucket); !versioned {
				return source, err
			}
		}
		return s.move(ctx, source, Target{Bucket: bucket, Key: key}, metadata.Condition{}, "")
	})
}

// move commits a move if the source is unchanged and guard holds for the destination.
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
	optional.PublicRead, optional.UploadACL, optional.Lock = false, "", metadata.Lock{}
	if optional.DataKey, err = s.renewSeal(source); err != nil {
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

// copyFrom finds the source and has it copied: all of it again, if it was changed in
// between.
func (s *Service) copyFrom(ctx context.Context, find func(context.Context) (metadata.Object, error), copy func(source metadata.Object) (metadata.Object, error)) (metadata.Object, error) {
	for try := 1; ; try++ {
		source, err := find(ctx)
		if err != nil {
			return metadata.Object{}, err
		}
		o, err := copy(source)
		if !errors.Is(err, metadata.ErrObjectChanged) || try == maxCopyTries {
			return o, err
		}
	}
}

// copyBytes copies an object whose parts cannot be shared, because they will be
// more by the next append, because a copy has another key, or because it is a stub.
func (s *Service) copyBytes(ctx context.Context, source metadata.Object, d Draft, c Copy) (metadata.Object, error) {
	if err := c.checkSize(source); err != nil {
		return source, err
	}
	d.MaxSize = c.MaxSize
	from := Target{Bucket: source.Bucket, Key: source.Key, Judge: s.NewJudge(ctx)}
	if c.SourceByID {
		from.VersionID = source.Version()
	}
	opened, err := s.Read(ctx, from)
	if IsAbsent(err) {
		err = metadata.ErrObjectChanged // Source decides what the caller may learn
	}
	if err != nil {
		return metadata.Object{}, err
	}
	if now := opened.Info(); now.ID != source.ID || now.VersionID != source.VersionID || now.ETag != source.ETag || !maps.Equal(now.Tags, source.Tags) {
		return metadata.Object{}, metadata.ErrObjectChanged
	}
	if err := opened.Unlock(c.SourceKey); err != nil {
		return metadata.Object{}, err
	}
	p, done := opened.payload(ctx, Span{0, source.Size})
	defer done()
	p.Key = c.Encryption
	// The copy has no parts: one that was of the parts' own has to be computed anyway.
	if err := p.sum(cmp.Or(c.Checksum, source.Checksum.Algorithm)); err != nil {
		return metadata.Object{}, err
	}
	if origin := metadata.OriginOf(ctx); s.cfg.Registry.Require(metadata.Version9) == nil { // replication must see that it may be a rename
		origin.Cause = metadata.CauseCopy
		ctx = metadata.WithOrigin(ctx, origin)
	}
	return s.Put(ctx, d, p)
}

// CopyPart is UploadPartCopy for a caller that has not read the upload.
func (s *Service) CopyPart(ctx context.Context, ref metadata.UploadRef, number layout.PartNumber, source *Reader, bytes string, encryption *CustomerKey) (metadata.Part, Span, error) {
	u, err := s.cfg.Registry.UploadOpen(ctx, ref)
	if err != nil {
		return metadata.Part{}, Span{0, source.info.Size}, err
	}
	return s.UploadPartCopy(ctx, u, number, source, bytes, encryption)
}

// UploadPartCopy makes a part of an upload of a range of an object, "" for all of it, and says
// which bytes that were. They are written anew: a part is on other stores than any other.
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
	p, done := source.payload(ctx, copied)
	defer done()
	p.Key = key
	part, err := s.storePart(ctx, u, number, p)
	return part, copied, err
}

// FirstSource opens the object that a name means, by the first of its readings under which
// there is one that the caller may read. Of the errors it returns the first: that of the
// likeliest reading.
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
			return found, err // it is not known whether there is one
		}
	}
	return found, first
}
