package s3

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

const allUsers = "http://acs.amazonaws.com/groups/global/AllUsers"

type accessControl struct {
	XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ AccessControlPolicy"`
	Owner   user
	Grants  []aclGrant `xml:"AccessControlList>Grant"`
}

type aclGrant struct {
	Grantee    grantee
	Permission string
}

type grantee struct {
	Schema string `xml:"xmlns:xsi,attr"`
	Type   string `xml:"xsi:type,attr"`
	ID     string `xml:",omitempty"`
	Name   string `xml:"DisplayName,omitempty"`
	URI    string `xml:",omitempty"`
}

func granteeOf(id string) grantee {
	const schema = "http://www.w3.org/2001/XMLSchema-instance"
	if id == policy.Everybody {
		return grantee{Schema: schema, Type: "Group", URI: allUsers}
	}
	return grantee{Schema: schema, Type: "CanonicalUser", ID: id, Name: id}
}

var errBucketWithoutACLs = object.Refuse(errACLNotSupported, "The bucket does not allow ACLs. Set its object ownership to ObjectWriter, or use a bucket policy.")

// publicListing is the stored form of the bucket ACL public-read, the only one that S3 stores.
func publicListing() []byte { return append([]byte{metadata.ACLForm}, publicRead...) }

// ACL implements object.Settings.
func (Settings) ACL(document []byte) (object.ACL, error) {
	if !bytes.Equal(document, publicListing()) {
		return nil, errors.New("stored setting: unknown bucket ACL")
	}
	return object.ACL{{User: policy.Everybody, List: true}}, nil
}

// getBucketACL shows the owner's full control, and the grants of either API.
func (c *call) getBucketACL(ctx context.Context) error {
	if err := c.refreshOwnership(ctx); err != nil {
		return err
	}
	grants, err := c.bucketACL(ctx)
	if err != nil {
		return err
	}
	return c.answerACL(grants, slices.ContainsFunc(grants, func(g object.Grant) bool { return g.List }))
}

// getObjectACL shows the object's own ACL. In a bucket without ACLs it shows the QingStor
// grants of the bucket, which cover its objects.
func (c *call) getObjectACL(ctx context.Context) error {
	o, err := c.Objects.Stat(ctx, c.target())
	if err == nil {
		err = c.refreshOwnership(ctx)
	}
	var grants object.ACL
	if err == nil && !c.bucket.Ownership.EnablesACLs() {
		grants, err = c.bucketACL(ctx)
	}
	if err != nil {
		return err
	}
	c.tellVersion(o)
	return c.answerACL(grants, o.PublicRead)
}

func (c *call) bucketACL(ctx context.Context) (object.ACL, error) {
	document, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingACL)
	if err != nil {
		return nil, err
	}
	return c.authorizer.ACL(document)
}

// answerACL shows QingStor grants, and public-read if it is stored and takes effect.
func (c *call) answerACL(grants object.ACL, public bool) error {
	owner := c.bucket.Owner
	answer := accessControl{Owner: userOf(owner), Grants: []aclGrant{{granteeOf(owner), "FULL_CONTROL"}}}
	for _, g := range grants {
		permission := map[[2]bool]string{{true, true}: "FULL_CONTROL", {true, false}: "READ", {false, true}: "WRITE"}[[2]bool{g.Read, g.Write}]
		if g.User != owner && permission != "" {
			answer.Grants = append(answer.Grants, aclGrant{granteeOf(g.User), permission})
		}
	}
	if public && object.HonorsPublicRead(c.bucket) {
		answer.Grants = slices.Insert(answer.Grants, 0, aclGrant{granteeOf(policy.Everybody), "READ"})
	}
	return c.xml(answer)
}

// putBucketACL replaces the bucket's ACL, including grants made through the QingStor API.
func (c *call) putBucketACL(ctx context.Context) error {
	canned, err := c.requestedACL()
	if err != nil {
		return err
	}
	acl := object.Setting{Bucket: c.bucket.Name, Name: metadata.SettingACL}
	if canned == publicRead {
		if err := c.refreshOwnership(ctx); err != nil {
			return err
		}
		if !c.bucket.Ownership.EnablesACLs() {
			return errBucketWithoutACLs
		}
		acl.Document = publicListing()
	}
	return api.Empty(c.w, http.StatusOK, c.Objects.PutSetting(ctx, acl))
}

// putObjectACL changes an object in place. A private ACL is stored even while ACLs are disabled,
// so that the object stays private when they are enabled again.
func (c *call) putObjectACL(ctx context.Context) error {
	canned, err := c.requestedACL()
	store := true
	if err == nil && canned == publicRead {
		store, err = c.admitPublicRead(ctx)
	}
	var o metadata.Object
	switch {
	case err != nil:
	case store:
		o, err = c.Objects.PutACL(ctx, c.target(), canned == publicRead)
	default:
		o, err = c.Objects.Stat(ctx, c.target())
	}
	if err != nil {
		return err
	}
	c.tellVersion(o)
	return c.empty(http.StatusOK)
}
