package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

func newStatus(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show health, fault tolerance, capacity, traffic and rebuilding",
		Long: `Show the cluster on one screen, as seen by the node you ask: health with its
causes, every pause, hold and maintenance, fault tolerance, capacity, the traffic
of the last one to two minutes, and how far rebuilding is. The nodes, drives and
registry follow. The exit status is 3 unless health is ok.

Fault tolerance is how many more drives or nodes can fail at the same time
without losing data. Only voters that can vote count towards it. A placement group
is at risk while one of its drives is offline.

Under load, "uploads wait for" names the link, drive or queue that limits them.

To learn how to fix what is wrong, use "partctl health".`,
		Example: `  partctl status
  partctl status --watch
  partctl status -o json`,
		Args: exactly(),
	}
	strict := strictFlag(cmd)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error { return e.status(ctx, c, *strict) })
	return e.watched(cmd)
}

func (e *env) status(ctx context.Context, c *admin.Client, strict bool) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := e.print(s, func(w io.Writer) { printStatus(w, s) }); err != nil {
		return err
	}
	return healthError(&s, strict)
}

func printStatus(w io.Writer, s admin.Status) {
	printField(w, "health", health.Headline(&s))
	printField(w, "", causeLines(s)...)
	if len(causeLines(s)) > 0 && slices.ContainsFunc(s.Causes, func(c admin.Cause) bool { return len(c.Steps) > 0 }) {
		printField(w, "", `Run "partctl health" to see what to do.`)
	}
	printField(w, "paused or held", holdLines(s)...)
	if s.Removed {
		return
	}
	printField(w, "fault tolerance", health.FaultTolerance(&s))
	if s.Usable != nil {
		printField(w, "usable", usableSpace(s))
	}
	if s.Usage != nil {
		printField(w, "in buckets", storedSummary(s.Usage.Stored))
		printField(w, "on drives", driveSummary(*s.Usage))
	}
	if s.Freeing.Bytes > 0 {
		printField(w, "", s.Freeing.String())
	}
	printField(w, "can rebuild", health.CanRebuild(&s))
	printField(w, "last backup", s.LastBackup.Describe())
	printActivity(w, s)
	fmt.Fprintln(w)
	printHardware(w, s)
	fmt.Fprintln(w)
	printRegistry(w, s)
}

func printActivity(w io.Writer, s admin.Status) {
	if s.Traffic != nil {
		printField(w, "traffic", trafficLine(*s.Traffic, s.Nodes.Up))
	}
	printField(w, "uploads wait for", limitLines(s)...)
	if s.Queue != nil {
		printField(w, "queued requests", s.Queue.String())
	}
	switch {
	case len(s.Work) > 0:
		printField(w, "background work", workLines(s)...)
	case s.AwaitingData != nil:
		printField(w, "background work", size(s.AwaitingData.Bytes)+` left for "partctl backup repair"`)
	case s.Traffic == nil:
		printField(w, "background work", `not reported by this node; see "partctl overview"`)
	case s.PartsUncounted || s.NarrowParts > 0 || len(s.Upkeep.DrivesUnchecked)+len(s.Upkeep.DrivesIncomplete) > 0:
		printField(w, "background work", "not measured yet")
	default:
		printField(w, "background work", "nothing is being rebuilt or moved")
	}
}

func limitLines(s admin.Status) (lines []string) {
	for _, l := range s.UploadLimits {
		lines = append(lines, terminal.Line(l.Message))
	}
	return lines
}

func trafficLine(t admin.Traffic, nodesUp int) string {
	line := fmt.Sprintf("%.1f requests/s, %s/s in, %s/s out", t.Requests, size(int64(t.BytesIn)), size(int64(t.BytesOut)))
	if t.Failed > 0 {
		line += ", " + words.Count(t.Failed, "request") + " failed"
	}
	if t.Nodes < nodesUp {
		line += fmt.Sprintf(" (on %d of %d nodes)", t.Nodes, nodesUp)
	}
	return line
}

func printHardware(w io.Writer, s admin.Status) {
	printField(w, "nodes", fmt.Sprintf("%d up, %d down", s.Nodes.Up, s.Nodes.Down))
	printField(w, "", offlineLines(s.Offline)...)
	printField(w, "drives", fmt.Sprintf("%d up, %d down, %d fenced; %s of %s free", s.Stores.Up, s.Stores.Down,
		s.Stores.Fenced, size(s.Stores.FreeBytes), size(s.Stores.CapacityBytes)))
	if s.AwaitingData != nil && s.Groups.Total == 0 {
		printField(w, "scheme", `none until "partctl backup repair" chooses one`)
		return
	}
	printField(w, "scheme", s.Scheme.String())
	if hasOneCopy(s) {
		printField(w, "groups", fmt.Sprintf("%d: all without redundancy, %d unreadable", s.Groups.Total, s.Groups.Unreadable))
		printField(w, "parts at risk", "all, because each is on only one drive")
		return
	}
	printField(w, "groups", fmt.Sprintf("%d: %d healthy, %d degraded, %d without redundancy, %d unreadable", s.Groups.Total,
		s.Groups.Whole, s.Groups.Degraded, s.Groups.WithoutMargin, s.Groups.Unreadable))
	printField(w, "parts at risk", atRisk(s.Groups))
}

// hasOneCopy reports whether even a group that has all its drives has no redundancy.
func hasOneCopy(s admin.Status) bool {
	return s.Groups.Total > 0 && (s.Scheme.Parity == 0 || s.Stores.Total-s.Stores.Retired == 1)
}

func printRegistry(w io.Writer, s admin.Status) {
	leader := "none known"
	if s.Leader != nil {
		leader = s.Leader.Name
	}
	var voters []string
	for _, v := range s.Voters {
		voters = append(voters, health.Label(&s, v))
	}
	printField(w, "cluster", s.Cluster.String())
	printField(w, "seen by", fmt.Sprintf("%s, version %s", s.Node.Name, s.Version))
	printField(w, "leader", fmt.Sprintf("%s, term %d", leader, s.Term))
	printField(w, "voters", or(strings.Join(voters, " ")))
	printField(w, "registry digest", digest(s.Digest))
	printField(w, "registry audit", registryAudit(s.Audit))
	if s.IndexBuild != nil {
		printField(w, "registry index", fmt.Sprintf("building: %d rows done, about two for each object", s.IndexBuild.Rows))
	}
}

// labelWidth is the width of the first column of the status.
const labelWidth = 17

// printField prints lines beside a label. It prints nothing for an empty line.
func printField(w io.Writer, label string, lines ...string) {
	for _, line := range lines {
		if line != "" {
			printWrapped(w, fmt.Sprintf("%-*s", labelWidth, label), line)
			label = ""
		}
	}
}

// printWrapped prints a prefix and a line. On a terminal, a long line continues below its start.
func printWrapped(w io.Writer, prefix, line string) {
	words := strings.TrimLeft(line, " ")
	prefix += line[:len(line)-len(words)]
	words = terminal.Line(words)
	if isNarrow(w) {
		indent := strings.Repeat(" ", len(prefix))
		words = strings.ReplaceAll(wrapCell(words, tableWidth-len(indent)), "\n", "\n"+indent)
	}
	fmt.Fprintln(w, prefix+words)
}

func usableSpace(s admin.Status) string {
	text := fmt.Sprintf("%s of %s free for objects", size(s.Usable.FreeBytes), size(s.Usable.CapacityBytes))
	if s.Leader == nil || len(s.Lost)+len(s.Fenced) > 0 {
		text += ", on the drives that work now"
	}
	return text
}

func digest(d *admin.Digest) string {
	if d == nil {
		return "none yet"
	}
	return fmt.Sprintf("%.16s at index %d, identical on %d of %d nodes", d.Sum, d.Index, d.Equal, d.Asked)
}

func registryAudit(a *admin.RegistryAudit) string {
	if a == nil {
		return "none yet"
	}
	verdict := "passed"
	if len(a.Problems)+len(a.IndexProblems) > 0 {
		verdict = "FAILED"
	}
	if a.Began.IsZero() {
		return verdict + " before this node started"
	}
	return fmt.Sprintf("%s %s ago", verdict, units.Roughly(time.Since(a.Began).Seconds()))
}

func atRisk(g admin.GroupCounts) string {
	if g.AtRisk == 0 {
		return "none"
	}
	return fmt.Sprintf("those in %d of %d groups", g.AtRisk, g.Total)
}
