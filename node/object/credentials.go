package object

import (
	"context"

	"github.com/partstore/partstore/node/auth/iam"
)

// Keyring looks up access keys.
type Keyring interface {
	// Credential returns the credential of an access key ID; ok is false if
	// there is no such key.
	Credential(ctx context.Context, accessKeyID string) (c iam.Credential, ok bool, err error)
}
