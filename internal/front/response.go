package front

import (
	"context"
	"net/http"
	"time"
)

// statusClientGone is the status that logs and metrics show if the client disconnected before it had received the
// response. It is never sent.
const statusClientGone = 499

// Answer is an HTTP response in progress. It wraps an http.ResponseWriter and records the status, the size of the
// body, and whether the client disconnected.
type Answer struct {
	http.ResponseWriter
	Status int       // the status that was sent, or 0 if none has been sent yet
	Began  time.Time // when the status was sent
	Sent   int64     // body bytes sent so far

	ctx    context.Context // the request's context
	method string
	gone   bool // a write to the client has failed
	// delivered is true if the whole response is known to have been sent, so that a later disconnect does not
	// count as abandoning the request. Only Body.Leave sets it.
	delivered bool
}

// NewAnswer wraps w, the ResponseWriter for r. Nothing may have been written to w yet.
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

// Abandoned reports whether the client stopped waiting before the response was complete.
func (a *Answer) Abandoned() bool { return !a.delivered && (a.gone || a.ctx.Err() != nil) }

// Outcome returns the status for logs and metrics. It is 499 if the client abandoned the request.
func (a *Answer) Outcome() int {
	if a.Abandoned() {
		return statusClientGone
	}
	return a.Status
}
