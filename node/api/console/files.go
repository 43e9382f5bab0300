package console

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"net/netip"
	"path"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
)

//go:embed web
var web embed.FS

// pagePolicy lets the page load its own files and previews, call its own node, and never treat text as markup.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; " +
	"media-src 'self'; worker-src 'none'; base-uri 'none'; form-action 'self'; frame-src 'self'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'; trusted-types 'none'"

// fileTypes does not depend on the machine's mime.types.
var fileTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".txt":  "text/plain; charset=utf-8",
	".svg":  "image/svg+xml",
}

var errNoPage = refuse(http.StatusNotFound, "NotFound", "The console has no such page. To run it under a path, add the path to console_url.")

// serveFile serves the page. Its files are public and contain no cluster data.
func (h *handler) serveFile(w http.ResponseWriter, r *http.Request) {
	name := cmp.Or(strings.TrimPrefix(r.URL.Path, "/"), "index.html")
	content, err := web.ReadFile("web/" + name)
	kind := fileTypes[path.Ext(name)]
	if err != nil || kind == "" || r.Method != http.MethodGet && r.Method != http.MethodHead {
		h.fail(w, r, errNoPage)
		return
	}
	header := w.Header()
	header.Set("Content-Type", kind)
	header.Set("Content-Security-Policy", pagePolicy)
	header.Set("Cache-Control", "no-cache") // an upgrade changes the files
	header.Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(content)))
	if h.secureContext(r) { // elsewhere, browsers ignore the header and log an error
		header.Set("Cross-Origin-Opener-Policy", "same-origin")
	}
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
}

// secureContext reports whether the browser trusts the page's origin: it uses HTTPS or a loopback host.
func (h *handler) secureContext(r *http.Request) bool {
	host := front.NormalHost(r.Host)
	ip, _ := netip.ParseAddr(host)
	return h.TrustedProxies.Secure(r) || strings.HasPrefix(h.URL, "https:") || ip.IsLoopback() || front.Domains{"localhost"}.Cover(host)
}
