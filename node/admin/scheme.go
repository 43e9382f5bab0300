package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/metadata"
)

// Scheme describes the erasure coding schemes in use.
type Scheme struct {
	Scheme layout.Scheme  `json:"scheme"`                 // of new parts
	Paused bool           `json:"paused"`                 // re-encoding is paused
	Groups []SchemeGroups `json:"groups" nullable:"true"` // by scheme, that of new parts first
	// SharedHardware says that drives share a disk or nodes share a host, which Groups does not take into account.
	SharedHardware bool `json:"shared_hardware,omitempty"`
	// Suggestion is a scheme that suits the drives better. The cluster never changes to it automatically.
	Suggestion *SchemeSuggestion `json:"suggestion,omitempty"`
}

// SchemeSuggestion is the scheme that a new cluster with the same drives would get, and the cost of changing to it.
type SchemeSuggestion struct {
	Benefit string     `json:"benefit"`
	Plan    SchemePlan `json:"plan"`
}

// String says what the change gains and costs, and how to make it.
func (s SchemeSuggestion) String() string {
	p := s.Plan
	text := fmt.Sprintf("A new cluster with these drives would use %s instead of %s: %s. ", p.To, p.From, s.Benefit)
	switch {
	case p.Parts == 0:
		text += "There is no data to re-encode. "
	case p.Seconds == 0:
		text += fmt.Sprintf("Re-encoding would read and write %s. ", units.FormatBytes(p.Bytes))
	default:
		text += fmt.Sprintf("Re-encoding would read and write %s, and take at least %s. ",
			units.FormatBytes(p.Bytes), time.Duration(p.Seconds)*time.Second)
	}
	if p.Problem != "" {
		return text + "It is not possible now: " + p.Problem + "."
	}
	return text + fmt.Sprintf("To change the scheme, run: partctl scheme set %s", p.To)
}

// SchemeGroups are the groups of one scheme, and what is in them.
type SchemeGroups struct {
	Scheme   layout.Scheme `json:"scheme"`
	Groups   int           `json:"groups"`
	Survives layout.Level  `json:"survives"` // the largest failure domain that the worst group can lose
	Parts    int64         `json:"parts"`
	Bytes    int64         `json:"bytes"` // of payload
}

// SchemeChange is a request to change the erasure coding scheme.
type SchemeChange struct {
	To     layout.Scheme `query:"to,required"`
	DryRun bool          `query:"dry_run,required"` // only return the plan
	Force  bool          `query:"force,required"`   // proceed despite lower fault tolerance or too little free space
	// NoMargin is Force that also allows scheme 1+0, which has no redundancy.
	NoMargin bool `query:"no_margin"`
}

// SchemeQuery is a change of the scheme.
type SchemeQuery struct {
	SchemeChange
	// AllowDataLoss is another name for NoMargin. The client sends NoMargin, which older nodes know too.
	AllowDataLoss bool `query:"allow_data_loss,omitzero"`
}

// SchemePlan describes the effects of a scheme change.
type SchemePlan struct {
	From     layout.Scheme `json:"from"`
	To       layout.Scheme `json:"to"`
	Done     bool          `json:"done"`
	Groups   int           `json:"groups"`  // the number of groups to create
	Parts    int64         `json:"parts"`   // the number of parts to re-encode
	Bytes    int64         `json:"bytes"`   // to be read and written for that
	Seconds  int64         `json:"seconds"` // that it takes at least, at the current repair bandwidth and client load
	Room     int64         `json:"room"`    // free space that the re-encoding needs, in bytes
	Free     int64         `json:"free"`    // available free space, in bytes
	Before   layout.Level  `json:"survived_before"`
	Survives layout.Level  `json:"survived_after"`
	Problem  string        `json:"problem,omitempty"`

	// SharedHardware says that drives share a disk or nodes share a host, which Before and Survives do not take into account.
	SharedHardware bool `json:"shared_hardware,omitempty"`
}

// The routes of the erasure coding scheme.
var (
	ShowScheme   = shows[None, Scheme]("GET /v1/scheme")
	ChangeScheme = changes[SchemeQuery, SchemePlan]("POST /v1/scheme", metadata.EventLayout, "set scheme", "to", "force", "no_margin", "allow_data_loss", DryRunParam)
	PauseScheme  = changes[bool, None]("POST /v1/scheme/pause", metadata.EventLayout, "pause or resume re-encoding", "pause").parameter("pause,required")
)

// Scheme returns the erasure coding schemes in use.
func (c *Client) Scheme(ctx context.Context) (Scheme, error) {
	return ShowScheme.Call(ctx, c, None{})
}

// ChangeScheme changes the scheme. A dry run only returns the plan.
func (c *Client) ChangeScheme(ctx context.Context, x SchemeChange) (SchemePlan, error) {
	x.Force = x.Force || x.NoMargin
	return ChangeScheme.Call(ctx, c, SchemeQuery{SchemeChange: x})
}

// PauseScheme pauses or resumes the re-encoding of parts that have another scheme.
func (c *Client) PauseScheme(ctx context.Context, pause bool) error {
	return PauseScheme.do(ctx, c, pause)
}
