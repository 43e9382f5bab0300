package admin

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// ignoredWarning begins the Warning header that names the parameters that a route has ignored.
const ignoredWarning = `299 - "ignored unknown query parameters: `

// The warning names at most maxIgnored parameters, each with at most maxIgnoredName bytes.
const maxIgnored, maxIgnoredName = 10, 40

// ignoresUnknown reports whether a route is one under /v1 that changes nothing.
func (ro *Route) ignoresUnknown() bool {
	return ro.request != nil && (strings.HasPrefix(ro.Pattern, http.MethodGet) || ro.Audit.What == "" && ro.takesJSON())
}

// WithoutUnknown removes the query parameters that a route does not have, such as one that defeats
// caches, and names them in a Warning header. Routes that change something refuse them instead.
func (ro *Route) WithoutUnknown(next http.Handler) http.Handler {
	if !ro.ignoresUnknown() {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var kept, ignored []string
		for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
			name, _, _ := strings.Cut(pair, "=")
			if decoded, err := url.QueryUnescape(name); err == nil {
				name = decoded
			}
			if slices.ContainsFunc(ro.parameters, func(p parameter) bool { return p.name == name }) {
				kept = append(kept, pair)
				continue
			}
			if name = url.QueryEscape(name[:min(len(name), maxIgnoredName)]); pair != "" && len(ignored) <= maxIgnored && !slices.Contains(ignored, name) {
				ignored = append(ignored, name)
			}
		}
		if len(ignored) > maxIgnored {
			ignored[maxIgnored] = "and more"
		}
		if len(ignored) > 0 {
			w.Header().Set("Warning", ignoredWarning+strings.Join(ignored, ", ")+`"`)
			r = r.Clone(r.Context())
			r.URL.RawQuery = strings.Join(kept, "&")
		}
		next.ServeHTTP(w, r)
	})
}

// checkNothingIgnored fails if a node of an older release has ignored a parameter of this client. Its
// response would be to another question.
func checkNothingIgnored(h http.Header) error {
	if names, ignored := strings.CutPrefix(h.Get("Warning"), ignoredWarning); ignored {
		return fmt.Errorf("%w: the node does not know the parameters %q; upgrade it", ErrInvalid, strings.TrimSuffix(names, `"`))
	}
	return nil
}
