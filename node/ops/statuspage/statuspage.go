// Package statuspage serves the status page. Its three static files are public and contain no cluster
// data: the script fetches the overview from the admin API with a bearer token. It uses no cookies,
// so other sites cannot send requests as the viewer.
package statuspage

import (
	"embed"
	"net/http"
)

//go:embed index.html console.css console.js
var files embed.FS

// policy is the Content-Security-Policy. The page may load only its own files and call its own node, and cannot insert
// text as markup.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// Register adds the page to a mux, at its root.
func Register(mux *http.ServeMux) {
	mux.Handle("GET /{$}", file("index.html", "text/html"))
	mux.Handle("GET /console.css", file("console.css", "text/css"))
	mux.Handle("GET /console.js", file("console.js", "text/javascript"))
}

func file(name, kind string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Type", kind+"; charset=utf-8")
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache") // an upgrade changes the files
		http.ServeFileFS(w, r, files, name)
	})
}
