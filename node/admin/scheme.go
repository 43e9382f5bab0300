package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/partstore/partstore/internal/layout"
)

// SchemeService knows how parts are cut up, and changes it.
type SchemeService interface {
	// Scheme says which schemes parts have. It looks at all of them.
	Scheme(ctx context.Context) (Scheme, error)

	// ChangeScheme has new parts cut up in another way, and the others stored anew, or only
	// says what would follow. One that would not hold is an error wrapping ErrMargin.
	ChangeScheme(ctx context.Context, c SchemeChange) (SchemePlan, error)

	// PauseScheme has the parts of other schemes stay where they are, or go on.
	PauseScheme(ctx context.Context, pause bool) error
}

// Scheme is how parts are cut up.
type Scheme struct {
	Scheme layout.Scheme  `json:"scheme"` // of new parts
	Paused bool           `json:"paused"` // the others stay where they are for now
	Groups []SchemeGroups `json:"groups"` // by scheme, that of new parts first
}

// SchemeGroups are the groups of one scheme, and what is in them.
type SchemeGroups struct {
	Scheme   layout.Scheme `json:"scheme"`
	Groups   int           `json:"groups"`
	Survives layout.Level  `json:"survives"` // what may be lost as a whole, of the worst group
	Parts    int64         `json:"parts"`
	Bytes    int64         `json:"bytes"` // of payload
}

// SchemeChange is an operator's wish.
type SchemeChange struct {
	To     layout.Scheme
	DryRun bool // only say what would follow
	Force  bool // though less would be survived, or there is no room
	// NoMargin is Force that also allows scheme 1+0, which has no redundancy.
	NoMargin bool
}

// SchemePlan is what follows from a change of scheme.
type SchemePlan struct {
	From     layout.Scheme `json:"from"`
	To       layout.Scheme `json:"to"`
	Done     bool          `json:"done"`
	Groups   int           `json:"groups"`  // to be made for it
	Parts    int64         `json:"parts"`   // to be stored anew
	Bytes    int64         `json:"bytes"`   // to be read and written for that
	Seconds  int64         `json:"seconds"` // that it takes at least, at the current repair bandwidth and client load
	Room     int64         `json:"room"`    // bytes it takes meanwhile
	Free     int64         `json:"free"`    // that there are
	Before   layout.Level  `json:"survived_before"`
	Survives layout.Level  `json:"survived_after"`
	Problem  string        `json:"problem,omitempty"`
}

// Scheme asks which schemes parts have.
func (c *Client) Scheme(ctx context.Context) (Scheme, error) {
	return ask[Scheme](ctx, c, "GET /v1/scheme", nil)
}

func (h *handler) scheme(r *http.Request) (any, error) { return h.service.Scheme(r.Context()) }

// ChangeScheme changes the scheme, or says what would follow.
func (c *Client) ChangeScheme(ctx context.Context, x SchemeChange) (SchemePlan, error) {
	return ask[SchemePlan](ctx, c, "POST /v1/scheme", url.Values{
		"to": {x.To.String()}, "dry_run": {strconv.FormatBool(x.DryRun)}, "force": {strconv.FormatBool(x.Force || x.NoMargin)},
		"no_margin": {strconv.FormatBool(x.NoMargin)},
	})
}

func (h *handler) changeScheme(r *http.Request) (any, error) {
	v := r.URL.Query()
	var x SchemeChange
	var err, dryErr, forceErr, marginErr error
	x.To, err = layout.ParseStoredScheme(v.Get("to"))
	x.DryRun, dryErr = strconv.ParseBool(v.Get("dry_run"))
	x.Force, forceErr = strconv.ParseBool(v.Get("force"))
	if v.Has("no_margin") { // earlier clients do not send it
		x.NoMargin, marginErr = strconv.ParseBool(v.Get("no_margin"))
	}
	if err := errors.Join(err, dryErr, forceErr, marginErr); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return h.service.ChangeScheme(r.Context(), x)
}

// PauseScheme has the parts of other schemes stay where they are, or go on.
func (c *Client) PauseScheme(ctx context.Context, pause bool) error {
	return c.call(ctx, "POST /v1/scheme/pause", url.Values{"pause": {strconv.FormatBool(pause)}}, nil)
}

func (h *handler) pauseScheme(r *http.Request) (any, error) {
	pause, err := strconv.ParseBool(r.URL.Query().Get("pause"))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return nil, h.service.PauseScheme(r.Context(), pause)
}
