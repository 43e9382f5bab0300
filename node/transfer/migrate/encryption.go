package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
)

// StubSSE asks the source which encryption a stub has, and returns the one that it gets here.
func (m *Migrator) StubSSE(ctx context.Context, stub metadata.Object) (sse.Mode, error) {
	from, err := m.urgentSource(ctx, stub)
	if err != nil {
		return sse.Mode{}, err
	}
	there, err := from.Encryption(ctx, stub)
	if err != nil {
		return sse.Mode{}, err
	}
	return m.Store.MigratedSSE(ctx, stub.Bucket, there)
}

// admitRead refuses a client's read of a stub if the KMS key of its copy is disabled, or not granted to the client.
// It does not ask the key service, because the source does the decryption.
func (m *Migrator) admitRead(ctx context.Context, bucket string, from sse.Mode) error {
	local, err := m.Store.MigratedSSE(ctx, bucket, from)
	if err != nil || !local.IsKMS() {
		return err
	}
	if _, err = m.Store.ResolveKMSKey(ctx, local); errors.Is(err, metadata.ErrKMSKeyNotFound) {
		return kms.ErrDenied
	}
	return err
}

// noteReplacedKey tells the operator, once for each bucket and local key, that SSE-KMS objects do not keep their key.
func (m *Migrator) noteReplacedKey(bucket string, from, local sse.Mode) {
	if m.Warn == nil || !from.IsKMS() || local.IsKMS() && local.KeyName() == from.KeyName() {
		return
	}
	if _, told := m.warned.LoadOrStore([2]string{bucket, local.KeyName()}, true); told {
		return
	}
	if !local.IsKMS() {
		m.Warn(fmt.Sprintf("bucket %q: the migration stores SSE-KMS objects with SSE-S3, because the upgrade of this cluster is not finished", bucket))
		return
	}
	m.Warn(fmt.Sprintf("bucket %q: the migration encrypts SSE-KMS objects with the key %q, because their own key, such as %.140q, does not exist here",
		bucket, local.KeyName(), from.KeyName()))
}
