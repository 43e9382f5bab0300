package object

import (
	"context"

	"github.com/partstore/partstore/internal/identity"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// Credential is an access key with its secret, its user and its permissions.
type Credential struct {
	ID     string // the access key ID
	Secret string
	Owner  string // user ID, such as "usr-root"

	Identity *policy.Identity // identity policies and limits; nil if there are none
	Session  *Session         // nil unless the credential is temporary

	Refresher *Refresher // nil for a key that a Keyring returns
}

// A Refresher reloads a credential that was derived from a token, and therefore cannot be looked up in a Keyring.
type Refresher struct {
	// Refresh returns the credential with its current permissions, even if the token has expired. ok is false if
	// the credential has been revoked.
	Refresh func(context.Context) (c Credential, ok bool, err error)
}

// Session describes temporary credentials for the access log.
type Session struct {
	ParentKey string // ID of the access key that requested the session; empty for an OIDC login
	Name      string
	Subject   string // the subject of the OIDC token, if any
}

// WriterTo returns the owner to record for objects and uploads that the caller creates in the bucket b. The result
// "" stands for the bucket's owner. That is also the result for an anonymous caller, for which c is nil.
func (c *Credential) WriterTo(b metadata.BucketRights) string {
	if c == nil || c.Owner == b.Owner {
		return ""
	}
	return c.Owner
}

// BucketOwner returns the owner of the buckets that the caller creates: root for a restricted user, and otherwise
// the caller's own user.
func (c *Credential) BucketOwner() string {
	if c.Identity != nil && c.Identity.Restricted {
		return identity.Root
	}
	return c.Owner
}

// Keyring looks up access keys.
type Keyring interface {
	// Credential returns the credential of an access key ID; ok is false if
	// there is no such key.
	Credential(ctx context.Context, accessKeyID string) (c Credential, ok bool, err error)
}
