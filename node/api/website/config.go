// Package website holds the website configuration of a bucket, and computes its redirects.
//
// A request supplies only the path and the query of a redirect, and both are escaped. Only the
// configuration can name another host.
package website

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	maxRules = 50
	maxKey   = 1024
)

// Config is the document of PutBucketWebsite.
type Config struct {
	XMLName     xml.Name       `xml:"WebsiteConfiguration"`
	Space       string         `xml:"xmlns,attr,omitempty"`
	RedirectAll *Origin        `xml:"RedirectAllRequestsTo"`
	Index       *IndexDocument `xml:"IndexDocument"`
	Error       *ErrorDocument `xml:"ErrorDocument"`
	Routing     *Routing       `xml:"RoutingRules"`
}

// Origin is where a redirect leads. An empty field keeps the value of the request.
type Origin struct {
	HostName string `xml:",omitempty"`
	Protocol string `xml:",omitempty"`
}

// IndexDocument names the object that is served for a folder.
type IndexDocument struct{ Suffix string }

// ErrorDocument names the object that is served with status 403 or 404.
type ErrorDocument struct{ Key string }

// Routing lists rules. The first one that matches applies.
type Routing struct {
	Rules []Rule `xml:"RoutingRule"`
}

// Rule redirects the requests that meet its condition, or all if it has none.
type Rule struct {
	Condition *Condition
	Redirect  *Redirect
}

// Condition selects requests by their key, by the error that they would get, or by both.
type Condition struct {
	Status int     `xml:"HttpErrorCodeReturnedEquals,omitempty"`
	Prefix *string `xml:"KeyPrefixEquals"`
}

// Redirect is the response of a rule. With status 200, which Amazon does not have, the object Key
// is served in place of a missing one.
type Redirect struct {
	Origin
	Status int     `xml:"HttpRedirectCode,omitempty"`
	Prefix *string `xml:"ReplaceKeyPrefixWith"`
	Key    *string `xml:"ReplaceKeyWith"`
}

// New returns the configuration of a plain site. errorKey may be empty. With singlePage, missing
// pages get the top-level index document and status 200.
func New(index, errorKey string, singlePage bool) Config {
	c := Config{Index: &IndexDocument{index}}
	if errorKey != "" {
		c.Error = &ErrorDocument{errorKey}
	}
	if singlePage {
		c.Routing = &Routing{[]Rule{{&Condition{Status: http.StatusNotFound}, &Redirect{Status: http.StatusOK, Key: &index}}}}
	}
	return c
}

// Rules returns the routing rules.
func (c Config) Rules() []Rule { return orZero(c.Routing).Rules }

// Rewrites reports whether the rule serves another object instead of redirecting.
func (r Rule) Rewrites() bool { return r.Redirect.Status == http.StatusOK }

// Check validates a configuration. The other methods require a valid one.
func (c Config) Check() error {
	switch {
	case c.RedirectAll != nil && (c.Index != nil || c.Error != nil || c.Routing != nil):
		return errors.New("RedirectAllRequestsTo cannot be combined with other elements")
	case c.RedirectAll != nil && c.RedirectAll.HostName == "":
		return errors.New("RedirectAllRequestsTo needs a HostName")
	case c.RedirectAll != nil:
		return c.RedirectAll.check()
	case c.Index == nil:
		return errors.New("either IndexDocument or RedirectAllRequestsTo is required")
	case !isKey(c.Index.Suffix) || strings.Contains(c.Index.Suffix, "/"):
		return fmt.Errorf("the index document %.100q must be a file name without a slash, such as index.html", c.Index.Suffix)
	case c.Error != nil && !isKey(c.Error.Key):
		return fmt.Errorf("the error document %.100q must be an object key, such as 404.html", c.Error.Key)
	case c.Routing != nil && (len(c.Rules()) == 0 || len(c.Rules()) > maxRules):
		return fmt.Errorf("RoutingRules must have 1 to %d rules", maxRules)
	}
	for i, r := range c.Rules() {
		if err := r.check(); err != nil {
			return fmt.Errorf("routing rule %d: %w", i+1, err)
		}
	}
	return nil
}

func (r Rule) check() error {
	when, to := orZero(r.Condition), orZero(r.Redirect)
	for _, text := range []*string{when.Prefix, to.Prefix, to.Key} {
		if orZero(text) != "" && !isKey(*text) {
			return fmt.Errorf("%.100q has control characters or more than %d bytes", *text, maxKey)
		}
	}
	switch {
	case r.Condition != nil && when == Condition{}:
		return errors.New("a Condition needs KeyPrefixEquals or HttpErrorCodeReturnedEquals")
	case when.Status != 0 && (when.Status < 400 || when.Status > 599):
		return errors.New("HttpErrorCodeReturnedEquals must be 400 to 599")
	case to == Redirect{}:
		return errors.New("a Redirect with at least one element is required")
	case to.Prefix != nil && to.Key != nil:
		return errors.New("use either ReplaceKeyWith or ReplaceKeyPrefixWith")
	case !slices.Contains([]int{0, 200, 301, 302, 303, 304, 305, 307, 308}, to.Status):
		return errors.New("HttpRedirectCode must be 301 to 305, 307, 308 or 200")
	case r.Rewrites() && (when.Status != http.StatusNotFound || orZero(to.Key) == "" || to.Origin != Origin{}):
		return errors.New("HttpRedirectCode 200 needs HttpErrorCodeReturnedEquals 404 and ReplaceKeyWith, and no HostName or Protocol")
	}
	return to.check()
}

// hostPattern matches a host with an optional port and, as at Amazon, an optional path.
var hostPattern = regexp.MustCompile(`^([\w.-]+|\[[0-9a-fA-F:.]+\])(:\d{1,5})?(/[\w.~%/-]*)?$`)

func (o Origin) check() error {
	switch {
	case o.Protocol != "" && o.Protocol != "http" && o.Protocol != "https":
		return fmt.Errorf("the Protocol %.100q must be http or https", o.Protocol)
	case o.HostName != "" && (len(o.HostName) > maxKey || !hostPattern.MatchString(o.HostName)):
		return fmt.Errorf("the HostName %.100q must be a host without a protocol, such as www.example.com", o.HostName)
	}
	return nil
}

func isKey(s string) bool {
	return s != "" && len(s) <= maxKey && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

func orZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
