package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// This file reads the ACL that a request asks for, and decides whether it is accepted.

const (
	aclHeader        = "X-Amz-Acl"
	grantPrefix      = "X-Amz-Grant-"
	grantRead        = grantPrefix + "Read"
	grantFullControl = grantPrefix + "Full-Control"

	publicRead = "public-read"
)

var (
	errOtherGrant = object.Refuse(errACLNotSupported, "The only supported ACLs are private and public-read. Use a bucket policy to grant other access.")
	errACLBlocked = object.Refuse(object.ErrDenied, "BlockPublicAcls is enabled on this bucket, so a public ACL is not allowed.")
)

// sentACL is the result of reading an ACL.
type sentACL struct {
	canned string
	err    error
}

// requestedACL returns the canned ACL of the request, "" for none. Grants that make something
// public count as public-read, so that no policy condition can be avoided by spelling them out.
func (c *call) requestedACL() (string, error) {
	if c.route.params != "acl" || c.r.Method != http.MethodPut {
		return c.headerACL()
	}
	if c.acl == nil { // the body can be read only once
		canned, err := c.bodyACL()
		c.acl = &sentACL{canned, err}
	}
	return c.acl.canned, c.acl.err
}

// headerACL is requestedACL for the headers alone. It returns the ACL even with an error, because
// policy conditions also apply to headers that are ignored.
func (c *call) headerACL() (_ string, err error) {
	canned, granted := c.r.Header.Get(aclHeader), ""
	for name, values := range c.r.Header {
		if !strings.HasPrefix(name, grantPrefix) {
			continue
		}
		for grantee := range strings.SplitSeq(strings.Join(values, ","), ",") {
			kind, value, _ := strings.Cut(grantee, "=")
			kind, value = strings.ToLower(strings.TrimSpace(kind)), strings.Trim(strings.TrimSpace(value), `"`)
			switch {
			case name == grantRead && kind == "uri" && value == allUsers:
				granted = publicRead
			case name != grantFullControl || kind != "id" || !c.isBucketOwner(value):
				err = errOtherGrant
			}
		}
		if canned != "" && err == nil {
			err = object.Refuse(signature.InvalidRequest, "A request cannot have both a canned ACL and grant headers")
		}
	}
	switch canned {
	case "", "private", "bucket-owner-full-control", "bucket-owner-read", publicRead:
		return cmp.Or(canned, granted), err
	}
	return canned, cmp.Or(err, errOtherGrant)
}

// ignoresACL reports whether the ACL headers of the request have no effect. PutBucketAcl and
// PutObjectAcl are never ignored: they would report a change that was not made.
func (c *call) ignoresACL() bool {
	if c.ACLHeaders != IgnoreACLHeaders || c.route.params == "acl" {
		return false
	}
	if c.route.action == policy.CreateBucket {
		return !c.newOwnership().EnablesACLs()
	}
	return !c.bucket.Ownership.EnablesACLs()
}

// isBucketOwner reports whether a user owns the bucket, or is about to create it.
func (c *call) isBucketOwner(id string) bool {
	if c.route.action == policy.CreateBucket {
		return c.caller != nil && id == c.caller.Owner
	}
	return id == c.bucket.Owner
}

// bodyACL is requestedACL for PutBucketAcl and PutObjectAcl, which may have a document.
func (c *call) bodyACL() (string, error) {
	canned, err := c.headerACL()
	if err != nil {
		return canned, err
	}
	text, err := c.text(maxSettingBody)
	if err != nil || len(text) == 0 {
		return canned, err
	}
	var wanted struct {
		XMLName xml.Name `xml:"AccessControlPolicy"`
		Owner   struct{ ID, DisplayName string }
		Grants  []struct {
			Grantee    struct{ ID, DisplayName, URI, EmailAddress string }
			Permission string
		} `xml:"AccessControlList>Grant"`
	}
	if err := parseStrictXML(text, maxSettingElements, &wanted); err != nil {
		return canned, err
	}
	granted := ""
	for _, g := range wanted.Grants {
		switch {
		case g.Grantee.URI == allUsers && g.Grantee.ID == "" && g.Permission == "READ":
			granted = publicRead
		case !c.isBucketOwner(g.Grantee.ID) || g.Grantee.URI != "" || g.Permission != "FULL_CONTROL":
			return canned, errOtherGrant
		}
	}
	if canned != "" && (canned == publicRead) != (granted == publicRead) {
		return canned, object.Refuse(signature.InvalidRequest, "The ACL in the headers differs from the ACL in the body")
	}
	return cmp.Or(canned, granted), nil
}

// checkACL refuses ACL headers that cannot be applied, and sets c.publishes for a write whose
// object becomes public.
func (c *call) checkACL(ctx context.Context) error {
	canned, err := c.headerACL()
	if canned == publicRead && c.bucket.Name != "" && c.ignoresACL() { // ACLs may have been enabled just now, through another node
		if err := c.refreshOwnership(ctx); err != nil {
			return err
		}
	}
	switch {
	case c.ignoresACL():
		return nil
	case (canned == "public-read-write" || canned == "authenticated-read") && c.bucket.Ownership.EnablesACLs() && object.ReadPublicAccess(c.bucket.Public).BlockACLs:
		return errACLBlocked
	case err != nil || canned != publicRead:
		return err
	case c.route.action == policy.CreateBucket || c.route.params == "acl": // these operations check it
		return nil
	case c.addr.level != objectLevel:
		return errACLNotSupported
	}
	stored, err := c.admitPublicRead(ctx)
	if err != nil || !stored || !c.describesObject() { // some clients repeat the header on each part
		return err
	}
	c.publishes = true
	return c.check(c, policy.Needs(policy.ManageBucket, policy.S3PutObjectAcl), c.bucket, c.addr.key)
}

// admitPublicRead accepts public-read for the request's key, and reports whether to store it.
// A bucket without ACLs accepts it only for a key that anonymous clients can already read.
func (c *call) admitPublicRead(ctx context.Context) (store bool, err error) {
	if !c.bucket.Ownership.EnablesACLs() { // they may have been enabled just now, through another node
		if err := c.refreshOwnership(ctx); err != nil {
			return false, err
		}
	}
	if store = c.bucket.Ownership.EnablesACLs(); !store {
		// No address or referer: access that is limited to some is not public. Requiring TLS is fine.
		err = c.Objects.NewJudge(ctx).May(policy.Subject{At: c.Now(), Secure: true}, policy.GetObject, c.bucket, c.addr.key)
	}
	switch {
	case errors.Is(err, object.ErrDenied):
		return false, object.Refuse(errACLNotSupported, "The bucket does not allow ACLs, so public-read is accepted only for keys that are already public. "+
			"Upload without the ACL, add a bucket policy that allows anonymous s3:GetObject on this key, or set the bucket's object ownership to ObjectWriter.")
	case err == nil && object.ReadPublicAccess(c.bucket.Public).BlockACLs:
		return false, errACLBlocked
	}
	return store, err
}
