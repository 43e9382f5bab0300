package oidc

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/partstore/partstore/metadata"
)

func checkInternalURL(p *metadata.Provider) error {
	if p.InternalURL == "" {
		return nil
	}
	switch err := checkURL(p.InternalURL, p.AllowHTTP); {
	case err != nil:
		return invalid("internal_url %v", err)
	case strings.Contains(p.InternalURL, "?") || strings.HasSuffix(p.InternalURL, discoveryPath):
		return invalid("internal_url must be the issuer's URL as the nodes reach it, without a query or %s", discoveryPath)
	case len(p.JWKS) > 0:
		return invalid("internal_url cannot be combined with jwks, because static keys are not fetched")
	}
	return nil
}

// useInternalURL points the browser's endpoint at the issuer, and the node's at the internal URL.
// Some providers always publish their public address, and others the one that they were asked at.
func (d *discovery) useInternalURL(p metadata.Provider) {
	if strings.TrimSuffix(d.Issuer, "/") == strings.TrimSuffix(p.InternalURL, "/") {
		d.Issuer = p.Issuer
	}
	d.AuthorizationEndpoint = rebase(d.AuthorizationEndpoint, p.InternalURL, p.Issuer)
	for _, endpoint := range []*string{&d.JWKSURI, &d.TokenEndpoint, &d.UserInfoEndpoint} {
		*endpoint = rebase(*endpoint, p.Issuer, p.InternalURL)
	}
}

// rebase moves an address from one base URL to another. An address elsewhere on the same server keeps
// its path, and one on another server does not change.
func rebase(address, from, to string) string {
	if rest, ok := strings.CutPrefix(address, strings.TrimSuffix(from, "/")+"/"); ok {
		return strings.TrimSuffix(to, "/") + "/" + rest
	}
	if u, err := url.Parse(address); err == nil && origin(address) == origin(from) {
		return origin(to) + u.RequestURI()
	}
	return address
}

// nameIssuer adds the headers of a reverse proxy to a request for the internal URL, because some
// providers derive the iss claim from them.
func nameIssuer(req *http.Request, p metadata.Provider) {
	if p.InternalURL != "" && origin(req.URL.String()) == origin(p.InternalURL) {
		scheme, host, _ := strings.Cut(origin(p.Issuer), "://")
		req.Header.Set("X-Forwarded-Proto", scheme)
		req.Header.Set("X-Forwarded-Host", host)
	}
}
