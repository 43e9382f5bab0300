package console

import (
	"io/fs"
	"net/http"
	"path"
	"strings"
)

// route serves a request with or without the path of console_url, so a proxy may keep or remove it.
// The page uses only relative URLs.
func (h *handler) route(w http.ResponseWriter, r *http.Request) {
	switch {
	case h.basePath == "" || !strings.HasPrefix(r.URL.Path+"/", h.basePath+"/") || h.serves(r):
		h.mux.ServeHTTP(w, r)
	case r.URL.Path == h.basePath:
		w.Header().Set("Location", "./"+path.Base(h.basePath)+"/")
		w.WriteHeader(http.StatusTemporaryRedirect)
	default:
		http.StripPrefix(h.basePath, h.mux).ServeHTTP(w, r)
	}
}

// serves reports whether a request names a route or a file as it is. This matters under a path
// such as /upload, which the console also uses itself.
func (h *handler) serves(r *http.Request) bool {
	if _, pattern := h.mux.Handler(r); pattern != "/" && pattern != "/api/" {
		return true
	}
	info, err := fs.Stat(web, "web"+r.URL.Path)
	return err == nil && !info.IsDir()
}
