package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
)

func newTrace(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "trace",
		Short: "Follow client requests on all nodes as they finish",
		Long: `Print one line for each client request as it finishes: start time (UTC), node,
operation, status, duration, bytes, user, client address, bucket and key, request
ID, error code and, for status 403, the layer of permissions that decided. With
-o json, each line is an access log record; the access log does not need to be
enabled.

The trace runs until you press Ctrl-C or --for has passed. It never slows clients
down: if requests arrive too fast, some are dropped and counted on standard error.`,
		Example: "  partctl trace --status 5xx\n  partctl trace --bucket backup --slower 1s --for 5m",
		Args:    exactly(),
	}
	filter := addFilter(cmd)
	span := cmd.Flags().Duration("for", 0, "stop after this `duration`")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		terms, err := filter(ctx, c)
		if err != nil {
			return err
		}
		if *span < 0 {
			return fmt.Errorf("%w: invalid --for %s; the duration cannot be negative", errUsage, *span)
		}
		return e.trace(ctx, c, terms, *span)
	})
	return cmd
}

var dialectTerm = regexp.MustCompile(`^dialect`)

// addFilter gives a command the flags that choose requests, and returns what reads them.
func addFilter(cmd *cobra.Command) func(context.Context, *admin.Client) (url.Values, error) {
	given := map[string]*string{}
	for _, term := range traffic.Terms {
		flag := term.Name
		if flag == "dialect" { // the name of the parameter in the admin API
			flag = "api"
		}
		given[term.Name] = cmd.Flags().String(flag, "", term.Help)
	}
	return func(ctx context.Context, c *admin.Client) (url.Values, error) {
		terms := url.Values{}
		for name, text := range given {
			if *text != "" {
				terms.Set(name, *text)
			}
		}
		if _, err := traffic.ParseFilter(terms.Get); err != nil {
			return nil, fmt.Errorf("%w: --%s", errUsage, dialectTerm.ReplaceAllString(err.Error(), "api"))
		}
		if user := terms.Get("user"); user != "" {
			id, err := findUserOrKey(ctx, c, user)
			if err != nil {
				return nil, err
			}
			terms.Set("user", id)
		}
		return terms, nil
	}
}

// tracePoll is the pause between two questions of a trace.
const tracePoll = 250 * time.Millisecond

// trace prints requests for a span of time, or with none until ctx ends.
func (e *env) trace(ctx context.Context, c *admin.Client, filter url.Values, span time.Duration) error {
	e.watching = true
	id := rand.Text()
	if span > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, span)
		defer cancel()
	}
	var missing []admin.Silent
	names := userNames{client: c}
	show := func(last bool) error {
		look, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookTimeout) // the last one is made after its end
		t, err := c.Trace(look, id, filter, last)
		cancel()
		if err != nil {
			return err
		}
		for _, r := range t.Requests {
			if err := e.print(r, func(w io.Writer) { printRequest(w, r, names.of(context.WithoutCancel(ctx), r.User)) }); err != nil {
				return err
			}
		}
		if t.Lost > 0 {
			fmt.Fprintf(e.err, "%d requests were dropped from the trace; add a filter to see fewer\n", t.Lost)
		}
		if !slices.EqualFunc(missing, t.Missing, func(a, b admin.Silent) bool { return a.ID == b.ID }) {
			missing = t.Missing
			printMissing(terminal.NewWriter(e.err), missing)
		}
		return nil
	}
	for range polls(ctx, tracePoll) {
		if err := show(false); err != nil {
			return err
		}
	}
	return show(true)
}

func printRequest(w io.Writer, r traffic.Request, userName string) {
	target := r.Bucket
	if r.Key != "" {
		target += "/" + r.Key
	}
	line := fmt.Sprintf("%s %s %-14s %d %7s %9s %s %s %s %s %s", r.Time.UTC().Format("15:04:05.000"), terminal.Word(r.Node), r.Op, r.Status,
		latency(r.Seconds), size(r.BytesIn+r.BytesOut), userLabel(or(r.User), userName), r.Client, terminal.Word(or(target)), r.RequestID, r.Code)
	if r.Status == http.StatusForbidden && r.DecidedBy != "" {
		line += " decided_by=" + terminal.Word(r.DecidedBy)
	}
	fmt.Fprintln(w, strings.TrimSpace(line))
}

func printMissing(w io.Writer, missing []admin.Silent) {
	for _, node := range missing {
		fmt.Fprintf(w, "No data from node %s: %s\n", terminal.Word(node.Name), terminal.Line(node.Why))
	}
}

// latency writes a short time for people.
func latency(seconds float64) string {
	switch {
	case seconds >= 1:
		return fmt.Sprintf("%.1f s", seconds)
	case seconds >= 0.01:
		return fmt.Sprintf("%.0f ms", 1000*seconds)
	default:
		return fmt.Sprintf("%.1f ms", 1000*seconds)
	}
}
