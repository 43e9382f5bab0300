package takeover

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// The values of request.Request. They are stored.
const (
	requestResync  = "resync"
	requestFree    = "free"
	requestDiscard = "free-and-discard"
)

// request is an operator's command that has not ended. It is part of the state.
type request struct {
	Request     string               `json:"request,omitempty"`
	AsCopied    bool                 `json:"as_copied,omitempty"`
	CopyMissing bool                 `json:"copy_missing,omitempty"`
	Choice      admin.ResolveRequest `json:"choice,omitzero"`
}

// Free starts to verify the copy and to delete MinIO's files.
func (t *Takeover) Free(q admin.FreeRequest) error {
	r := request{Request: requestFree, AsCopied: q.AsCopied}
	if q.DiscardUncopied {
		r.Request = requestDiscard
	}
	if s := t.snapshot(); t.Started() && s.Phase == "" && s.Request == "" {
		if err := t.mayFree(q); err != nil {
			return fmt.Errorf("%w: %w", admin.ErrRefused, err)
		}
	}
	return t.submit(r)
}

// Resync starts to take over what MinIO has changed.
func (t *Takeover) Resync() error { return t.submit(request{Request: requestResync}) }

// CopyMissing is Resync, and also copies the versions that are absent without proof.
func (t *Takeover) CopyMissing() error {
	return t.submit(request{Request: requestResync, CopyMissing: true})
}

// Resolve is Resync, and also decides conflicts.
func (t *Takeover) Resolve(q admin.ResolveRequest) error {
	return t.submit(request{Request: requestResync, Choice: q})
}

func (t *Takeover) submit(r request) (refused error) {
	if !t.Started() {
		return calls.ErrStarting
	}
	err := t.update(func(s *state) {
		switch {
		case s.Phase != "" && r.Request == requestResync:
			refused = fmt.Errorf("%w: MinIO's files have been deleted", admin.ErrRefused)
		case s.Phase != "", s.request == r:
		case s.Request != "":
			refused = fmt.Errorf("%w: the request %q is still running; see \"partctl migrate volume\"", admin.ErrRefused, s.Request)
		default:
			s.request, s.Refusal, s.ReportUnseen = r, "", false
			t.mu.Lock()
			defer t.mu.Unlock()
			t.verified, t.problem = admin.Volume{}, ""
		}
	})
	if tick.Wake(t.wake); err != nil {
		return err
	}
	return refused
}

// carryOut records the result of a request. One that a shutdown interrupts stays, and the next start repeats it.
func (t *Takeover) carryOut(ctx context.Context, r request) (err error) {
	if r.Request == requestResync {
		err = t.resync(ctx, r)
	} else {
		err = t.free(ctx, admin.FreeRequest{DiscardUncopied: r.Request == requestDiscard, AsCopied: r.AsCopied})
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		t.log.Error("the request for the MinIO volume failed", "request", r.Request, "err", err)
	}
	defer tick.Wake(t.wake)
	return t.update(func(s *state) {
		if s.request = (request{}); err != nil {
			s.Refusal = err.Error()
		}
	})
}

func (t *Takeover) resync(ctx context.Context, r request) error {
	if err := refuseRunningMinIO(t.cfg.Dir); err != nil {
		return err
	}
	if r.CopyMissing {
		if err := t.restartMissingBuckets(ctx); err != nil {
			return err
		}
	}
	if r.Choice.Keep == "" {
		return t.catchUp(ctx, surveyOptions{copyMissing: r.CopyMissing})
	}
	c := &choice{ResolveRequest: r.Choice}
	if err := t.catchUp(ctx, surveyOptions{choice: c}); err != nil || c.applied.Load() {
		return err
	}
	return errors.New("no listed conflict matches the request")
}
