package qingstor

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/object"
)

// Bounds of CORS rules.
const (
	maxCORSRules  = 100
	maxCORSTexts  = 100
	defaultMaxAge = 5 // seconds
)

type cors struct {
	Rules []corsRule `json:"cors_rules"`
	Vary  string     `json:"resp_vary,omitempty"`
}

type corsRule struct {
	Origin  string   `json:"allowed_origin"`
	Methods []string `json:"allowed_methods"`
	Headers []string `json:"allowed_headers,omitempty"`
	Expose  []string `json:"expose_headers,omitempty"`
	MaxAge  *int     `json:"max_age_seconds,omitempty"`
}

// CORS implements object.Settings.
func (Settings) CORS(document []byte) (read object.CORS, err error) {
	l, err := readStored[cors](document)
	vary := strings.ToLower(l.Vary)
	read.Vary = vary == "enabled" || vary == "enable"
	for _, r := range l.Rules {
		rule := object.CORSRule{Origins: []string{r.Origin}, Methods: r.Methods, Headers: r.Headers, Expose: r.Expose, MaxAge: defaultMaxAge}
		if r.MaxAge != nil {
			rule.MaxAge = *r.MaxAge
		}
		read.Rules = append(read.Rules, rule)
	}
	return read, err
}

// showCORS shows rules of the other dialect too: one for each origin.
func showCORS(ctx context.Context, c *call, document []byte) (any, error) {
	if !ofS3(document) {
		return showOr(`{"cors_rules":[]}`)(ctx, c, document)
	}
	read, err := c.authorizer.Settings.CORS(document)
	l := cors{Vary: "enabled"}
	for _, r := range read.Rules {
		for _, origin := range r.Origins {
			rule := corsRule{Origin: origin, Methods: r.Methods, Headers: r.Headers, Expose: r.Expose}
			if r.MaxAge >= 0 {
				rule.MaxAge = &r.MaxAge
			}
			l.Rules = append(l.Rules, rule)
		}
	}
	return l, err
}

// preflight reports whether a browser is asking for permission to send a request. It
// repeats that request's URL, whose signature is for another method.
func (c *call) preflight() bool { return c.r.Method == http.MethodOptions }

// allowOrigin adds the CORS headers to the response. refused is the error of the checks so
// far, if any: scripts need the headers to read it.
func (c *call) allowOrigin(ctx context.Context, refused error) error {
	rules, err := c.Objects.CORSRules(ctx, c.r, c.addr.bucket, c.bucket, refused != nil && rowOf(refused).status >= http.StatusInternalServerError)
	if err != nil {
		return err
	}
	return c.authorizer.AllowOrigin(rules, c.r, c.w.Header())
}

// answerOptions answers a preflight: always 200, with Allow headers only where
// a rule matches. They are there by now.
func (c *call) answerOptions(context.Context) error { return c.empty(http.StatusOK) }

func checkCORS(_ *call, text []byte) (any, error) {
	l, err := readSetting[cors](text)
	if err != nil {
		return nil, err
	}
	switch strings.ToLower(l.Vary) {
	case "", "enabled", "enable", "disabled", "disable":
	default:
		return nil, object.Refuse(errInvalidRequest, "The member resp_vary must be enabled or disabled")
	}
	if len(l.Rules) == 0 || len(l.Rules) > maxCORSRules {
		return nil, object.Refuse(errInvalidRequest, "A CORS configuration must have 1 to %d rules", maxCORSRules)
	}
	for i, r := range l.Rules {
		if why := r.wrong(); why != "" {
			return nil, object.Refuse(errInvalidRequest, "CORS rule %d: %s", i+1, why)
		}
	}
	return l, nil
}

func (r corsRule) wrong() string {
	tooMany := max(len(r.Methods), len(r.Headers), len(r.Expose)) > maxCORSTexts
	switch {
	case r.Origin == "" || !headerSafe(r.Origin):
		return "an allowed_origin is required"
	case tooMany:
		return "a list is too long"
	case len(r.Methods) == 0 || slices.ContainsFunc(r.Methods, func(m string) bool { return m != object.Everything && !slices.Contains(object.CORSMethods, m) }):
		return "allowed_methods can contain only GET, PUT, POST, DELETE, HEAD and *"
	case slices.ContainsFunc(append(slices.Clone(r.Headers), r.Expose...), func(h string) bool { return h == "" || !headerSafe(h) }):
		return "a header name is not valid"
	case r.MaxAge != nil && *r.MaxAge < 0:
		return "max_age_seconds is negative"
	}
	return ""
}

// headerSafe reports whether a text may stand in a header.
func headerSafe(s string) bool {
	return len(s) <= maxHeader && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' })
}
