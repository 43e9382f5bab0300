package object

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// This file manages the keys for SSE-S3 and SSE-KMS, which encrypt with keys that the server manages. Each object
// or upload that uses them has a random data key. The data key encrypts the object's data in the same way as a
// customer-provided (SSE-C) key does; see encryption.go.
//
// The data key is stored with the object in the registry. There it is itself encrypted ("sealed"): for SSE-S3 with
// one of the cluster's key-encryption keys, which are in Config.Sealing, and for SSE-KMS with a named key from
// Config.KMS. Copies and moves that share an object's data also share its data key, but each can seal it
// differently.

// requestedSSE combines the two fields in which a caller can ask for encryption.
func requestedSSE(m sse.Mode, encrypt bool) sse.Mode {
	if encrypt && !m.Encrypts() {
		return sse.Mode{Algorithm: sse.S3}
	}
	return m
}

// chooseSSE returns the encryption of a write. That is the first of these that encrypts: the requested one, the
// bucket's default, that of the source of a copy, and the node's default. customer is the write's SSE-C key, or
// nil. A write with an SSE-C key never gets a data key.
func (s *Service) chooseSSE(ctx context.Context, bucket string, requested, source sse.Mode, customer *CustomerKey) (m sse.Mode, err error) {
	if customer != nil {
		return sse.Mode{}, nil
	}
	if m = requested; !m.Encrypts() {
		m, err = s.cfg.Registry.DefaultEncryption(ctx, bucket)
	}
	if !m.Encrypts() {
		m = source
	}
	if err == nil && !m.Encrypts() {
		var encrypts bool
		encrypts, err = s.encryptsByDefault(ctx)
		m = requestedSSE(m, encrypts)
	}
	if err != nil || !m.IsKMS() {
		return m, err
	}
	return s.ResolveKMSKey(ctx, m)
}

// ResolveKMSKey returns the SSE-KMS mode m with the default key if it names none. It returns an error if the
// caller cannot use the key.
func (s *Service) ResolveKMSKey(ctx context.Context, m sse.Mode) (sse.Mode, error) {
	if s.cfg.KMS == nil {
		return m, ErrNoSealingKey
	}
	return s.cfg.KMS.Resolve(ctx, m)
}

// CheckKMSKey returns an error if o uses SSE-KMS, and the user of ctx cannot decrypt it now.
func (s *Service) CheckKMSKey(ctx context.Context, o *metadata.Object) error {
	if !sse.Of(o.DataKey).IsKMS() {
		return nil
	}
	_, err := s.openDataKey(ctx, o.ID, o.DataKey)
	return err
}

// KMSKeyLost reports whether o uses SSE-KMS with a key that was deleted.
func (s *Service) KMSKeyLost(ctx context.Context, o *metadata.Object) (bool, error) {
	h, _, isKMS := sse.SplitDataKey(o.DataKey)
	if !isKMS {
		return false, nil
	}
	if s.cfg.KMS == nil {
		return false, ErrNoSealingKey
	}
	return s.cfg.KMS.Lost(ctx, h)
}

// checkRevoked is a cheaper CheckKMSKey for data that has the encryption m. It does not call the key service.
func (s *Service) checkRevoked(ctx context.Context, m sse.Mode) error {
	if !m.IsKMS() || s.cfg.KMS == nil {
		return nil
	}
	return s.cfg.KMS.Revoked(ctx, m)
}

// VisibleSSE returns m as the caller may see it: without the key ID, unless the caller may use the key. As at
// Amazon, only the response to a write has the encryption context, so it is always removed.
func (s *Service) VisibleSSE(ctx context.Context, m sse.Mode) sse.Mode {
	if m.Context = ""; m.IsKMS() && (s.cfg.KMS == nil || !s.cfg.KMS.Visible(ctx, m)) {
		m.KeyID = ""
	}
	return m
}

// admitPlain checks a write that builds on existing data: an append, a move, or a request that continues a
// multipart upload. Such a write cannot encrypt data that is already stored. admitPlain therefore refuses the
// write if the existing data is unencrypted and the bucket has default encryption. h and dataKey describe the
// existing data. advice is the text for the error message: plainSource, plainAppend or plainUpload.
func (s *Service) admitPlain(ctx context.Context, bucket string, h metadata.Headers, dataKey []byte, advice string) error {
	if len(dataKey) > 0 || Attributes(h).Encrypted() {
		return nil
	}
	encrypts, err := s.cfg.Registry.Encrypts(ctx, bucket)
	// Unlike a bucket's default encryption, the node-wide Config.DefaultEncryption blocks only appends. It lets
	// open uploads finish, and it allows a move, which stores no new data.
	if err == nil && !encrypts && advice == plainAppend {
		encrypts, err = s.encryptsByDefault(ctx)
	}
	if err == nil && encrypts {
		err = Refuse(ErrInvalid, "The bucket has default encryption, and %s", advice)
	}
	return err
}

// The advice that admitPlain gives to the client.
const (
	plainSource = "the source of the move is not encrypted. Copy the object, then delete the source."
	plainAppend = "this appendable object is not encrypted. Append to a new object."
	plainUpload = "this upload was started without encryption. Abort it and upload the object again."
)

// CanEncrypt returns nil if SSE-S3 is available: this node has a key-encryption key, and the cluster version
// supports it.
func (s *Service) CanEncrypt() error {
	if len(s.cfg.Sealing) == 0 {
		return ErrNoSealingKey
	}
	return s.cfg.Registry.Require(metadata.Version2)
}

// keyForWrite returns the key that encrypts new data, and the sealed data key to store with it. With SSE-C, the key
// is customer and nothing is stored. Both results are nil for an unencrypted write. If the encryption is
// unavailable it returns an error, so a write that needs encryption is never stored unencrypted.
func (s *Service) keyForWrite(ctx context.Context, bucket string, of layout.UploadID, requested sse.Mode, customer *CustomerKey) (*CustomerKey, []byte, error) {
	m, err := s.chooseSSE(ctx, bucket, requested, sse.Mode{}, customer)
	if err != nil || !m.Encrypts() {
		return customer, nil, err
	}
	var key CustomerKey
	_, _ = rand.Read(key[:]) // never fails
	sealed, err := s.sealDataKey(ctx, m, of, &key)
	return &key, sealed, err
}

// sealDataKey encrypts the data key of an upload as m says. It returns nil if m does not encrypt.
func (s *Service) sealDataKey(ctx context.Context, m sse.Mode, of layout.UploadID, key *CustomerKey) ([]byte, error) {
	switch {
	case !m.Encrypts():
		return nil, nil
	case m.IsKMS() && s.cfg.KMS == nil:
		return nil, ErrNoSealingKey
	case m.IsKMS():
		return s.cfg.KMS.Seal(ctx, m, of, sealing.DataKey(*key))
	}
	if err := s.CanEncrypt(); err != nil {
		return nil, err
	}
	return s.cfg.Sealing.SealDataKey(of, sealing.DataKey(*key))
}

// reseal returns the data key of o, sealed as m says with the newest key, or nil if o has no data key.
//
// Copies store this result instead of o.DataKey even if they keep the type of encryption, because of key rotation.
// A rotation of the key-encryption key scans all objects once and seals their data keys with the newest key. The
// scan misses a copy that is created under a name that the scan has already passed. If that copy stored o.DataKey
// unchanged, it could still need the old key-encryption key after the rotation.
func (s *Service) reseal(ctx context.Context, o metadata.Object, m sse.Mode) ([]byte, error) {
	if !m.IsKMS() && !sse.Of(o.DataKey).IsKMS() && s.cfg.Sealing.SealedByFirst(o.DataKey) {
		return o.DataKey, nil
	}
	key, err := s.openDataKey(ctx, o.ID, o.DataKey)
	if err != nil || key == nil {
		return nil, err
	}
	return s.sealDataKey(ctx, m, o.ID, key)
}

// movedDataKey returns the sealed data key for o after a move to a bucket. The object keeps its encryption, unless
// it enters a bucket whose default is SSE-KMS.
func (s *Service) movedDataKey(ctx context.Context, o metadata.Object, bucket string) ([]byte, error) {
	m := sse.Of(o.DataKey)
	if m.Encrypts() && bucket != o.Bucket {
		switch byDefault, err := s.cfg.Registry.DefaultEncryption(ctx, bucket); {
		case err != nil:
			return nil, err
		case byDefault.IsKMS():
			m = byDefault
		}
	}
	return s.reseal(ctx, o, m)
}

// openDataKey decrypts the sealed data key of the given object or upload. It returns nil if sealed is empty.
func (s *Service) openDataKey(ctx context.Context, of layout.UploadID, sealed []byte) (*CustomerKey, error) {
	if !sse.Of(sealed).IsKMS() {
		return s.openS3DataKey(of, sealed)
	}
	if s.cfg.KMS == nil {
		return nil, ErrNoSealingKey
	}
	key, err := s.cfg.KMS.Open(ctx, of, sealed)
	return (*CustomerKey)(&key), err
}

// openS3DataKey is openDataKey for anything but SSE-KMS.
func (s *Service) openS3DataKey(of layout.UploadID, sealed []byte) (*CustomerKey, error) {
	if len(sealed) == 0 {
		return nil, nil
	}
	key, err := s.cfg.Sealing.OpenDataKey(of, sealed)
	if errors.Is(err, sealing.ErrNoKey) { // the object itself is intact, and another node may be able to read it
		err = fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return (*CustomerKey)(&key), err
}

// withKMSKey returns o, or for SSE-KMS a copy of o that has the data key. That key is decrypted only when data is
// read, so an object's metadata stays available without it.
func (o *Reader) withKMSKey(ctx context.Context) (*Reader, error) {
	if o.key != nil || !sse.Of(o.info.DataKey).IsKMS() {
		return o, nil
	}
	unlocked := *o
	var err error
	unlocked.key, err = o.service.openDataKey(ctx, o.info.ID, o.info.DataKey)
	return &unlocked, err
}
