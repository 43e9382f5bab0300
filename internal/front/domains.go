package front

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

// SplitTarget splits the target of an HTTP request line, such as "/path?query" or "http://host/path?query", into
// its path and query. It does not unescape them.
func SplitTarget(target string) (path, rawQuery string) {
	if !strings.HasPrefix(target, "/") {
		if _, rest, ok := strings.Cut(target, "://"); ok {
			end := strings.IndexAny(rest, "/?")
			if end < 0 {
				end = len(rest)
			}
			target = rest[end:]
		}
	}
	path, rawQuery, _ = strings.Cut(target, "?")
	if path == "" {
		path = "/"
	}
	return path, rawQuery
}

// NormalHost returns the host name in hostport in lower case. It removes the port, the brackets of an IPv6
// address, and a trailing dot.
func NormalHost(hostport string) string {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	}
	host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// IsIP reports whether host is an IP address.
func IsIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// ValidDomain reports whether s is a valid lower-case host name, and not an IP address.
func ValidDomain(s string) bool {
	if len(s) > 253 || IsIP(s) {
		return false
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > 63 || label[0] == '-' || label[len(label)-1] == '-' ||
			strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	return true
}

// Domains are the base domains under which clients reach the service, normalized with NormalHost. A client can
// name a bucket in a subdomain of a base domain, as in bucket.s3.example.com.
type Domains []string

// NewDomains normalizes names. It treats the wildcard *.example.com as example.com.
func NewDomains(names []string) (d Domains) {
	for _, name := range names {
		d = append(d, NormalHost(strings.TrimPrefix(name, "*.")))
	}
	return d
}

// Cover reports whether host is one of the domains, or a subdomain of one.
func (d Domains) Cover(host string) bool {
	return slices.ContainsFunc(d, func(base string) bool { return host == base || strings.HasSuffix(host, "."+base) })
}

// For returns the base domains that apply to host, which are normally d. If host is a subdomain of localhost that
// d does not cover, For returns only localhost. Such names resolve to the loopback address without DNS, so they
// should work without configuration.
func (d Domains) For(host string) Domains {
	if strings.HasSuffix(host, ".localhost") && !d.Cover(host) {
		return Domains{"localhost"}
	}
	return d
}

// Split returns the longest domain that covers host, and the labels in front of it. Both are empty if no domain
// covers host.
func (d Domains) Split(host string) (labels, base string) {
	for _, b := range d {
		if (host == b || strings.HasSuffix(host, "."+b)) && len(b) > len(base) {
			labels, base = host[:max(0, len(host)-len(b)-1)], b
		}
	}
	return labels, base
}
