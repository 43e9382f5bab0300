// Bench measures Partstore on this machine through S3, on one, three and six nodes, and compares it with
// another S3 store. It prints tables and can write them into docs/reference/benchmarks.md.
// It expects partd, partload and slowdisk in -bin, and keeps the nodes' data under -dir.
//
// With -partload it instead runs a larger matrix of partload workloads on six nodes, and Go
// benchmarks of individual components. Each of those results is saved immediately, so another run
// of the same commit measures only what is missing or failed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	nodes       = 6
	defaultTurn = 3 * time.Second
)

// options are the flags.
type options struct {
	bin, dir, results string
	duration          time.Duration
	repeats           int
	only              string
	tls, fresh, micro bool
	report, setting   string
	partload, summary bool
	maxGB             float64
	other, single     otherStore // of six nodes, and of one
	three             otherStore // of three nodes
	spinning          otherStore // of one node on a model drive
	otherVersion      string
	runs              string
	firstRound        int // counts the rounds of the earlier runs in that file
	readme            string
	loopback          error // why the nodes have no network namespaces; nil if they do
}

func (o options) comparesRunningStore() bool {
	return o.single.endpoints != "" || o.three.endpoints != "" || o.other.endpoints != "" || o.spinning.endpoints != ""
}

func main() {
	if os.Getenv(probeVariable) != "" {
		if err := probeNetwork(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	o, err := parseFlags(flag.CommandLine, os.Args[1:])
	if err == nil {
		o.loopback = isolate(o)
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
		err = run(ctx, o)
		stop()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func parseFlags(f *flag.FlagSet, args []string) (o options, err error) {
	f.StringVar(&o.bin, "bin", "bin", "`directory` of partd, partload and slowdisk")
	f.StringVar(&o.dir, "dir", "bin/bench", "`directory` for the nodes' data during the run")
	f.DurationVar(&o.duration, "duration", defaultTurn, "`time` for each store in each round of a row")
	f.IntVar(&o.repeats, "repeats", 5, "`number` of rounds for each row")
	f.StringVar(&o.only, "only", "", "run only the rows whose name or table heading contains `text`")
	f.BoolVar(&o.summary, "summary", false, "run only the rows of the benchmarks page")
	f.Float64Var(&o.maxGB, "max-gb", 60, "most `GB` of payload and parity to write to all stores together")
	f.BoolVar(&o.tls, "tls", true, "mutual TLS between the nodes in all rows, as on separate hosts")
	f.StringVar(&o.report, "report", "", "write the results section of this Markdown `file`")
	f.StringVar(&o.readme, "readme", "", "write the comparison table of this Markdown `file`; needs -s3-command")
	f.StringVar(&o.runs, "runs", "", "add this run to those in `file`, unless a row fails, and report all of them together")
	f.StringVar(&o.setting, "setting", "", "measure only what this `NAME=VALUE` of partd costs, as a ratio to the default")
	f.BoolVar(&o.partload, "partload", false, "run the partload matrix and Go's benchmarks instead of the S3 rows")
	f.StringVar(&o.results, "results", "bin/bench-results", "with -partload: `directory` for the figures, a file for each commit")
	f.BoolVar(&o.fresh, "fresh", false, "with -partload: discard the saved figures of this commit")
	f.BoolVar(&o.micro, "micro", true, "with -partload: run Go's benchmarks too")
	o.other.flags(f, "s3", "six nodes")
	o.three.flags(f, "s3-three", "three nodes")
	o.single.flags(f, "s3-single", "one node")
	o.spinning.flags(f, "s3-spinning", "one node on a model of a spinning drive")
	f.StringVar((*string)(&o.spinning.drive), "s3-spinning-drive", "", "`directory` of the running slowdisk that holds that store's data")
	f.StringVar(&o.other.command, "s3-command", "", "`program` that runs one node of another store; see tests/bench/DESIGN.md")
	f.StringVar(&o.other.name, "s3-name", "s3", "`name` of the other store in the tables")
	f.StringVar(&o.otherVersion, "s3-version", unknown, "`version` of the other store in the report")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	chosen := false
	f.Visit(func(set *flag.Flag) { chosen = chosen || set.Name == "tls" })
	o.tls = o.tls && (chosen || !o.partload) // that matrix has its own rows with TLS
	o.single.name, o.spinning.name = o.other.name, o.other.name
	o.three.name = o.other.name
	o.single.command, o.three.command, o.spinning.command = o.other.command, o.other.command, o.other.command
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q; quote a value that contains spaces", f.Arg(0))
	case o.duration <= 0 || o.repeats < 1:
		return o, errors.New("-duration and -repeats must be above 0")
	case o.report != "" && (o.partload || o.setting != ""):
		return o, errors.New("-report writes only the S3 rows; remove -partload and -setting")
	case (o.spinning.endpoints == "") != (o.spinning.drive == ""):
		return o, errors.New("set both -s3-spinning and -s3-spinning-drive")
	case (o.summary || o.spinning.endpoints != "") && (o.partload || o.setting != ""):
		return o, errors.New("-summary and -s3-spinning apply only to the S3 rows; remove -partload and -setting")
	case (o.runs != "" || o.three.endpoints != "") && (o.partload || o.setting != ""):
		return o, errors.New("-runs and -s3-three apply only to the S3 rows; remove -partload and -setting")
	case o.other.command != "" && (o.partload || o.setting != ""):
		return o, errors.New("-s3-command applies only to the S3 rows; remove -partload and -setting")
	case o.other.command != "" && o.comparesRunningStore():
		return o, errors.New("-s3-command starts the other store; remove the URLs of running ones")
	case o.readme != "" && (o.other.command == "" || o.only != "" || !o.tls):
		return o, errors.New("-readme writes the whole comparison with default settings; set -s3-command, and remove -only and -tls")
	case o.partload && o.single.endpoints != "":
		return o, errors.New("-partload measures only six nodes; remove -s3-single")
	}
	return o, nil
}

func run(ctx context.Context, o options) error {
	if o.other.command != "" && o.loopback != nil {
		return fmt.Errorf("-s3-command needs a host for each node: %w", o.loopback)
	}
	fmt.Fprintln(os.Stderr, "bench: using", o.networkText())
	switch {
	case o.setting != "":
		return compareSetting(ctx, o)
	case o.partload:
		return runPartload(ctx, o)
	}
	return compare(ctx, o)
}

// runPartload measures what is missing and reports what there is, even if some of it
// could not be measured.
func runPartload(ctx context.Context, o options) (err error) {
	m := examineMachine(ctx, o)
	path := filepath.Join(o.results, m.fileName(o))
	res, err := openResults(path, m, o.fresh || m.Dirty)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, res.Close()) }()
	failures := measureAll(ctx, o, res)
	if ctx.Err() != nil {
		failures = append(failures, fmt.Errorf("interrupted; run again to go on from %s", path))
	}
	if err := printReport(os.Stdout, res); err != nil {
		return err
	}
	printGoals(os.Stdout, res)
	return errors.Join(failures...)
}

// measureAll goes through the whole matrix once for each repeat, so that the
// spread has the drift of the machine in it.
func measureAll(ctx context.Context, o options, res *results) (failures []error) {
	for repeat := 1; repeat <= o.repeats; repeat++ {
		for _, p := range phases() {
			if strings.Contains(p.name, o.only) && ctx.Err() == nil {
				failures = append(failures, p.measure(ctx, o, repeat, res)...)
			}
		}
	}
	if o.micro && o.only == "" && ctx.Err() == nil {
		if err := runMicro(ctx, o, res); err != nil {
			failures = append(failures, err)
		}
	}
	return failures
}
