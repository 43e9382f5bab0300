package s3

import (
	"context"
	"encoding/xml"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/object"
)

const (
	maxCORSRules = 100
	corsVary     = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"
)

type corsDocument struct {
	XMLName xml.Name   `xml:"CORSConfiguration"`
	Space   string     `xml:"xmlns,attr,omitempty"`
	Rules   []corsRule `xml:"CORSRule"`
}

type corsRule struct {
	ID      string   `xml:",omitempty"`
	Headers []string `xml:"AllowedHeader"`
	Methods []string `xml:"AllowedMethod"`
	Origins []string `xml:"AllowedOrigin"`
	Expose  []string `xml:"ExposeHeader"`
	MaxAge  *int     `xml:"MaxAgeSeconds,omitempty"`
}

func (d corsDocument) read() object.CORS {
	read := object.CORS{Vary: true}
	for _, r := range d.Rules {
		rule := object.CORSRule{ID: r.ID, Origins: r.Origins, Methods: r.Methods, Headers: r.Headers, Expose: r.Expose, MaxAge: -1, Credentials: true}
		if r.MaxAge != nil {
			rule.MaxAge = *r.MaxAge
		}
		read.Rules = append(read.Rules, rule)
	}
	return read
}

// getCORS shows the rules, whichever API set them.
func (c *call) getCORS(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	read, err := c.authorizer.Settings.CORS(document)
	if err != nil {
		return err
	}
	answer := corsDocument{Space: namespace}
	for _, r := range read.Rules {
		rule := corsRule{ID: r.ID, Headers: r.Headers, Methods: r.Methods, Origins: r.Origins, Expose: r.Expose}
		if r.MaxAge >= 0 {
			rule.MaxAge = &r.MaxAge
		}
		if slices.Contains(r.Methods, object.Everything) {
			rule.Methods = object.CORSMethods
		}
		answer.Rules = append(answer.Rules, rule)
	}
	return c.xml(answer)
}

func (c *call) putCORS(ctx context.Context) error {
	var d corsDocument
	if err := c.readXML(&d); err != nil {
		return err
	}
	if err := d.check(); err != nil {
		return err
	}
	return c.keepXML(ctx, d, http.StatusOK)
}

func (d corsDocument) check() error {
	if len(d.Rules) == 0 || len(d.Rules) > maxCORSRules {
		return object.Refuse(errMalformedXML, "A CORS configuration must have 1 to %d rules", maxCORSRules)
	}
	for _, r := range d.Rules {
		if why := r.wrong(); why != "" {
			return object.Refuse(signature.InvalidRequest, "%s", why)
		}
	}
	return nil
}

// wrong says what is wrong with a rule, "" for nothing.
func (r corsRule) wrong() string {
	for _, method := range r.Methods {
		if !slices.Contains(object.CORSMethods, method) {
			return "Found unsupported HTTP method in CORS config. Unsupported method is " + method
		}
	}
	for _, pattern := range slices.Concat(r.Origins, r.Headers) {
		if strings.Count(pattern, "*") > 1 {
			return "AllowedOrigin and AllowedHeader can not have more than one wildcard."
		}
	}
	unsafe := func(s string) bool {
		return s == "" || strings.ContainsFunc(s, func(c rune) bool { return c <= ' ' || c > '~' || c == ',' })
	}
	switch {
	case len(r.Methods) == 0 || len(r.Origins) == 0:
		return "A CORS rule needs an AllowedOrigin and an AllowedMethod"
	case slices.ContainsFunc(slices.Concat(r.Origins, r.Headers, r.Expose), unsafe):
		return "An origin or a header of a CORS rule is empty or contains invalid characters"
	case r.MaxAge != nil && *r.MaxAge < 0:
		return "MaxAgeSeconds is negative"
	}
	return ""
}

// answerOptions responds to a CORS preflight. The headers from the bucket's matching rule are already set.
func (c *call) answerOptions(context.Context) error {
	switch {
	case c.r.Header.Get("Origin") == "" || c.r.Header.Get("Access-Control-Request-Method") == "":
		return object.Refuse(errBadRequest, "Insufficient information. Origin request header needed.")
	case c.w.Header().Get("Access-Control-Allow-Origin") == "":
		return errCORSForbidden
	}
	c.w.Header().Set("Vary", corsVary)
	return c.empty(http.StatusOK)
}
