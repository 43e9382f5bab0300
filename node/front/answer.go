package front

import (
	"context"
	"net/http"
	"time"
)

// statusClientGone is the outcome if the client left before its answer. It is never sent.
const statusClientGone = 499

// Answer notes what becomes of an answer.
type Answer struct {
	http.ResponseWriter
	Status int       // that went out, 0 while none did
	Began  time.Time // when it did
	Sent   int64     // bytes of its body

	ctx       context.Context // of the request
	method    string
	gone      bool // the client no longer takes it
	delivered bool // all of it was sent while the client was there
}

// NewAnswer returns the answer to a request, of which nothing is written yet.
func NewAnswer(w http.ResponseWriter, r *http.Request) *Answer {
	return &Answer{ResponseWriter: w, ctx: r.Context(), method: r.Method}
}

// WriteHeader implements http.ResponseWriter.
func (a *Answer) WriteHeader(status int) {
	if a.Status == 0 {
		a.Status, a.Began = status, time.Now()
	}
	a.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (a *Answer) Write(p []byte) (int, error) {
	n, err := a.ResponseWriter.Write(p)
	a.Sent += int64(n)
	a.gone = a.gone || err != nil
	return n, err
}

// Unwrap lets http.ResponseController reach the connection.
func (a *Answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// Abandoned reports whether nobody waits for the answer any more.
func (a *Answer) Abandoned() bool { return !a.delivered && (a.gone || a.ctx.Err() != nil) }

// Outcome is the status for those who watch.
func (a *Answer) Outcome() int {
	if a.Abandoned() {
		return statusClientGone
	}
	return a.Status
}
