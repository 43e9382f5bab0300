package console

import (
	"bytes"
	"encoding/xml"
	"net/http"
)

// relay is the ResponseWriter that the S3 handler gets. Its headers are separate from those of the
// real response, so none reaches the browser unless it is copied.
type relay struct {
	w      http.ResponseWriter
	header http.Header
	begin  func(status int, header http.Header) (forward bool)

	status  int
	forward bool
	kept    bytes.Buffer // the body, if it is not forwarded
}

// newRelay calls begin when the status is known. It sets the real headers, and says whether the
// status and body go to the client. It must forward every response that has object data.
func newRelay(w http.ResponseWriter, begin func(status int, header http.Header) (forward bool)) *relay {
	return &relay{w: w, header: http.Header{}, begin: begin}
}

func (r *relay) Header() http.Header { return r.header }

func (r *relay) WriteHeader(status int) {
	if r.status != 0 {
		return
	}
	r.status, r.forward = status, r.begin(status, r.header)
	if r.forward {
		r.w.WriteHeader(status)
	}
}

func (r *relay) Write(p []byte) (int, error) {
	if r.WriteHeader(http.StatusOK); r.forward {
		return r.w.Write(p)
	}
	return r.kept.Write(p)
}

// Unwrap lets http.ResponseController reach the connection.
func (r *relay) Unwrap() http.ResponseWriter { return r.w }

// refusal converts an S3 error that was not forwarded.
func (r *relay) refusal() *refusal {
	why := refuse(r.status, "RequestFailed", "%s", http.StatusText(r.status))
	_ = xml.Unmarshal(r.kept.Bytes(), why) // the response to HEAD has no body
	return why
}
