package object

import (
	"context"

	"github.com/partstore/partstore/internal/identity"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// Credential is what an access key stands for.
type Credential struct {
	ID     string // of the access key
	Secret string
	Owner  string // user ID, such as "usr-root"

	Identity *policy.Identity // nil for an ordinary key
	Session  *Session         // nil unless the credential is temporary

	Refresher *Refresher // nil for a key that a Keyring finds
}

// A Refresher belongs to a credential that comes from a token.
type Refresher struct {
	// Refresh returns the credential with its present permissions, even if the token has expired.
	// ok is false if it has been revoked.
	Refresh func(context.Context) (c Credential, ok bool, err error)
}

// Session describes temporary credentials for the access log.
type Session struct {
	ParentKey string // the ID of the access key that requested them; empty for a web identity
	Name      string
	Subject   string // of a web identity
}

// WriterTo is the user whose the things are that a caller, nil for nobody known, makes in
// a bucket. "" is the owner of the bucket: his are also those that nobody known makes.
func (c *Credential) WriterTo(b metadata.BucketRights) string {
	if c == nil || c.Owner == b.Owner {
		return ""
	}
	return c.Owner
}

// BucketOwner is the owner of the buckets that the caller creates.
func (c *Credential) BucketOwner() string {
	if c.Identity != nil && c.Identity.Restricted {
		return identity.Root
	}
	return c.Owner
}

// Keyring finds access keys.
type Keyring interface {
	// Credential returns the credential of an access key ID; ok is false if
	// there is no such key.
	Credential(ctx context.Context, accessKeyID string) (c Credential, ok bool, err error)
}
