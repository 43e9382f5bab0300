package main

import (
	"context"
	"strings"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// workLines says how far each kind of background work is.
func workLines(s admin.Status) (lines []string) {
	for _, w := range s.Work {
		lines = append(lines, w.What+": "+w.Progress())
	}
	return lines
}

// currentWork returns workLines as one line, with what holds the work up. It is empty if the node does not respond, because
// the commands that wait do not depend on it.
func currentWork(ctx context.Context, c *admin.Client) string {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	s, _ := c.Status(ctx)
	return strings.Join(append(workLines(s), health.WhyStalled(&s)...), "; ")
}

// rebuildLines says how far each receiving drive is. It leaves out the time, which is that of all drives together.
func rebuildLines(drives []admin.Rebuild) (lines []string) {
	for _, d := range drives {
		d.SecondsLeft = 0
		lines = append(lines, "  to "+driveName(d.Node.Name, d.Dir, d.Store)+": "+d.Progress())
	}
	return lines
}
