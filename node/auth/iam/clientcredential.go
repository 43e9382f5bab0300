package iam

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Credential is an access key with its secret, its user and its permissions.
type Credential struct {
	ID     string // the access key ID
	Secret string
	Owner  string // user ID, such as "usr-root"

	Identity *policy.Identity // the policies that grant or limit the permissions of this credential; nil if there are none
	Session  *Session         // nil unless the credential is temporary

	Refresher *Refresher // set only for a credential that was derived from a token; nil for a key that a Keyring returns
}

// A Refresher reloads a credential that was derived from a token, such as a session token. Such a credential
// cannot be looked up in a Keyring. A long request uses the Refresher to check its permissions again before it
// commits.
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

// WriterTo returns the owner to record for objects and uploads that the holder of c creates in the bucket b. The
// result "" stands for the bucket's owner. c is nil for an anonymous caller, whose objects also belong to the
// bucket's owner.
func (c *Credential) WriterTo(b metadata.BucketPermissions) string {
	if c == nil || c.Owner == b.Owner {
		return ""
	}
	return c.Owner
}

// BucketOwner returns the owner of the buckets that the holder of c creates, which is normally c.Owner. A
// restricted user, who has only the permissions that policies and ACLs grant, cannot own buckets, so the result is
// then the root user.
func (c *Credential) BucketOwner() string {
	if c.Identity != nil && c.Identity.Restricted {
		return RootID
	}
	return c.Owner
}
