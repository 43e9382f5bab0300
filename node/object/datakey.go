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

// What the service encrypts by itself has a random data key for each object or upload. It
// lies in their row, sealed, and takes the place of a customer's key. It stays with the
// payload: copies and moves that share the payload share it.

// encrypts reports whether what is written to a bucket gets a data key: if the client asks
// for one, or the bucket does, and the customer has no key of his own.
func (s *Service) encrypts(ctx context.Context, bucket string, asked bool, customer *CustomerKey) (bool, error) {
	if asked || s.cfg.DefaultEncryption || customer != nil {
		return customer == nil, nil
	}
	return s.cfg.Registry.Encrypts(ctx, bucket)
}

// admitPlain is for writes that continue or move something stored earlier, and so cannot get
// a data key. It refuses them if that is unencrypted and the bucket has default encryption.
func (s *Service) admitPlain(ctx context.Context, bucket string, h metadata.Headers, dataKey []byte, advice string) error {
	if len(dataKey) > 0 || Attributes(h).Encrypted() {
		return nil
	}
	encrypts, err := s.cfg.Registry.Encrypts(ctx, bucket)
	// Config.DefaultEncryption lets open uploads finish, and a move stores no new data.
	if err == nil && (encrypts || s.cfg.DefaultEncryption && advice == plainAppend) {
		err = Refuse(ErrInvalid, "The bucket has default encryption, and %s", advice)
	}
	return err
}

// What admitPlain tells the client.
const (
	plainSource = "the source of the move is not encrypted. Copy the object, then delete the source."
	plainAppend = "this appendable object is not encrypted. Append to a new object."
	plainUpload = "this upload was started without encryption. Abort it and upload the object again."
)

// CanEncrypt returns nil if there can be data keys.
func (s *Service) CanEncrypt() error {
	if len(s.cfg.Sealing) == 0 {
		return ErrNoSealingKey
	}
	return s.cfg.Registry.Require(metadata.Version2)
}

// newDataKey makes the data key of an upload that is about to begin. Who asks for one gets
// one or an error, never plain storage.
func (s *Service) newDataKey(of layout.UploadID) (*CustomerKey, []byte, error) {
	if err := s.CanEncrypt(); err != nil {
		return nil, nil, err
	}
	var key sealing.DataKey
	_, _ = rand.Read(key[:]) // never fails
	sealed, err := s.cfg.Sealing.SealDataKey(of, key)
	return (*CustomerKey)(&key), sealed, err
}

// renewSeal seals the data key of an object with the newest sealing key, if another one did.
// So nothing that is copied or moved keeps an older one in use, and whoever goes through the
// rows to seal all anew finds them behind him as he left them.
func (s *Service) renewSeal(o metadata.Object) ([]byte, error) {
	if len(o.DataKey) == 0 {
		return nil, nil
	}
	sealed, err := s.cfg.Sealing.ResealDataKey(o.ID, o.DataKey)
	if err != nil {
		return nil, lacking(err)
	}
	if sealed == nil {
		sealed = o.DataKey
	}
	return sealed, nil
}

// openDataKey returns the data key of an object or an upload, nil if it has none.
func (s *Service) openDataKey(of layout.UploadID, sealed []byte) (*CustomerKey, error) {
	if len(sealed) == 0 {
		return nil, nil
	}
	key, err := s.cfg.Sealing.OpenDataKey(of, sealed)
	return (*CustomerKey)(&key), lacking(err)
}

// lacking says that an object is good, and that it is this node that lacks a sealing key.
func lacking(err error) error {
	if errors.Is(err, sealing.ErrNoKey) {
		return fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return err
}
