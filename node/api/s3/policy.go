package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// maxPolicy bounds a policy, in bytes.
const maxPolicy = 20 << 10

func (c *call) getPolicy(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	if !Wrote(document) {
		return object.Refuse(signature.NotImplemented, "The policy of this bucket was set with the QingStor API. Read it with that API.")
	}
	return api.Document(c.w, http.StatusOK, "application/json", document[1:])
}

func (c *call) putPolicy(ctx context.Context) error {
	document, err := c.text(maxPolicy)
	if errors.Is(err, errMalformedXML) {
		return object.Refuse(errMalformedPolicy, "Policies must not exceed %d bytes", maxPolicy)
	}
	if err != nil {
		return err
	}
	if err := policy.CheckNew(document, c.bucket.Name); err != nil {
		return object.Refuse(errMalformedPolicy, "%v", err)
	}
	err = c.keep(ctx, policy.Encode(document), http.StatusNoContent)
	if !errors.Is(err, metadata.ErrNotYet) {
		return err
	}
	old, err := policy.EncodeOld(document, c.bucket.Name)
	if err != nil {
		return object.Refuse(metadata.ErrNotYet, "%v. Upgrade every node, then try again.", err)
	}
	return c.keep(ctx, old, http.StatusNoContent)
}

type policyStatus struct {
	XMLName  xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ PolicyStatus"`
	IsPublic bool
}

func (c *call) getPolicyStatus(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	p, err := c.authorizer.Settings.Policy(document)
	if err != nil {
		return err
	}
	return c.xml(policyStatus{IsPublic: p.Public()})
}

// DownloadPolicy returns the stored form of a bucket policy that lets anyone download the
// bucket's objects, but not list them. The bucket name must be valid.
func DownloadPolicy(bucket string) []byte {
	return marked(fmt.Appendf(nil,
		`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::%s/*"]}]}`, bucket))
}
