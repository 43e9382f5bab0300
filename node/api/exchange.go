// Package api has the request handling that the S3 and QingStor APIs share. It runs checks in
// order, turns an error or panic into a response or a connection reset, and reports each request to
// observers.
package api

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/front"
)

// Exchange is a request and its answer.
type Exchange struct {
	ID      string
	Request *http.Request
	Answer  *front.Answer
	Body    *front.Body

	// Observer hears of the request when it is over.
	Observer func(*Access)
	// Logger receives what the client is not told.
	Logger *slog.Logger

	code string // of the error, if there was one
}

// Call is what a dialect makes of a request.
type Call interface {
	// Op names the operation, as far as it is known.
	Op() string
	// Run answers the request, unless it returns an error.
	Run(ctx context.Context) error
	// Refuse says what an error is in the dialect.
	Refuse(err error) Refusal
	// Describe fills in who asks, and for what.
	Describe(a *Access)
}

// Refusal is an error in a dialect.
type Refusal struct {
	Status int
	Code   string
	Answer func() // with it
	InBody bool   // Answer ends a response that has begun
}

// Serve runs a call and answers its error. A panic is a 500 like any other
// bug, except the one that asks net/http to reset the connection.
func (x *Exchange) Serve(c Call) {
	began, ctx := time.Now(), x.Request.Context()
	defer func() { // also while a panic passes
		took := time.Since(began)
		x.Observer(x.access(c, began, took))
		x.Logger.DebugContext(ctx, "request", "request_id", x.ID, "op", c.Op(), "status", x.Answer.Outcome(), "took", took)
	}()
	defer func() {
		switch p := recover(); p {
		case nil:
		case http.ErrAbortHandler:
			panic(p)
		default:
			x.Logger.ErrorContext(ctx, "panic", "request_id", x.ID, "op", c.Op(), "panic", p, "stack", string(debug.Stack()))
			x.fail(c, fmt.Errorf("panic: %v", p))
		}
	}()
	if err := c.Run(ctx); err != nil {
		x.fail(c, err)
	}
}

// access is what there is to say of the request.
func (x *Exchange) access(c Call, began time.Time, took time.Duration) *Access {
	a := &Access{
		Time: began, RequestID: x.ID, Op: c.Op(), Status: x.Answer.Outcome(), Code: x.code,
		BytesOut: x.Answer.Sent, Seconds: took.Seconds(), Agent: x.Request.UserAgent(), Method: x.Request.Method,
		Reads: x.Request.Method == http.MethodGet || x.Request.Method == http.MethodHead || x.Request.Method == http.MethodOptions,
	}
	asked := began
	if bytes, last := x.Body.Received(); bytes > 0 {
		a.BytesIn, asked = bytes, last
	}
	if !asked.IsZero() && x.Answer.Began.After(asked) {
		a.Answer = x.Answer.Began.Sub(asked).Seconds()
	}
	c.Describe(a)
	return a
}

// fail answers an error, or resets the connection if an answer has begun.
func (x *Exchange) fail(c Call, err error) {
	refusal := c.Refuse(err)
	x.code = refusal.Code
	x.LogFailure(c, err, refusal.Status)
	if x.Answer.Status != 0 {
		x.Answer.Status = refusal.Status // for the Observer
		if refusal.InBody {
			refusal.Answer()
			return
		}
		panic(http.ErrAbortHandler)
	}
	if refusal.Status == http.StatusServiceUnavailable {
		x.Answer.Header().Set("Retry-After", "1")
	}
	x.Body.Leave(x.Answer, refusal.Answer)
}

// LogFailure logs an error that is not the client's own doing.
func (x *Exchange) LogFailure(c Call, err error, status int) {
	ctx := x.Request.Context()
	switch {
	case x.Answer.Abandoned(): // nobody is to blame
	case status == http.StatusInternalServerError:
		x.Logger.ErrorContext(ctx, "request failed", "request_id", x.ID, "op", c.Op(), "err", err)
	case status == http.StatusServiceUnavailable || x.Answer.Status != 0:
		x.Logger.WarnContext(ctx, "request failed", "request_id", x.ID, "op", c.Op(), "err", err)
	}
}

// LogFirstFailure logs the first server error among the outcomes of a batch.
func (x *Exchange) LogFirstFailure(c Call, outcomes []error) {
	failed := func(err error) bool { return err != nil && c.Refuse(err).Status >= http.StatusInternalServerError }
	if i := slices.IndexFunc(outcomes, failed); i >= 0 {
		x.LogFailure(c, outcomes[i], c.Refuse(outcomes[i]).Status)
	}
}

// InOrder takes steps until one fails.
func InOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}
