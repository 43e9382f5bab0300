package object

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/node/auth/policy"
)

// CORS is a bucket's configuration for cross-origin resource sharing, which tells browsers what scripts from other
// sites may do with the bucket. The first rule that matches a request applies.
type CORS struct {
	Rules []CORSRule
	Vary  bool // send "Vary: Origin", so that caches keep a response for each origin
}

// CORSRule allows certain requests from certain origins.
type CORSRule struct {
	ID      string
	Origins []string // patterns for the allowed origins
	Methods []string // values from CORSMethods, or Everything
	Headers []string // patterns for the allowed request headers
	Expose  []string // response headers that scripts may read
	MaxAge  int      // seconds that a browser may cache a preflight response; negative to omit the header

	Credentials bool // requests may include credentials
}

// Everything is the value in CORSRule.Methods that matches all methods.
const Everything = "*"

// CORSMethods lists the methods that a rule may name.
var CORSMethods = []string{"GET", "PUT", "POST", "DELETE", "HEAD"}

// AllowOrigin adds the CORS headers for the request r to out, according to document, the bucket's stored CORS
// configuration. Call it for error responses too. If no rule matches, AllowOrigin adds no Access-Control headers,
// and the browser hides the response from the script.
func (j *Judge) AllowOrigin(document []byte, r *http.Request, out http.Header) error {
	if r.Header.Get("Origin") == "" || len(document) == 0 {
		return nil
	}
	l, err := j.cors.get(document, j.Settings.CORS)
	if err != nil {
		return err
	}
	return j.ApplyCORS(l, r, out)
}

// ApplyCORS is like AllowOrigin, but takes rules that are already parsed.
func (j *Judge) ApplyCORS(l CORS, r *http.Request, out http.Header) error {
	origin := r.Header.Get("Origin")
	if origin == "" {
		return nil
	}
	// As in Amazon S3, Access-Control-Request-Method overrides the actual method even if the request is not a
	// preflight.
	method, headers := cmp.Or(r.Header.Get("Access-Control-Request-Method"), r.Method), []string(nil)
	preflight := r.Method == http.MethodOptions
	if preflight {
		headers = splitHeaderList(r.Header.Get("Access-Control-Request-Headers"))
	}
	if l.Vary {
		out.Set("Vary", "Origin")
	}
	if method == http.MethodOptions { // a preflight without Access-Control-Request-Method
		return nil
	}
	rule, ok := l.rule(&j.Effort, origin, method, headers)
	if err := j.Err(); err != nil || !ok {
		return err
	}
	if out.Set("Access-Control-Allow-Origin", origin); slices.Contains(rule.Origins, "*") {
		out.Set("Access-Control-Allow-Origin", "*")
	} else if rule.Credentials {
		out.Set("Access-Control-Allow-Credentials", "true")
	}
	if len(rule.Expose) > 0 {
		out.Set("Access-Control-Expose-Headers", strings.Join(rule.Expose, ", "))
	}
	methods := rule.Methods
	if slices.Contains(methods, Everything) {
		methods = CORSMethods
	}
	out.Set("Access-Control-Allow-Methods", strings.Join(methods, ", "))
	if preflight {
		rule.answerPreflight(out, headers)
	}
	return nil
}

// rule returns the first rule that allows a request. e limits the work spent on matching patterns.
func (l CORS) rule(e *policy.Effort, origin, method string, headers []string) (CORSRule, bool) {
	for _, r := range l.Rules {
		if (slices.Contains(r.Methods, Everything) || slices.Contains(r.Methods, method)) &&
			slices.ContainsFunc(r.Origins, func(pattern string) bool { return e.Like(pattern, origin) }) && r.allows(e, headers) {
			return r, true
		}
	}
	return CORSRule{}, false
}

// allows reports whether the rule allows all of the given lower-case request headers.
func (r CORSRule) allows(e *policy.Effort, headers []string) bool {
	patterns := make([]string, len(r.Headers))
	for i, pattern := range r.Headers {
		patterns[i] = strings.ToLower(pattern)
	}
	return !slices.ContainsFunc(headers, func(h string) bool {
		return !slices.ContainsFunc(patterns, func(pattern string) bool { return e.Like(pattern, h) })
	})
}

func (r CORSRule) answerPreflight(out http.Header, headers []string) {
	if len(headers) > 0 {
		out.Set("Access-Control-Allow-Headers", strings.Join(headers, ", "))
	}
	if r.MaxAge >= 0 {
		out.Set("Access-Control-Max-Age", strconv.Itoa(r.MaxAge))
	}
}

// splitHeaderList splits a comma-separated list of header names, and converts them to lower case.
func splitHeaderList(s string) (names []string) {
	for name := range strings.SplitSeq(s, ",") {
		if name = strings.ToLower(strings.TrimSpace(name)); name != "" {
			names = append(names, name)
		}
	}
	return names
}
