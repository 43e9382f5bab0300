package main

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

func newCmp(e env) *cobra.Command {
	var output outputForm
	var block time.Duration
	var tolerance string
	cmd := &cobra.Command{
		Use: "cmp A.json B.json", Short: "Compare two reports and test whether they differ significantly", Args: arguments(2),
		Long: `Compare B with A and test whether each difference is statistically significant.
Each argument is a JSON report, a comma-separated list of reports, or a directory
of reports. The test needs four samples on each side: whole runs if there are
enough, otherwise blocks of time within the runs.

The exit status is 1 if one of the runs has failed. With --tolerance, it is 3 if
B is significantly slower by more than that, if more of its operations failed,
or if the runs differ in their load or have too few samples.`,
		RunE: func(_ *cobra.Command, args []string) error {
			if block < time.Second {
				return fmt.Errorf("%w: invalid --block %s; use 1s or more", errUsage, block)
			}
			var share float64
			if err := parseFlag("tolerance", tolerance, &share, parseTolerance); err != nil {
				return usage(err)
			}
			a, errA := readSide(args[0])
			b, errB := readSide(args[1])
			if err := errors.Join(errA, errB); err != nil {
				return err
			}
			c := analysis.Compare(a, b, block)
			if c.Differences == nil && c.Verdict != report.Failed {
				return errors.New("the reports have no operation in common")
			}
			if tolerance != "" {
				c.Tolerate(share)
			}
			verdict, failure := judgeComparison(c, tolerance)
			return cmp.Or(write(e.out, output.form, c, describeComparison(c)+verdict), failure)
		},
		Example: "  partload cmp before.json after.json\n  partload cmp before/ after/ --tolerance 10%",
	}
	output.declare(cmd.Flags(), "table", "json")
	cmd.Flags().DurationVar(&block, "block", analysis.Block, "`duration` of a block; shorter blocks can make noise look significant")
	cmd.Flags().StringVar(&tolerance, "tolerance", "", "fail if B is slower than A by more than this `percentage`")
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
		if d.Verdict == analysis.TooShort || d.Verdict == analysis.RunFailed {
			interval, p = "-", "-"
		}
		t.Rows = append(t.Rows, []string{d.Operation, d.Figure, fmt.Sprintf("%.2f", d.A), fmt.Sprintf("%.2f", d.B), fmt.Sprintf("%+.1f%%", d.Percent), interval, p, d.Verdict})
	}
	sides := report.Table{Head: []string{"side", "runs", "operations", "errors", "failed operations", "failed runs"}}
	for i, s := range []analysis.Side{c.A, c.B} {
		sides.Rows = append(sides.Rows, strings.Fields(fmt.Sprintln("AB"[i:i+1], s.Runs, s.Operations, s.Errors, s.Failed, len(s.Failures))))
	}
	return render(t) + render(sides) + "Rates are per second and latencies in ms. Samples are " + c.Samples +
		"; a verdict needs four on each side.\n" + lines("warning: ", c.Warnings)
}

func parseTolerance(s string) (float64, error) {
	number, percent := strings.CutSuffix(s, "%")
	if n, err := strconv.ParseFloat(strings.TrimSpace(number), 64); err == nil && percent && n >= 0 && n <= 1e4 {
		return n / 100, nil
	}
	return 0, fmt.Errorf("%q is not a percentage such as 10%%", s)
}

// judgeComparison returns the last lines of the output, and what decides the exit status.
func judgeComparison(c analysis.Comparison, tolerance string) (string, error) {
	v := report.Verdict{Grade: c.Verdict}
	for i, s := range []analysis.Side{c.A, c.B} {
		for _, failure := range s.Failures {
			v.Sentences = append(v.Sentences, fmt.Sprintf("A run of %c has failed: %s.", "AB"[i], failure))
		}
	}
	for _, reason := range c.Beyond {
		v.Sentences = append(v.Sentences, "Not within the tolerance: "+reason+".")
	}
	switch {
	case c.Verdict == report.Failed:
		return fmt.Sprintln(v), errors.New("a run has failed, so its speed means nothing")
	case c.Verdict == report.Missed:
		return fmt.Sprintln(v), fmt.Errorf("%w: %s", errMissed, strings.Join(c.Beyond, "; "))
	case tolerance == "":
		return "", nil
	}
	v.Sentences = []string{"No figure of B is significantly worse by more than " + tolerance + "."}
	return fmt.Sprintln(v), nil
}
