package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	loadgen "github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/processes"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// outcome is the result of one workload.
type outcome struct {
	workload
	// turns has one report for each round: first Partstore's, then the other store's.
	turns [2][]turnResult
	err   error
}

// turnResult is what one store did in one round.
type turnResult struct {
	report.Report
	Seeks int64 `json:"seeks"` // on a model drive
}

// errSkipped marks a row that this machine cannot measure. It does not fail the run.
var errSkipped = errors.New("skipped")

// compare is the default run. It measures S3 workloads on Partstore and on the other stores.
func compare(ctx context.Context, o options) (err error) {
	sections, err := plan(o)
	if err != nil {
		return err
	}
	if err := checkDocuments(o); err != nil {
		return err
	}
	m := examineMachine(ctx, o)
	runs, err := loadRuns(o, m, sections)
	if err != nil {
		return err
	}
	o.firstRound = runs.Count * o.repeats
	// Connect first, so that a wrong address or key fails at once. Clean up last, because a store
	// may delete in the background.
	others := make([]*bucket, len(sections))
	for i, s := range sections {
		if s.other.endpoints == "" {
			continue
		}
		if _, err := s.other.drive.counters(); err != nil {
			return err
		}
		if others[i], err = createBucket(ctx, s.other.name, s.other.target(), "unsigned"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, others[i].remove(ctx)) }()
	}
	c := comparison{machine: m, options: o}
	if c.drive, c.driveErr = measureDrive(ctx, o.dir, o.repeats); c.driveErr != nil {
		fmt.Fprintln(os.Stderr, "bench: continuing without the drive's limit:", c.driveErr)
	}
	var failures []error
	for i, s := range sections {
		outcomes, err := s.measure(ctx, o, others[i])
		c.tables, failures = append(c.tables, table{s, outcomes}), append(failures, err)
	}
	if o.runs != "" && ctx.Err() == nil && errors.Join(failures...) == nil {
		runs.add(&c)
		failures = append(failures, runs.save(o.runs))
	}
	fmt.Print(c.markdown())
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	if o.report != "" {
		failures = append(failures, c.writePage(o.report))
	}
	if o.readme != "" && errors.Join(failures...) == nil {
		failures = append(failures, writeReport(o.readme, sectionBegin, c.readmeTable()))
	}
	return errors.Join(failures...)
}

// measure runs the section's workloads. A failed row does not stop the others.
func (s section) measure(ctx context.Context, o options, other *bucket) (outcomes []outcome, failures error) {
	measure := func(w workload) outcome { return measureOwn(ctx, o, w) }
	if !s.own {
		b, remove, err := s.start(ctx, o, startOwn)
		if err == nil {
			defer func() { failures = errors.Join(failures, remove()) }()
		}
		if err == nil && s.other.command != "" {
			var removeOther func() error
			if other, removeOther, err = s.start(ctx, o, startOther); err == nil {
				defer func() { failures = errors.Join(failures, removeOther()) }()
			}
		}
		buckets := slices.DeleteFunc([]*bucket{b, other}, func(b *bucket) bool { return b == nil })
		measure = func(w workload) outcome {
			if err != nil {
				return outcome{workload: w, err: err}
			}
			turn := func(b *bucket) (turnResult, error) { return b.turn(ctx, w, o.duration, nil) }
			return takeTurns(w, o.firstRound, o.repeats, buckets, turn)
		}
	}
	for _, w := range s.workloads {
		if ctx.Err() != nil {
			break
		}
		out := measure(w)
		outcomes = append(outcomes, out)
		if out.err == nil {
			fmt.Fprintf(os.Stderr, "%s: %s\n", s.title, strings.Join(s.cells(out, nil), " | "))
			continue
		}
		err := fmt.Errorf("%s: %s: %w", s.title, w, out.err)
		fmt.Fprintln(os.Stderr, "bench:", err)
		if !errors.Is(err, errSkipped) {
			failures = errors.Join(failures, err)
		}
	}
	return outcomes, failures
}

// startStore starts the nodes of a store, and creates a bucket in it.
type startStore func(ctx context.Context, o options, at *site) (b *bucket, stop func(), err error)

// start starts one of the section's stores, on a model drive if it needs one.
func (s section) start(ctx context.Context, o options, store startStore) (b *bucket, remove func() error, err error) {
	var drive modelDrive
	removeDrive := func() error { return nil }
	if s.spinning {
		if drive, removeDrive, err = startModelDrive(o); err != nil {
			return nil, nil, err
		}
		o.dir = drive.mountPoint()
	}
	at, err := newSite(o, s.nodes, s.https)
	if err != nil {
		return nil, nil, errors.Join(err, removeDrive())
	}
	b, stop, err := store(ctx, o, at)
	if err != nil {
		return nil, nil, errors.Join(err, at.remove(), removeDrive())
	}
	b.drive = drive
	return b, func() error {
		b.hangUp()
		stop()
		return errors.Join(at.remove(), removeDrive())
	}, nil
}

func startOwn(ctx context.Context, o options, at *site) (*bucket, func(), error) {
	c, stop, err := startNodes(ctx, o, at, o.tls)
	if err != nil {
		return nil, nil, err
	}
	to := s3Target(c, nil)
	at.certificate.secure(&to)
	b, err := createBucket(ctx, own, to, "unsigned")
	if err != nil {
		stop()
		return nil, nil, err
	}
	return b, stop, nil
}

// takeTurns gives each store one turn in each round. The store that goes first alternates.
func takeTurns(w workload, firstRound, rounds int, buckets []*bucket, turn func(*bucket) (turnResult, error)) outcome {
	out := outcome{workload: w}
	for round := range rounds {
		for place := range buckets {
			i := (firstRound + round + place) % len(buckets)
			rep, err := turn(buckets[i])
			if err != nil {
				return outcome{workload: w, err: fmt.Errorf("%s: %w", buckets[i].system, err)}
			}
			out.turns[i] = append(out.turns[i], rep)
		}
	}
	return out
}

// measureOwn measures a workload on a new cluster. A node can be killed or frozen only once, so
// those workloads get a new cluster for each round.
func measureOwn(ctx context.Context, o options, w workload) outcome {
	out, rounds := outcome{workload: w}, o.repeats
	if w.trouble.kind == killed || w.trouble.kind == frozen {
		rounds = 1
	}
	for len(out.turns[0]) < o.repeats && out.err == nil {
		var reports []turnResult
		reports, out.err = measureOnNewCluster(ctx, o, w, rounds)
		out.turns[0] = append(out.turns[0], reports...)
	}
	return out
}

func measureOnNewCluster(ctx context.Context, o options, w workload, rounds int) ([]turnResult, error) {
	c, remove, err := startCluster(ctx, o, nodes, o.tls || w.tls)
	if err != nil {
		return nil, err
	}
	defer remove()
	finding, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	victims, err := w.trouble.victims(finding, c)
	if err != nil {
		return nil, err
	}
	payload := "unsigned"
	if w.signed {
		payload = "signed"
	}
	b, err := createBucket(ctx, own, s3Target(c, victims), payload)
	if err != nil {
		return nil, err
	}
	defer b.hangUp()
	inject := func() error {
		_, err := w.trouble.inject(ctx, c, victims) // the cluster is discarded, so nothing is undone
		return err
	}
	var fault func() error
	switch w.trouble.kind {
	case stopped:
		if err := b.fillOnce(ctx, w.size); err != nil {
			return nil, err
		}
		if err := inject(); err != nil {
			return nil, err
		}
	case killed, frozen:
		fault = inject
	}
	out := takeTurns(w, 0, rounds, []*bucket{b}, func(b *bucket) (turnResult, error) { return b.turn(ctx, w, o.duration, fault) })
	return out.turns[0], out.err
}

// s3Target is the S3 API of all nodes except the victims.
func s3Target(c *processes.Cluster, victims []int) target {
	to := target{dialect: "s3", accessKey: c.AccessKeyID, secret: c.SecretAccessKey}
	for i := 1; i <= c.Nodes(); i++ {
		if !slices.Contains(victims, i) {
			to.endpoints, to.pids = append(to.endpoints, c.S3(i)), append(to.pids, c.PID(i))
		}
	}
	return to
}

// flush writes the dirty page cache, so that a turn does not pay for the writes of the previous
// one. Tests replace it.
var flush = func() {
	syscall.Sync()
	time.Sleep(100 * time.Millisecond) // for the stores' background work
}

// turn measures a workload once. It calls fault, unless that is nil, while requests are in flight.
func (b *bucket) turn(ctx context.Context, w workload, duration time.Duration, fault func() error) (rep turnResult, err error) {
	send, err := b.prepare(ctx, w)
	if err != nil {
		return rep, fmt.Errorf("prepare: %w", err)
	}
	flush()
	if w.slow {
		restore, err := delaySyncs(ctx, b.pids)
		if err != nil {
			return rep, fmt.Errorf("%w: %w", errSkipped, err)
		}
		defer restore()
	}
	used, err := loadgen.WatchServers(b.pids)
	if err != nil {
		return rep, err
	}
	before, err := b.drive.counters()
	if err != nil {
		return rep, err
	}
	meter, end := report.NewMeter(string(w.verb)), time.Now().Add(duration)
	least := w.clients // requests, even if the time is up
	if fault != nil {
		least = min(w.limit, 8*w.clients) // so that the nodes are connected when the fault comes
	}
	more := func(n int) bool { return n < least || time.Now().Before(end) && (w.limit == 0 || n < w.limit) }
	err = sendWhile(ctx, w.clients, more, func(ctx context.Context, n int) (int64, error) {
		if fault != nil && n == least*3/4 {
			if err := fault(); err != nil {
				return 0, err
			}
		}
		began := time.Now()
		size, err := send(ctx, n)
		if err == nil {
			meter.Record(report.Sample{Operation: string(w.verb), Bytes: size, Due: began, Began: began})
		}
		return size, err
	})
	if err != nil {
		return rep, err
	}
	rep.Report = *meter.Report()
	if rep.Servers, err = used(); err != nil {
		return rep, err
	}
	rep.Sum()
	if w.slow && rep.Operations[string(w.verb)].P50 < syncDelay.Seconds()*1000 {
		return rep, fmt.Errorf("%w: its writes do not wait for fsync or fdatasync in the given processes", errSkipped)
	}
	rep.Seeks, err = b.drive.seeksSince(before, w, rep.Bytes)
	return rep, err
}
