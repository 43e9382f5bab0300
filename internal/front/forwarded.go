package front

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// IsForwardingHeader reports whether a header, given by its canonical name, is one that proxies add to a request.
func IsForwardingHeader(name string) bool {
	switch name {
	case "Forwarded", "Forwarded-For", "X-Forwarded", "Via", "X-Real-Ip", "X-Client-Ip", "Client-Ip", "True-Client-Ip", "X-Cluster-Client-Ip",
		"X-Original-Forwarded-For", "X-Envoy-External-Address", "Cf-Connecting-Ip", "Fastly-Client-Ip", "Fly-Client-Ip",
		"Cloudfront-Viewer-Address", "X-Azure-Clientip":
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded-")
}

func hasForwardingHeader(r *http.Request) bool {
	for name := range r.Header {
		if IsForwardingHeader(name) {
			return true
		}
	}
	return false
}

// Untrusted reports whether the result of Source may be the address of a proxy, so that the client's is unknown. That
// is so if a peer that is not trusted has forwarded the request, also to a trusted proxy, or if a trusted proxy has
// forwarded it without naming the client.
func (p Proxies) Untrusted(r *http.Request) bool {
	from, passed, left := p.walk(r.RemoteAddr, r.Header["X-Forwarded-For"])
	if passed == 0 {
		return hasForwardingHeader(r)
	}
	return left || !from.IsValid()
}

// walk returns the result of Source, how many entries of X-Forwarded-For it has passed, and whether any are left.
func (p Proxies) walk(remote string, forwarded []string) (from netip.Addr, passed int, left bool) {
	if from = hostAddr(remote); !p.trusts(from) {
		return from, 0, len(forwarded) > 0
	}
	chain := strings.Split(strings.Join(forwarded, ","), ",")
	for _, hop := range slices.Backward(chain) {
		switch hop = strings.TrimSpace(hop); {
		case hop == "":
		case !p.trusts(from):
			return from, passed, true
		default:
			from, passed = hostAddr(hop), passed+1
		}
	}
	return from, passed, false
}

type remoteKey struct{}

// MarkRemote returns a handler for whose requests IsRemote is true, unless they come straight from a loopback address.
// A request through a proxy is remote even if the proxy is trusted.
func MarkRemote(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !hostAddr(r.RemoteAddr).IsLoopback() || hasForwardingHeader(r) || proxyHeader(r) != nil {
			r = r.WithContext(context.WithValue(r.Context(), remoteKey{}, true))
		}
		next.ServeHTTP(w, r)
	})
}

// IsRemote reports whether ctx belongs to a request that MarkRemote has marked.
func IsRemote(ctx context.Context) bool { return ctx.Value(remoteKey{}) != nil }
