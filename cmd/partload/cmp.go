package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

func newCmp(e env) *cobra.Command {
	var output outputForm
	var block time.Duration
	cmd := &cobra.Command{
		Use: "cmp A.json B.json", Short: "Compare two reports and test whether they differ significantly", Args: arguments(2),
		Long: `Compare B with A and test whether each difference is statistically significant.
Each argument is a JSON report, a comma-separated list of reports, or a directory
of reports. The test needs four samples on each side: whole runs if there are
enough, otherwise blocks of time within the runs.`,
		RunE: func(_ *cobra.Command, args []string) error {
			if block < time.Second {
				return fmt.Errorf("%w: invalid --block %s; use 1s or more", errUsage, block)
			}
			a, errA := readSide(args[0])
			b, errB := readSide(args[1])
			if err := errors.Join(errA, errB); err != nil {
				return err
			}
			c := analysis.Compare(a, b, block)
			if c.Differences == nil {
				return errors.New("the reports have no operation in common")
			}
			return write(e.out, output.form, c, describeComparison(c))
		},
		Example: "  partload cmp before.json after.json",
	}
	output.declare(cmd.Flags(), "table", "json")
	cmd.Flags().DurationVar(&block, "block", analysis.Block, "`duration` of a block; shorter blocks can make noise look significant")
	return cmd
}

func readSide(side string) (reports []*report.Report, err error) {
	paths := strings.Split(side, ",")
	if inside, _ := filepath.Glob(filepath.Join(side, "*.json")); inside != nil {
		paths = inside
	}
	for _, path := range paths {
		r, err := report.Read(path)
		if err != nil {
			return nil, err
		}
		reports = append(reports, r)
	}
	return reports, nil
}

func describeComparison(c analysis.Comparison) string {
	t := report.Table{Head: []string{"operation", "metric", "A", "B", "difference", "95% interval", "p", "verdict"}}
	for _, d := range c.Differences {
		interval, p := fmt.Sprintf("%+.1f%% to %+.1f%%", d.Low, d.High), fmt.Sprintf("%.3f", d.P)
		if d.Verdict == analysis.TooShort {
			interval, p = "-", "-"
		}
		t.Rows = append(t.Rows, []string{d.Operation, d.Figure, fmt.Sprintf("%.2f", d.A), fmt.Sprintf("%.2f", d.B), fmt.Sprintf("%+.1f%%", d.Percent), interval, p, d.Verdict})
	}
	return render(t) + "Rates are per second and latencies in ms. Samples are " + c.Samples + "; a verdict needs four on each side.\n" + lines("warning: ", c.Warnings)
}
