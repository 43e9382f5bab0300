package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/cmd/partload/load/processes"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// settingRows are small requests, on which a cost for each request shows most.
func settingRows() []row {
	return []row{
		{workload: "put", operation: "put_part", partSize: "64KiB", parts: 1000, clients: 32},
		{workload: "range", operation: "get_range", partSize: "4MiB", rangeSize: "64KiB", parts: 1, objects: 4, clients: 8},
	}
}

// minTurns is how often each side is measured at least.
const minTurns = 8

// compareSetting prints what a setting costs. Two clusters, one with the setting and one
// without, get the same load by turns, so both meet the same drift of the machine.
func compareSetting(ctx context.Context, o options) error {
	name, value, ok := strings.Cut(o.setting, "=")
	if !ok {
		return fmt.Errorf("-setting %q: want NAME=VALUE, such as access_log=all", o.setting)
	}
	var sides [2]*processes.Cluster
	for i, env := range [][]string{nil, {"PARTSTORE_" + strings.ToUpper(name) + "=" + value}} {
		c, remove, err := startCluster(ctx, o, nodes, o.tls, env...)
		if err != nil {
			return err
		}
		defer remove()
		sides[i] = c
	}
	fmt.Printf("| work | figure | default | %s | ratio | 95 %% interval | |\n|---|---|---|---|---|---|---|\n", o.setting)
	for _, r := range settingRows() {
		var reports [2][]report.Report
		for turn := range 2 + 2*max(o.repeats, minTurns) {
			side := (turn + 1) / 2 % 2 // A B B A: neither always goes first
			rep, err := measureRow(ctx, o, sides[side], r)
			if err != nil {
				return err
			}
			reports[side] = append(reports[side], rep)
		}
		a, b := figuresOf(r, reports[0][1:]), figuresOf(r, reports[1][1:]) // the first turn warms up
		printRatio(analysis.Differ(r.name(o.tls), "rate", a.rate, b.rate))
		printRatio(analysis.Differ(r.name(o.tls), "CPU-ms/operation nodes", a.nodesPerOp, b.nodesPerOp))
	}
	return nil
}

func printRatio(d analysis.Difference) {
	fmt.Printf("| %s | %s | %.4g | %.4g | %.3f | %.3f to %.3f | %s |\n", d.Operation, d.Figure, d.A, d.B, d.B/d.A, 1+d.Low/100, 1+d.High/100, d.Verdict)
}
