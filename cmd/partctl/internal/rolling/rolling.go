// Package rolling drives "partctl cluster restart". It repeatedly looks at the cluster and takes the next step, so it can
// continue an earlier run, or work beside another one. See node/ops/restart/DESIGN.md.
package rolling

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

// Config describes a rolling restart.
type Config struct {
	AllowDowntime, DryRun bool
	Timeout               time.Duration // for each node
	Progress              io.Writer
	// Connect returns a new client. The address and token of a local node can change when it restarts.
	Connect func(context.Context) (*admin.Client, error)
	BackUp  func(context.Context) (file string, _ error)
}

// Result is how far a restart has come.
type Result struct {
	Done      bool     `json:"done"`
	Restarted []string `json:"restarted"`           // during this run
	Left      []string `json:"left"`                // in order
	WaitsFor  []string `json:"waits_for,omitempty"` // after a timeout
	Releases  []string `json:"releases,omitempty"`  // that the nodes run in the end
	Backup    string   `json:"backup,omitempty"`
	Held      bool     `json:"held"`
}

const (
	pollInterval = 500 * time.Millisecond
	// steadyTime is how long the cluster must stay well before the next node stops. Proxies resume using a node meanwhile.
	steadyTime = 3 * time.Second
	// unsafeTries is how often a stop must be judged unsafe. Nodes learn at different times that another one is back.
	unsafeTries = 10
	// maxRepeats is how often a run returns to nodes that turn out to have an outdated program or settings.
	maxRepeats = 2
	// lookTimeout limits the requests that only read the state, and actionTimeout those that also check a node.
	lookTimeout   = 20 * time.Second
	actionTimeout = 2 * time.Minute
)

type run struct {
	Config
	client *admin.Client
	result Result

	through  layout.Incarnation                       // see admin.RestartProgress
	pending  map[layout.NodeID]node                   // as they were before their restart
	programs map[layout.NodeID]admin.InstalledProgram // nil until prepare has succeeded

	progressed time.Time // when Timeout began
	unwell     time.Time // when the cluster last was
	unsafe     int       // verdicts on the next node
	repeats    int       // see maxRepeats
}

// Restart restarts the nodes. After a timeout, it returns no error, and sets Result.WaitsFor.
func Restart(ctx context.Context, c *admin.Client, cfg Config) (Result, error) {
	r := &run{Config: cfg, client: c, progressed: time.Now(), result: Result{Restarted: []string{}}}
	if err := r.begin(ctx); err != nil {
		return r.result, err
	}
	var shown []string
	for {
		waits, err := r.step(ctx)
		if isTemporary(err) {
			waits, err = []string{err.Error()}, nil
			r.reconnect(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return r.result, fmt.Errorf("%w; run the command again to continue the restart", ctx.Err())
		case err != nil, r.result.Done, r.DryRun && r.programs != nil:
			return r.result, err
		case len(waits) > 0 && time.Since(r.progressed) > r.Timeout:
			r.result.WaitsFor = waits
			return r.result, nil
		case len(waits) > 0 && !slices.Equal(waits, shown):
			r.say("  Waiting for: %s", strings.Join(waits, "; "))
			shown = waits
		}
		_ = tick.Sleep(ctx, pollInterval) // the next step notices the end of ctx
	}
}

func isTemporary(err error) bool {
	return errors.Is(err, admin.ErrUnavailable) || errors.Is(err, admin.ErrNotReady) || errors.Is(err, admin.ErrConflict)
}

// reconnect keeps the old client unless a new one works, because a token cannot be found while its node is down.
func (r *run) reconnect(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	probe, err := r.Connect(ctx)
	if err != nil || probe.Ready(ctx) != nil {
		return
	}
	if c, err := r.Connect(ctx); err == nil {
		r.client = c
	}
}

func (r *run) say(format string, args ...any) { fmt.Fprintf(r.Progress, format+"\n", args...) }
