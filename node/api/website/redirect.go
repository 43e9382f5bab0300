package website

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
)

// Request is what a redirect is computed from.
type Request struct {
	Origin
	Key   string // the decoded path without its first slash
	Query string // as it was sent
}

// Match returns the rule for a key that got an error status. With status 0, it returns the rule
// that applies before the key is looked up.
func (c Config) Match(key string, status int) (Rule, bool) {
	if c.RedirectAll != nil {
		return Rule{Redirect: &Redirect{Origin: *c.RedirectAll}}, true
	}
	for _, r := range c.Rules() {
		if when := orZero(r.Condition); when.Status == status && strings.HasPrefix(key, orZero(when.Prefix)) {
			return r, true
		}
	}
	return Rule{}, false
}

// Location returns the status and the URL of the redirect for a request that the rule matches.
func (r Rule) Location(q Request) (status int, location string) {
	to, path := r.Redirect, escape(q.Key, inKey)
	switch {
	case to.Key != nil:
		path = escape(*to.Key, inReplacement)
	case to.Prefix != nil:
		path = escape(*to.Prefix, inReplacement) + escape(strings.TrimPrefix(q.Key, orZero(orZero(r.Condition).Prefix)), inKey)
	}
	host := strings.TrimSuffix(cmp.Or(to.HostName, q.HostName), "/")
	return cmp.Or(to.Status, http.StatusMovedPermanently), cmp.Or(to.Protocol, q.Protocol) + "://" + host + "/" + q.withQuery(path)
}

// Folder returns the location of the request with a slash after its path.
func (q Request) Folder() string {
	path := escape(q.Key, inKey) + "/"
	if rest, ok := strings.CutPrefix(path, "/"); ok { // a location that starts with // names a host
		path = "%2F" + rest
	}
	return "/" + q.withQuery(path)
}

func (q Request) withQuery(path string) string {
	if q.Query == "" || strings.ContainsAny(path, "?#") {
		return path
	}
	return path + "?" + escape(q.Query, inQuery)
}

// The punctuation that is not escaped. The replacement of a rule can have a query or an anchor.
const (
	inKey         = "/-._~"
	inQuery       = inKey + "!$&'()*+,;=:@?%[]"
	inReplacement = inQuery + "#"
)

func escape(text, kept string) string {
	var b strings.Builder
	for _, c := range []byte(text) {
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte(kept, c) >= 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}
