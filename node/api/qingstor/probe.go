package qingstor

import (
	"net"
	"net/http"

	"github.com/partstore/partstore/internal/front"
)

// redirectProbe answers clients that ask, unsigned and without naming a zone,
// where a bucket is. They read the zone off the Location header by counting
// labels and follow no redirect. It reports whether the request was such a
// question.
func (c *call) redirectProbe() (done bool) {
	global := c.caller == nil && c.addr.level == bucketLevel && c.addr.base != ""
	if !global || c.route.op != "head_bucket" && c.route.op != "list_objects" {
		return false
	}
	if front.IsIP(c.addr.base) {
		return false // an IP address has no subdomains
	}
	host := c.zoneHost(c.addr.base)
	status, location := http.StatusMovedPermanently, c.TrustedProxies.Scheme(c.r)+"://"+host+"/"+c.addr.bucket
	if c.addr.virtualHost {
		status, location = http.StatusTemporaryRedirect, c.TrustedProxies.Scheme(c.r)+"://"+c.addr.bucket+"."+host+"/"
	}
	c.w.Header().Set("Location", location)
	_ = c.empty(status)
	return true
}

// zoneHost returns the zone's host name under a base domain, with the port that the client used.
func (c *call) zoneHost(base string) string {
	host := c.Zone + "." + base
	if _, port, err := net.SplitHostPort(c.r.Host); err == nil && port != "" {
		host = net.JoinHostPort(host, port)
	}
	return host
}
