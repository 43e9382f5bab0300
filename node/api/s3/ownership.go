package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

const ownershipHeader = "X-Amz-Object-Ownership"

type ownershipControls struct {
	XMLName   xml.Name           `xml:"OwnershipControls"`
	Space     string             `xml:"xmlns,attr,omitempty"`
	Ownership metadata.Ownership `xml:"Rule>ObjectOwnership"`
}

// checkOwnership refuses an unknown value with the given code.
func checkOwnership(o metadata.Ownership, code signature.Code) error {
	if o != metadata.OwnerEnforced && !o.EnablesACLs() {
		return object.Refuse(code, "The object ownership must be %s, %s or %s", metadata.OwnerEnforced, metadata.OwnerPreferred, metadata.ObjectWriter)
	}
	return nil
}

// refreshOwnership replaces the bucket's ownership, which may be a second old, by the current one.
func (c *call) refreshOwnership(ctx context.Context) error {
	document, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingOwnership)
	if err != nil {
		return err
	}
	if c.bucket.Ownership = metadata.ReadOwnership(document); c.bucket.Ownership.EnablesACLs() {
		c.bucket.Public, err = c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingPublicAccess)
	}
	return err
}

func (c *call) getOwnership(ctx context.Context) error {
	if err := c.refreshOwnership(ctx); err != nil {
		return err
	}
	if c.bucket.Ownership == metadata.OwnershipDeleted {
		return unset[c.route.params]
	}
	return c.xml(ownershipControls{Space: namespace, Ownership: cmp.Or(c.bucket.Ownership, metadata.OwnerEnforced)})
}

func (c *call) putOwnership(ctx context.Context) error {
	var wanted ownershipControls
	if err := c.readXML(&wanted); err != nil {
		return err
	}
	if err := checkOwnership(wanted.Ownership, errMalformedXML); err != nil {
		return err
	}
	if wanted.Ownership == metadata.OwnerEnforced {
		acl, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingACL)
		if err != nil {
			return err
		}
		if Wrote(acl) {
			return object.Refuse(errACLWithOwnership, "The bucket has the ACL public-read. Set its ACL to private first.")
		}
	}
	return c.keep(ctx, wanted.Ownership.Document(), http.StatusOK)
}

// deleteOwnership disables ACLs. Tools such as Terraform then wait until GET returns 404.
func (c *call) deleteOwnership(ctx context.Context) error {
	err := c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: metadata.SettingOwnership, Document: metadata.OwnershipDeleted.Document()})
	if errors.Is(err, metadata.ErrNotYet) { // then ACLs cannot be enabled
		err = nil
	}
	return api.Empty(c.w, http.StatusNoContent, err)
}

// needToCreate is need for CreateBucket. As at Amazon, a setting in its headers needs the
// permission to change that setting.
func (c *call) needToCreate() policy.Need {
	need := policy.Needs(policy.CreateBucket, policy.S3CreateBucket)
	if metadata.Ownership(c.r.Header.Get(ownershipHeader)).EnablesACLs() {
		need.All = need.All.With(policy.S3PutBucketOwnershipControls)
	}
	if canned, _ := c.headerACL(); canned == publicRead && !c.ignoresACL() {
		need.All = need.All.With(policy.S3PutBucketAcl)
	}
	if locked, _ := readFlag(c.r.Header, lockBucketHeader); locked {
		need.All = need.All.With(policy.S3PutBucketObjectLockConfiguration, policy.S3PutBucketVersioning)
	}
	return need
}

// newOwnership returns the ownership that CreateBucket gives its bucket, "" for the default.
func (c *call) newOwnership() metadata.Ownership {
	ownership := metadata.Ownership(c.r.Header.Get(ownershipHeader))
	if ownership == "" && c.ACLHeaders == EnableACLHeaders {
		return metadata.ObjectWriter
	}
	return ownership
}

// initialSettings returns the ownership and the ACL that CreateBucket asks for, in the order in
// which to store them.
func (c *call) initialSettings(ctx context.Context) ([]object.Setting, error) {
	ownership := c.newOwnership()
	if err := checkOwnership(cmp.Or(ownership, metadata.OwnerEnforced), signature.InvalidArgument); err != nil {
		return nil, err
	}
	canned, err := c.headerACL()
	switch {
	case c.ignoresACL():
		return nil, nil
	case err != nil:
		return nil, err
	case canned == publicRead && ownership == "":
		return nil, errBucketWithoutACLs
	case canned == publicRead && ownership == metadata.OwnerEnforced:
		return nil, errACLWithOwnership
	case !ownership.EnablesACLs():
		return nil, nil
	}
	settings := []object.Setting{{Bucket: c.addr.bucket, Name: metadata.SettingOwnership, Document: ownership.Document()}}
	if canned == publicRead {
		settings = append(settings, object.Setting{Bucket: c.addr.bucket, Name: metadata.SettingACL, Document: publicListing()})
	}
	return settings, c.Objects.AdmitSetting(ctx, c.addr.bucket, metadata.SettingOwnership, ownership.Document())
}
