package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// states are what "wait" can wait for: each says what is missing.
var states = map[string]func(context.Context, *admin.Client) ([]string, error){
	"healthy":  health.UntilHealthy,
	"clean":    health.UntilClean,
	"upgraded": untilUpgraded,
}

func newWait(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "wait",
		Short: "Wait until the cluster is healthy, clean or upgraded",
		Long: `Wait until the cluster reaches a state, and print what is still missing. While
data is being rebuilt or moved, also print the bytes and time that are left.

  healthy   health is ok
  clean     health is ok, and nothing is left to heal, move or re-encode
  upgraded  all nodes run the same release, and the cluster uses its version

The exit status is 3 if the state is not reached within --timeout. The command
keeps retrying while the node is unreachable. If the systemd service of this
machine has stopped, it says why.`,
		Example: `  partctl wait
  partctl wait --for clean --timeout 2h`,
		Args: exactly(),
	}
	state := cmd.Flags().String("for", "healthy", "`state` to wait for: healthy, clean or upgraded")
	timeout := cmd.Flags().Duration("timeout", 10*time.Minute, "maximum time to wait; 0 checks once")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		missing, known := states[*state]
		if !known {
			return fmt.Errorf("%w: invalid --for %q; use healthy, clean or upgraded", errUsage, *state)
		}
		work := func() string { return currentWork(ctx, c) }
		return e.wait(ctx, *state, *timeout, work, func(ctx context.Context) ([]string, error) {
			waits, err := missing(ctx, c)
			if !errors.Is(err, admin.ErrUnauthorized) {
				return waits, err
			}
			// The token of a local node can be found only while the node runs, and once it has a cluster.
			starting := c.Ready(ctx)
			again, failed := e.client(ctx)
			if failed != nil {
				return nil, err
			}
			c = again
			waits, err = missing(ctx, c)
			if errors.Is(err, admin.ErrUnauthorized) && starting != nil && e.tokenFile+e.getenv(tokenEnv)+e.getenv(tokenFileEnv) == "" {
				return []string{starting.Error()}, nil
			}
			return waits, err
		})
	})
	return e.ifFormed(cmd)
}

// waited is the answer to "wait".
type waited struct {
	Reached  bool     `json:"reached"`
	WaitsFor []string `json:"waits_for"` // in the end
}

// waitPoll is how often "wait" looks, and lookTimeout how long a look may take. workPoll is how often it
// prints the progress.
const (
	waitPoll    = time.Second
	workPoll    = 5 * time.Second
	lookTimeout = 10 * time.Second
)

// polls is a sequence to range over. It runs the loop body at once, and again after each pause
// of interval, until ctx ends.
func polls(ctx context.Context, interval time.Duration) func(func() bool) {
	return func(body func() bool) {
		for body() {
			if tick.Sleep(ctx, interval) != nil {
				return
			}
		}
	}
}

func (e *env) wait(ctx context.Context, state string, timeout time.Duration, work func() string, missing func(context.Context) ([]string, error)) error {
	polling, stop := context.WithTimeout(ctx, timeout) // does not interrupt a request, so --timeout 0 checks once
	defer stop()
	var last []string
	var lastWork, stopped string
	var workShown time.Time
	for range polls(polling, waitPoll) {
		look, cancel := context.WithTimeout(ctx, lookTimeout)
		waits, err := missing(look)
		cancel()
		if errors.Is(err, syscall.ECONNREFUSED) && isHere(cmp.Or(e.address, e.getenv(addressEnv), defaultAddress)) {
			stopped = cmp.Or(systemd.WhyStopped(ctx), stopped) // a service that fails again and again is active in between
		} else {
			stopped = ""
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, admin.ErrUnauthorized), errors.Is(err, admin.ErrInvalid):
			return err
		case stopped != "":
			waits = []string{err.Error(), "on this machine, " + stopped}
		case err != nil:
			waits = []string{err.Error()}
		case len(waits) == 0:
			return e.print(waited{Reached: true, WaitsFor: []string{}}, func(w io.Writer) { fmt.Fprintf(w, "The cluster is %s.\n", state) })
		}
		if e.output != formJSON && !slices.Equal(waits, last) {
			fmt.Fprintln(terminal.NewWriter(e.err), "Waiting for:", strings.Join(waits, "; "))
			lastWork, workShown = "", time.Time{}
		}
		last = waits
		if e.output != formJSON && err == nil && time.Since(workShown) >= workPoll {
			now := work()
			if now != "" && now != lastWork {
				fmt.Fprintln(e.err, "  "+now)
			}
			lastWork, workShown = now, time.Now()
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	err := e.print(waited{WaitsFor: last}, func(w io.Writer) { fmt.Fprintf(w, "The cluster is not %s after %s.\n", state, timeout) })
	return errors.Join(err, errDegraded)
}

func untilUpgraded(ctx context.Context, c *admin.Client) (waits []string, err error) {
	u, err := c.Upgrade(ctx)
	if err != nil {
		return nil, err
	}
	programs := map[string][]string{}
	for _, m := range u.Members {
		programs[m.Program] = append(programs[m.Program], m.Name)
	}
	if len(programs) > 1 {
		for program, nodes := range programs {
			waits = append(waits, fmt.Sprintf("all nodes to run one release (%s: %s)", strings.Join(nodes, " "), or(program)))
		}
		slices.Sort(waits)
	}
	if u.Newest != u.Version {
		waits = append(waits, "the upgrade to finish (see partctl upgrade status)")
	}
	return waits, nil
}
