package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
)

var hostLabels = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$`)

// CheckVirtualHost returns an error unless a bucket can be addressed as BUCKET.HOST of an endpoint.
func CheckVirtualHost(endpoint, bucket string) error {
	u, err := url.Parse(endpoint)
	if err != nil {
		return errors.New("the URL is not valid")
	}
	if _, err := netip.ParseAddr(u.Hostname()); err == nil {
		return errors.New("virtual-hosted addresses need a URL with a host name, not an IP address")
	}
	if len(bucket) > 63 || bucket != "" && !hostLabels.MatchString(bucket) {
		return fmt.Errorf("the bucket name %.100q cannot be part of a host name; virtual-hosted addresses need up to 63 lower-case letters, digits, hyphens and dots", bucket)
	}
	return nil
}

// address escapes the path as signature version 4 does, and never cleans it: "a//b" and "../x" are keys.
func (c *Client) address(r Request) *url.URL {
	u := c.endpoint
	switch {
	case c.virtualHost && c.bucket != "":
		u.Host, u.Path = c.bucket+"."+u.Host, "/"+r.Key
	case r.Key == "":
		u.Path = "/" + c.bucket
	default:
		u.Path = "/" + c.bucket + "/" + r.Key
	}
	u.RawPath = strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(u.Path))
	u.RawQuery = strings.ReplaceAll(r.Query.Encode(), "+", "%20")
	return &u
}

// dial treats names below localhost as loopback, as RFC 6761 asks. Go's resolver would send them to DNS.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	if host, port, err := net.SplitHostPort(address); err == nil && strings.HasSuffix(strings.ToLower(host), ".localhost") {
		address = net.JoinHostPort("localhost", port)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}
