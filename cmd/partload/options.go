package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/internal/cliflag"
)

// options is what the flags and the environment say about a run.
type options struct {
	load.Config
	output                             outputForm
	reports, agents, admins            []string
	ledgerPath, planPath, profile      string
	start, drives                      int
	partd, dir, project                string
	strict, verify                     bool
	serverPIDs                         []int
	rate, maxBytes, stable, objectives string // as written

	plan  faults.Plan
	timed bool // --duration was given
	slo   analysis.SLO

	probes int64 // requests that detected the API; MaxRequests is lower by them
}

// declareTarget declares the flags of all commands that speak to a store.
func declareTarget(f *pflag.FlagSet, c *load.Config) {
	f.SortFlags = false
	f.StringSliceVar(&c.Endpoints, "endpoint", nil, "`URL` of a node, such as http://127.0.0.1:7070; repeat for several (env: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL)")
	f.StringVar(&c.AccessKeyID, "access-key-id", "", "access key `ID` (env: PARTSTORE_ACCESS_KEY_ID, AWS_ACCESS_KEY_ID)")
	f.StringVar(&c.SecretAccessKey, "secret-access-key", "", "`secret` access key; prefer the environment variable, because flags appear in the process list (env: PARTSTORE_SECRET_ACCESS_KEY, AWS_SECRET_ACCESS_KEY)")
	f.StringVar(&c.Dialect, "api", c.Dialect, "`API` of the endpoints: qingstor or s3")
	f.Lookup("api").DefValue = "detected"
	f.StringVar(&c.Region, "region", c.Region, "`region` for S3 signatures (env: AWS_REGION, AWS_DEFAULT_REGION)")
	f.BoolVar(&c.VirtualHost, "virtual-host", false, "address the S3 bucket as BUCKET.HOST instead of HOST/BUCKET")
	f.IntVar(&c.Clients, "clients", c.Clients, "`number` of concurrent clients")
	f.IntVar(&c.Retries, "retries", c.Retries, "`number` of retries after a 503 response or a broken connection")
	f.DurationVar(&c.Timeout, "timeout", c.Timeout, "maximum `duration` of one request")
}

func (o *options) declare(f *pflag.FlagSet, e env) {
	declareTarget(f, &o.Config)
	f.StringVar(&o.Bucket, "bucket", o.Bucket, "`bucket` to use; created if it does not exist")
	f.StringVar(&o.Payload, "payload", o.Payload, "signing `mode` of S3 request bodies: unsigned, signed, signed-chunks, or unsigned-crc32 (with a trailing checksum)")
	f.StringVar((*string)(&o.Encryption), "encrypt", "", "`type` of server-side encryption to request: sse-s3, sse-kms, sse-kms:KEY or sse-c")
	f.StringVar(&o.Workload, "workload", o.Workload, "`name` of a workload, or a list of mixes and files as NAME[:WEIGHT],...")
	f.StringVar(&o.rate, "rate", "", "send requests at this fixed `rate` (open loop), such as 200/s, or a ramp such as 50/s-400/s:5m; --clients then defaults to 64")
	f.StringVar(&o.Nodes, "nodes", o.Nodes, "`strategy` for choosing an endpoint: random, sticky, leader or followers")
	f.StringSliceVar(&o.admins, "admin", nil, "admin API `URL` of each endpoint, in the same order; used to find the leader")
	f.StringVar(&o.PartSize, "part-size", o.PartSize, "part size, or weighted sizes as `SIZE[:WEIGHT],...` such as 64KiB:8,5MiB:1")
	f.IntVar(&o.Parts, "parts", o.Parts, "maximum `number` of parts per upload")
	f.IntVar(&o.Parallel, "parallel", o.Parallel, "`number` of parts that each client uploads concurrently in the upload and list-parts workloads")
	f.IntVar(&o.Objects, "objects", o.Objects, "`number` of objects that the get and range workloads read")
	f.StringVar(&o.RangeSize, "range-size", o.RangeSize, "`size` of range reads; the maximum size in the mixed workload")
	f.Uint64Var(&o.Seed, "seed", o.Seed, "random `seed` for all content and for the order of operations")
	f.Lookup("seed").DefValue = "random"
	f.StringArrayVar(&o.agents, "agent", nil, "`command` that starts an agent, such as 'ssh HOST partload agent'; repeat for several")

	f.DurationVar(&o.Duration, "duration", 0, "stop after this `duration` (default: 10s, unless --ops, --faults, --until-stable or a ramp ends the run)")
	f.DurationVar(&o.WarmUp, "warm-up", 0, "first run for this `duration`, which counts for the verdict but not for the figures")
	f.Int64Var(&o.Ops, "ops", 0, "stop after this `number` of operations")
	f.StringVar(&o.stable, "until-stable", "", "stop when the rate and median latency are known within this `percentage`, or after 10m")
	f.Lookup("until-stable").NoOptDefVal = "5%"
	f.StringVar(&o.maxBytes, "max-bytes", "1TiB", "stop before more than this `size` is written")
	f.Int64Var(&o.MaxRequests, "max-requests", o.MaxRequests, "stop before more than this `number` of requests is sent")

	f.StringVar(&o.ledgerPath, "ledger", "", "record every write in this `file`, and keep the objects for partload verify")
	f.BoolVar(&o.verify, "verify", false, "verify the ledger through every endpoint after the run; without --ledger, a temporary ledger is used")
	f.StringVar(&o.planPath, "faults", "", "inject the faults in this plan `file`; requires --start or --allow-faults")
	f.StringVar(&o.project, "allow-faults", "", "test this Compose `project`, and allow faults in its containers that have the label partstore.faults=allowed")
	f.IntVar(&o.start, "start", 0, "start a temporary cluster with this `number` of nodes, test it and remove it")
	f.IntVar(&o.drives, "drives", 1, "`number` of drives per node for --start; each is a directory")
	f.StringVar(&o.partd, "partd", "", "partd `binary` for --start (default: partd next to partload, or in PATH)")
	f.StringVar(&o.dir, "dir", "", "empty `directory` in which to keep the data and logs of --start (default: a temporary one)")

	f.StringVar(&o.objectives, "slo", "", "service level `objectives`, such as 'put.p99<80ms,errors<0.1%,lost==0'")
	f.BoolVar(&o.strict, "strict", false, "exit with status 1 if any request fails")
	o.output.declareWithSummary(f, e, "table", "json", "html", "csv")
	f.StringArrayVar(&o.reports, "report", nil,
		"also write the report to this `file`, NAME.html, NAME.json, or NAME.csv for the time series; repeat for several")
	f.IntSliceVar(&o.serverPIDs, "server-pid", nil, "process `ID` of a node on this machine, to report its CPU time and memory; repeat for several")
	f.StringVar(&o.profile, "cpu-profile", "", "write a CPU profile of partload itself to this `file`, for go tool pprof")
}

// complete reads the files that the flags name, fills in defaults and reports all that is
// wrong. If nothing is, it may ask the endpoints for their API.
func (o *options) complete(ctx context.Context, f *pflag.FlagSet, e env) error {
	if err := o.readEnvironment(f, e); err != nil {
		return err
	}
	if err := o.readMixes(f); err != nil {
		return fmt.Errorf("--workload: %w", err)
	}
	err := o.parse()
	if o.Rate.Open() && !f.Changed("clients") && (o.Mixes == nil || o.Mixes[0].Clients == 0) {
		o.Clients = 64
	}
	o.timed, o.Keep = o.Duration != 0, o.ledgerPath != "" || o.verify
	o.Duration = cmp.Or(o.Duration, o.defaultDuration())
	if !o.ownCluster() {
		err = errors.Join(err, o.CheckTarget())
	}
	err = errors.Join(err, o.checkTogether(f), o.checkReports())
	if f.Changed("api") || o.Endpoints == nil {
		return errors.Join(err, o.Check())
	}
	if err := errors.Join(err, o.checkForAnyAPI()); err != nil {
		return err
	}
	if err := o.detectAPI(ctx); err != nil {
		return err
	}
	return o.Check()
}

// workloadWeight matches what follows NAME in NAME:WEIGHT, and also a weight that is invalid, for which mix.Load has a better message.
var workloadWeight = regexp.MustCompile(`:[-+ \d.]*$`)

// readMixes takes from the first mix what no flag has said.
func (o *options) readMixes(f *pflag.FlagSet) (err error) {
	if slices.Contains(load.Classic(), o.Workload) {
		return nil
	}
	for item := range strings.SplitSeq(o.Workload, ",") {
		if err := cliflag.CheckLocal(workloadWeight.ReplaceAllString(strings.TrimSpace(item), "")); err != nil {
			return err
		}
	}
	if o.Mixes, err = mix.Load(o.Workload); err != nil {
		return err
	}
	first := o.Mixes[0]
	o.Rate = first.Rate
	if !f.Changed("clients") {
		o.Clients = cmp.Or(int(first.Clients), o.Clients)
	}
	if !f.Changed("nodes") {
		o.Nodes = cmp.Or(first.Nodes, o.Nodes)
	}
	return nil
}

func (o *options) parse() error {
	return errors.Join(
		parseFlag("rate", o.rate, &o.Rate, mix.ParseRate),
		parseFlag("max-bytes", o.maxBytes, &o.MaxBytes, mix.ParseSize),
		parseFlag("until-stable", o.stable, &o.Stable, parseShare),
		parseFlag("faults", o.planPath, &o.plan, faults.ReadPlan),
		parseFlag("slo", o.objectives, &o.slo, func(s string) (analysis.SLO, error) { return analysis.ParseSLO(s, o.Operations()) }),
	)
}

// parseFlag sets a value if its flag was given.
func parseFlag[T any](name, text string, value *T, parse func(string) (T, error)) error {
	if text == "" {
		return nil
	}
	parsed, err := parse(text)
	if err != nil {
		return fmt.Errorf("--%s: %w", name, err)
	}
	*value = parsed
	return nil
}

func parseShare(s string) (float64, error) {
	number, percent := strings.CutSuffix(s, "%")
	if n, err := strconv.ParseFloat(number, 64); err == nil && percent && n > 0 && n <= 100 {
		return n / 100, nil
	}
	return 0, fmt.Errorf("%q is not a percentage such as 5%%", s)
}

func (o *options) defaultDuration() time.Duration {
	switch {
	case o.Stable > 0:
		return o.Rate.Over + 10*time.Minute
	case o.Ops != 0 || o.planPath != "":
		return o.plan.Length() + load.Defaults().Duration
	}
	return cmp.Or(o.Rate.Over, 10*time.Second)
}

func (o *options) ownCluster() bool  { return o.start != 0 || o.project != "" }
func (o *options) needsLeader() bool { return o.Nodes == "leader" || o.Nodes == "followers" }

// Limits of --start and --drives.
const (
	maxStarted = 64
	maxDrives  = 64
)

// checkTogether reports flags that contradict each other, or would do nothing.
func (o *options) checkTogether(f *pflag.FlagSet) error {
	var errs []error
	refuse := func(so bool, format string, args ...any) {
		if so {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	refuse(o.planPath != "" && !o.ownCluster(), "--faults requires --start N or --allow-faults PROJECT")
	refuse(o.start < 0 || o.start > maxStarted, "invalid --start %d; use 1 to %d", o.start, maxStarted)
	refuse(o.start != 0 && (o.project != "" || o.Endpoints != nil), "--start creates its own cluster; remove --endpoint and --allow-faults")
	refuse(o.start != 0 && runtime.GOOS == "windows", "--start is not supported on Windows, because partd does not run there; use --endpoint")
	refuse(o.serverPIDs != nil && runtime.GOOS != "linux", "--server-pid is supported only on Linux")
	refuse(o.drives < 1 || o.drives > maxDrives, "invalid --drives %d; use 1 to %d", o.drives, maxDrives)
	refuse(o.start == 0 && f.Changed("drives"), "--drives requires --start")
	refuse(o.start == 0 && o.partd+o.dir != "", "--partd and --dir require --start")
	refuse(o.Duration > 0 && o.Duration < o.plan.Length(), "--duration %s ends before the plan, which takes %s or more", o.Duration, o.plan.Length())
	refuse(o.WarmUp != 0 && o.planPath != "", "--warm-up cannot be used with --faults; let the first fault begin later")
	refuse(o.Stable > 0 && (o.planPath != "" || o.agents != nil), "--until-stable cannot be used with --faults or --agent")
	refuse((o.needsLeader() || o.admins != nil) && len(o.admins) != len(o.Endpoints), "to find the leader, give one --admin for each --endpoint, in the same order")
	refuse(o.agents != nil && len(o.agents) > o.Clients, "invalid --clients %d; use at least one client for each agent", o.Clients)
	for _, name := range []string{"part-size", "parts", "parallel", "objects", "range-size"} {
		refuse(o.Mixes != nil && f.Changed(name), "--%s does not apply to a mix; set it in a workload file", name)
	}
	return errors.Join(errs...)
}

// settings is what a report says of the options. It has no credential and no command.
func (o *options) settings() map[string]string {
	all := map[string]any{
		"workload": o.Workload, "endpoints": strings.Join(o.Endpoints, " "), "dialect": o.Dialect, "payload": o.Payload,
		"bucket": o.Bucket, "prefix": o.Prefix, "seed": o.Seed, "clients": o.Clients, "rate": o.Rate, "nodes": o.Nodes,
		"retries": o.Retries, "timeout": o.Timeout, "duration": o.Duration, "ops": o.Ops, "max-bytes": o.maxBytes, "max-requests": o.MaxRequests + o.probes,
	}
	if o.Mixes == nil {
		maps.Copy(all, map[string]any{"part-size": o.PartSize, "parts": o.Parts, "parallel": o.Parallel, "objects": o.Objects, "range-size": o.RangeSize})
	}
	if o.Encryption != "" {
		all["encrypt"] = o.Encryption
	}
	if o.VirtualHost {
		all["virtual-host"] = true
	}
	if o.WarmUp > 0 {
		all["warm-up"] = o.WarmUp
	}
	if o.planPath != "" {
		all["faults"] = filepath.Base(o.planPath)
	}
	texts := map[string]string{}
	for name, value := range all {
		texts[name] = fmt.Sprint(value)
	}
	return texts
}
