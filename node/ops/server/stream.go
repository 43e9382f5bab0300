package server

import (
	"io"
	"net/http"
	"time"

	"github.com/partstore/partstore/node/admin"
)

// streamStall is how long a client may neither send nor receive before its stream ends, and frees the node's memory.
const streamStall = 5 * time.Minute

// withTimedBody applies streamStall to the body of each request.
func withTimedBody(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		timed := *r
		timed.Body = timedReader{r.Body, http.NewResponseController(w)}
		next.ServeHTTP(w, &timed)
	})
}

// timedWriter and timedReader apply streamStall to each call, if the connection supports deadlines.
type (
	timedWriter struct {
		io.Writer
		conn *http.ResponseController
	}
	timedReader struct {
		io.ReadCloser
		conn *http.ResponseController
	}
)

func (t timedWriter) Write(p []byte) (int, error) {
	_ = t.conn.SetWriteDeadline(time.Now().Add(streamStall))
	n, err := t.Writer.Write(p)
	_ = t.conn.Flush() // callers have their own buffer; the next write reports an error
	return n, err
}

func (t timedReader) Read(p []byte) (int, error) {
	_ = t.conn.SetReadDeadline(time.Now().Add(streamStall))
	return t.ReadCloser.Read(p)
}

// serveDownload serves a binary response. An error after the first byte cuts the connection, so that the response
// lacks its end.
func (h *handler) serveDownload(w http.ResponseWriter, r *http.Request, write admin.Download) {
	w.Header().Set("Content-Type", "application/octet-stream")
	out := &started{w: w}
	switch err := write(timedWriter{out, http.NewResponseController(w)}); {
	case err == nil:
	case !out.yes:
		h.writeError(w, r, err)
	default:
		h.log.WarnContext(r.Context(), "backup download was interrupted", "path", r.URL.Path, "err", err)
		panic(http.ErrAbortHandler)
	}
}

// started is a writer that knows whether anything was written.
type started struct {
	w   io.Writer
	yes bool
}

func (s *started) Write(p []byte) (int, error) {
	s.yes = true
	return s.w.Write(p)
}
