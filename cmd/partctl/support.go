package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/support"
)

func newSupport(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bundle [FILE]",
		Short: "Collect logs and diagnostics into a support bundle",
		Long: `Write a support bundle (.tar.gz) to a new file, or to standard output if FILE is -.
It contains the overview, nodes, members, events and doctor results, and each
node's settings, metrics, goroutines, system information and recent log.

The bundle contains no secrets and no object data. Bucket, object and user names
are hashed unless you add --names. Node names, addresses and directories are
included. Anything that cannot be collected is listed and skipped.`,
		Example: `  partctl support bundle
  partctl support bundle - > bundle.tar.gz`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return exactly("FILE")(cmd, args)
		},
	}
	names := cmd.Flags().Bool("names", false, "include bucket, object and user names instead of hashes")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		path := "partstore-" + time.Now().UTC().Format("20060102T150405Z") + ".tar.gz"
		if len(args) > 0 {
			path = args[0]
		}
		return e.supportBundle(ctx, c, path, *names)
	})
	return group("support", "Collect a support bundle", cmd)
}

// bundled is the answer to "support bundle".
type bundled struct {
	File    string   `json:"file"`
	Bytes   int      `json:"bytes"`
	Missing []string `json:"missing"` // what it lacks, and why
}

func (e *env) supportBundle(ctx context.Context, c *admin.Client, path string, names bool) error {
	if path == "-" && e.screen() != nil {
		return fmt.Errorf("%w: cannot write a bundle to a terminal; redirect standard output to a file", errUsage)
	}
	g := gathering{client: c, bundle: support.NewBundle(names), progress: e.newProgress("bundle"), missing: []string{}}
	packed, err := g.gather(ctx)
	if err != nil {
		return err
	}
	if path == "-" {
		e.out = terminal.NewWriter(e.err)
		_, err = e.raw.Write(packed)
	} else {
		err = writeNew(path, packed)
	}
	if err != nil {
		return err
	}
	return e.print(bundled{path, len(packed), g.missing}, func(w io.Writer) {
		fmt.Fprintf(w, "%s: %s\n", terminal.Word(path), size(int64(len(packed))))
		for _, what := range g.missing {
			fmt.Fprintln(w, "Not collected:", terminal.Line(what))
		}
	})
}

// writeNew writes a file that must not be there yet, or leaves none.
func writeNew(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// gathering fills a bundle with what a cluster can still tell.
type gathering struct {
	client   *admin.Client
	bundle   *support.Bundle
	progress *progress
	missing  []string
}

// gather fails only if the node that is asked tells nothing of itself.
func (g *gathering) gather(ctx context.Context) ([]byte, error) {
	defer g.progress.end()
	c := g.client
	own, err := c.Support(ctx, layout.NodeID{})
	if err != nil {
		return nil, err
	}
	g.addNode(own)
	addAnswer(ctx, g, "overview", c.Overview)
	addAnswer(ctx, g, "doctor", c.Doctor)
	addAnswer(ctx, g, "members", c.Members)
	addAnswer(ctx, g, "upgrade", c.Upgrade)
	addAnswer(ctx, g, "repair", c.Repair)
	addAnswer(ctx, g, "events", func(ctx context.Context) (admin.EventList, error) { return c.Events(ctx, admin.MaxEventLimit) })
	for _, node := range admin.Present(addAnswer(ctx, g, "nodes", c.AllNodes).Nodes) {
		if node.ID == own.Node.ID {
			continue
		}
		if share, had := try(ctx, g, node.Name, func(ctx context.Context) (admin.NodeSupport, error) { return c.Support(ctx, node.ID) }); had {
			g.addNode(share)
		}
	}
	g.bundle.AddJSON("missing.json", g.missing)
	packed, err := g.bundle.Pack()
	return packed, errors.Join(err, ctx.Err())
}

// try asks for something, and notes why it is missing if it is.
func try[T any](ctx context.Context, g *gathering, what string, ask func(context.Context) (T, error)) (answer T, had bool) {
	g.progress.say("%-30s", terminal.Word(what))
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	answer, err := ask(ctx)
	if err != nil {
		g.missing = append(g.missing, fmt.Sprintf("%s: %v", what, err))
	}
	return answer, err == nil
}

func addAnswer[T any](ctx context.Context, g *gathering, what string, ask func(context.Context) (T, error)) T {
	answer, had := try(ctx, g, what, ask)
	if had {
		g.bundle.AddJSON(what+".json", answer)
	}
	return answer
}

func (g *gathering) addNode(s admin.NodeSupport) {
	dir := "nodes/" + strings.ReplaceAll(url.PathEscape(s.Node.Name), "..", "%2E%2E") + "/"
	var log bytes.Buffer
	for _, record := range s.Log {
		fmt.Fprintf(&log, "%s\n", record)
	}
	g.bundle.AddLines(dir+"log.jsonl", log.Bytes())
	g.bundle.AddJSON(dir+"settings.json", s.Settings)
	g.bundle.AddText(dir+"machine.txt", s.Machine)
	g.bundle.AddMetrics(dir+"metrics.txt", s.Metrics)
	g.bundle.AddText(dir+"goroutines.txt", s.Goroutines)
}
