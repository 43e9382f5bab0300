package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Domain is a host name that a user bound to a bucket.
type Domain struct {
	Name    string    `json:"name"`
	Bucket  string    `json:"bucket"`
	Type    string    `json:"type"` // normal or website
	Created time.Time `json:"created"`
	// Conflict says why the binding has no effect. It is absent if the binding is in effect.
	Conflict string `json:"conflict,omitempty"`
}

// DomainList is the answer to "domain list".
type DomainList struct {
	Domains []Domain `json:"domains"`
}

// The routes of custom domains.
var (
	ListDomains  = shows[None, DomainList]("GET /v1/domains").loads(metadata.AllBuckets)
	UnbindDomain = changes[string, None]("DELETE /v1/domain", metadata.EventSettings, "unbind domain", "id").parameter("id,required")
)

// Domains lists the host names that users bound to buckets.
func (c *Client) Domains(ctx context.Context) (DomainList, error) {
	return ListDomains.Call(ctx, c, None{})
}

// UnbindDomain takes a host name from its bucket.
func (c *Client) UnbindDomain(ctx context.Context, name string) error {
	return UnbindDomain.do(ctx, c, name)
}
