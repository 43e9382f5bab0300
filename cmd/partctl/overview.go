package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

func newOverview(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "overview",
		Short: "Show health, space, background work and latency at a glance",
		Long: `Show the same summary as the status page: health, fault tolerance, parts by the
number of chunks they can lose, when the drives will be full, the progress of
background work, and request latency. To open the status page, point a browser
at the admin API address.

To learn whether something is wrong and how to fix it, use "partctl health".`,
		Example: `  partctl overview
  partctl overview --watch`,
		Args: exactly(),
		RunE: shows(e, (*admin.Client).Overview, printOverview),
	})
}

func printOverview(w io.Writer, o admin.Overview) {
	t := newTable(w)
	t.AppendRow(row("health", fmt.Sprintf("%s: %s", health.Headline(&o.Status), terminal.Line(o.Summary))))
	for _, line := range slices.Concat(causeLines(o.Status), holdLines(o.Status)) {
		t.AppendRow(row("", line))
	}
	for _, line := range offlineLines(o.Status.Offline) {
		t.AppendRow(row("", line))
	}
	t.AppendRow(row("fault tolerance", health.FaultTolerance(&o.Status)))
	for _, c := range o.Status.Margins.BySpare {
		if c.Parts > 0 && c.Spare < 0 {
			t.AppendRow(row("parts", fmt.Sprintf("%d cannot be read now", c.Parts)))
		} else if c.Parts > 0 {
			t.AppendRow(row("parts", fmt.Sprintf("%d can lose %d of their chunks", c.Parts, c.Spare)))
		}
	}
	if o.Stored != nil {
		t.AppendRow(row("objects", fmt.Sprint(o.Stored.Objects)))
		t.AppendRow(row("in buckets", storedSummary(*o.Stored)))
	}
	if u := o.Status.Usage; u != nil {
		t.AppendRow(row("on drives", driveSummary(*u)))
	}
	t.AppendRow(row("space", fmt.Sprintf("%s of %s free", size(o.Space.FreeBytes), size(o.Space.CapacityBytes))))
	t.AppendRow(row("forecast", o.Space.Forecast()))
	if o.Status.Usable != nil {
		t.AppendRow(row("usable", usableSpace(o.Status)))
	}
	if limits := health.CanRebuild(&o.Status); limits != "" {
		t.AppendRow(row("can rebuild", limits))
	}
	for _, work := range o.Work {
		t.AppendRow(row("work", work.What+": "+work.Progress()))
	}
	a := o.Answers
	load := o.Throughput
	t.AppendRow(row("throughput", fmt.Sprintf("%s/s in, %s/s out", size(int64(load.BytesIn)), size(int64(load.BytesOut)))))
	t.AppendRow(row("reads", answerTimes(a.Reads, a.Minutes)))
	t.AppendRow(row("writes", answerTimes(a.Writes, a.Minutes)))
	t.AppendRow(row("failed", fmt.Sprintf("%d in %d minutes", a.Failed, a.Minutes)))
	t.Render()
}

func answerTimes(a admin.AnswerTimes, minutes int) string {
	if a.Requests == 0 {
		return fmt.Sprintf("none in %d minutes", minutes)
	}
	return fmt.Sprintf("%d in %d minutes, p50 %s, p99 %s", a.Requests, minutes, latency(a.P50), latency(a.P99))
}
