package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

var errCustomerKeysBlocked = Refuse(ErrDenied, "This bucket has blocked uploads that are encrypted with a customer-provided key (SSE-C). Upload without that key.")

// admitCustomerKey refuses a write that uses a customer-provided key (SSE-C) if the bucket's settings block such
// keys. The argument `used` says whether the write has such a key. The setting is read linearizably, so a change
// to it takes effect on every node as soon as the change is acknowledged.
func (s *Service) admitCustomerKey(ctx context.Context, bucket string, used bool) error {
	if !used {
		return nil
	}
	document, err := s.cfg.Registry.Setting(ctx, bucket, metadata.SettingBlockedEncryption)
	if err == nil && metadata.ReadBlockedEncryption(document).CustomerKeys {
		return errCustomerKeysBlocked
	}
	return err
}
