package console

import (
	"crypto/tls"
	"net/http"
	"strings"

	"github.com/partstore/partstore/node/api/sts"
)

// publicURL returns the URL at which anyone can read an object, or "" if there is none. It asks the
// S3 handler anonymously, so policies, ACLs and Block Public Access all count. That request has no
// source address and no Referer: an object that only some networks or sites may read is not public.
func (h *handler) publicURL(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	var o objectName
	if err := readJSON(w, r, &o); err != nil {
		return err
	}
	if _, err := h.checkReadable(w, r, s, o); err != nil {
		return err
	}
	respond := func(address string) error { return writeJSON(w, http.StatusOK, map[string]string{"url": address}) }
	endpoint, target := h.s3URL(r), o.target()
	if endpoint == "" || o.Key == "." || o.Key == ".." { // browsers cannot request these keys
		return respond("")
	}
	anonymous := &http.Request{
		URL: target, RequestURI: target.RequestURI(), Host: "localhost", Body: http.NoBody,
		Header: http.Header{"User-Agent": {"partstore-console"}},
	}
	if strings.HasPrefix(endpoint, "https:") {
		anonymous.TLS = &tls.ConnectionState{HandshakeComplete: true, Version: tls.VersionTLS13}
	}
	switch response := h.tryRead(w, anonymous.WithContext(r.Context())); {
	case response.status == http.StatusNotModified:
		return respond(endpoint + target.RequestURI())
	case response.status >= http.StatusInternalServerError:
		return response.refusal()
	}
	return respond("")
}
