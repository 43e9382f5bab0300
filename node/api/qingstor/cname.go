package qingstor

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// normalDomain is the default type of a domain.
const normalDomain = "normal"

type cnameRequest struct {
	Domain string `json:"domain"`
	Type   string `json:"type"`
}

type cnameList struct {
	Records []cnameRecord `json:"cname_records"`
	Count   int           `json:"count"`
}

type cnameRecord struct {
	Domain  string `json:"domain"`
	Type    string `json:"type"`
	Created string `json:"created"`
}

// getCNAME lists the domains of a bucket of one type, normal unless the request
// names another.
func (c *call) getCNAME(ctx context.Context) error {
	domains, err := c.Registry.Domains(ctx, c.bucket.Name)
	if err != nil {
		return err
	}
	want := cmp.Or(c.query.get("type"), normalDomain)
	list := cnameList{Records: []cnameRecord{}}
	for _, d := range domains {
		if want == d.Type {
			list.Records = append(list.Records, cnameRecord{d.Name, d.Type, jsonTime(d.Created)})
		}
	}
	list.Count = len(list.Records)
	return c.json(http.StatusOK, list)
}

// putCNAME binds a domain to the bucket.
func (c *call) putCNAME(ctx context.Context) error {
	req, err := c.readCNAME()
	if err != nil {
		return err
	}
	if err := c.checkBinding(req.Domain); err != nil {
		return err
	}
	req.Type = cmp.Or(req.Type, normalDomain)
	if req.Type != normalDomain && req.Type != "website" {
		return object.Refuse(errInvalidRequest, "The domain type must be normal or website")
	}
	if err := c.checkNamedBucket(ctx, req.Domain); err != nil {
		return err
	}
	d := metadata.Domain{Name: req.Domain, Bucket: c.bucket.Name, Type: req.Type, Created: c.Now()}
	return api.Empty(c.w, http.StatusOK, c.Objects.BindDomain(ctx, d))
}

func (c *call) deleteCNAME(ctx context.Context) error {
	req, err := c.readCNAME()
	if err != nil {
		return err
	}
	return api.Empty(c.w, http.StatusNoContent, c.Objects.UnbindDomain(ctx, metadata.Domain{Name: req.Domain, Bucket: c.bucket.Name}))
}

func (c *call) readCNAME() (req cnameRequest, err error) {
	text, err := c.document(maxSettingBody)
	if err != nil {
		return req, err
	}
	return parseCNAME(text)
}

func parseCNAME(text []byte) (req cnameRequest, err error) {
	if req, err = readSetting[cnameRequest](text); err != nil {
		return req, err
	}
	req.Domain = strings.ToLower(strings.TrimSuffix(req.Domain, "."))
	if !object.Bindable(req.Domain) {
		return req, object.Refuse(errCNAME, "The domain must be a host name with at least two labels, such as example.com")
	}
	return req, nil
}

// checkBinding refuses a domain that users may not bind. A bound name receives everyone's requests for it, and its
// ownership cannot be verified. So only subdomains of the domains that the operator lists are allowed, and never the
// service's own names.
func (c *call) checkBinding(domain string) error {
	own := append(c.OwnNames(), c.r.Host)
	if c.bases.Cover(domain) || slices.ContainsFunc(own, func(name string) bool { return front.NormalHost(name) == domain }) {
		return object.Refuse(errCNAME, "The domain is reserved for the service itself")
	}
	if !slices.ContainsFunc(c.CustomDomains, func(d string) bool { return strings.HasSuffix(domain, "."+front.NormalHost(d)) }) {
		return object.Refuse(errCNAME, "The domain is not allowed by the server's custom_domains setting")
	}
	if !c.Objects.Hosts().Bindable(domain) {
		return object.Refuse(errCNAME, "The domain is reserved for the service itself or for the websites of buckets")
	}
	return nil
}

// checkNamedBucket refuses a domain that is the name of another bucket, and thus the host of its
// website, unless that bucket has the same owner and the caller may configure that website.
func (c *call) checkNamedBucket(ctx context.Context, domain string) error {
	if bound, err := c.Objects.BoundBucket(ctx, domain, nil); err != nil || bound == c.bucket.Name || domain == c.bucket.Name {
		return err
	}
	named, err := c.Objects.BucketPermissions(ctx, domain)
	switch {
	case errors.Is(err, metadata.ErrBucketNotFound):
		return nil
	case err != nil:
		return err
	case named.Owner == c.bucket.Owner:
		if err := c.check(c, policy.Needs(policy.ManageBucket, policy.S3PutBucketWebsite), named, ""); !errors.Is(err, object.ErrDenied) {
			return err
		}
	}
	return object.Refuse(metadata.ErrDomainTaken, "The domain is the name of another bucket, whose website it serves")
}
