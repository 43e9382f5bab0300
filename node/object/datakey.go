package object

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/sealing"
)

// This file manages the keys for SSE-S3, which is encryption with keys that the server manages. Each object or
// upload that uses SSE-S3 has a random data key. The data key encrypts the object's data in the same way as a
// customer-provided (SSE-C) key does; see encryption.go.
//
// The data key is stored with the object in the registry. There it is itself encrypted ("sealed") with one of the
// cluster's key-encryption keys, which are in Config.Sealing. Copies and moves that share an object's data also
// share its data key.

// encrypts reports whether a write to a bucket gets a data key. It does if the client has asked for SSE-S3, or if
// the node or the bucket has default encryption. customer is the write's SSE-C key, or nil. A write with an SSE-C
// key never gets a data key.
func (s *Service) encrypts(ctx context.Context, bucket string, asked bool, customer *CustomerKey) (bool, error) {
	if asked || s.cfg.DefaultEncryption || customer != nil {
		return customer == nil, nil
	}
	return s.cfg.Registry.Encrypts(ctx, bucket)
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
	if err == nil && (encrypts || s.cfg.DefaultEncryption && advice == plainAppend) {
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

// newDataKey generates a data key for the given upload, and returns it both in plaintext and sealed. If SSE-S3 is
// unavailable it returns an error, so a write that needs encryption is never stored unencrypted.
func (s *Service) newDataKey(of layout.UploadID) (*CustomerKey, []byte, error) {
	if err := s.CanEncrypt(); err != nil {
		return nil, nil, err
	}
	var key sealing.DataKey
	_, _ = rand.Read(key[:]) // never fails
	sealed, err := s.cfg.Sealing.SealDataKey(of, key)
	return (*CustomerKey)(&key), sealed, err
}

// renewSeal returns the data key of o, sealed with the newest key-encryption key, or nil if o has no data key.
//
// Copies and moves store this result instead of o.DataKey, because of key rotation. A rotation scans all objects
// once and seals their data keys with the newest key-encryption key. The scan misses a copy that is created under
// a name that the scan has already passed. If that copy stored o.DataKey unchanged, it could still need the old
// key-encryption key after the rotation.
func (s *Service) renewSeal(o metadata.Object) ([]byte, error) {
	if len(o.DataKey) == 0 {
		return nil, nil
	}
	sealed, err := s.cfg.Sealing.ResealDataKey(o.ID, o.DataKey)
	if err != nil {
		return nil, unavailableIfNoKey(err)
	}
	if sealed == nil {
		sealed = o.DataKey
	}
	return sealed, nil
}

// openDataKey decrypts the sealed data key of the given object or upload. It returns nil if sealed is empty.
func (s *Service) openDataKey(of layout.UploadID, sealed []byte) (*CustomerKey, error) {
	if len(sealed) == 0 {
		return nil, nil
	}
	key, err := s.cfg.Sealing.OpenDataKey(of, sealed)
	return (*CustomerKey)(&key), unavailableIfNoKey(err)
}

// unavailableIfNoKey wraps err in metadata.ErrUnavailable if this node lacks the required key-encryption key. The
// object itself is intact, and another node may be able to read it.
func unavailableIfNoKey(err error) error {
	if errors.Is(err, sealing.ErrNoKey) {
		return fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return err
}
