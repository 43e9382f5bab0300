package main

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/processes"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// own is what results call this project's store.
const own = "partstore"

// readyTimeout bounds the formation of a cluster, rowTimeout what a row takes
// beyond its measured time: objects are made, and deleted.
const (
	readyTimeout = 60 * time.Second
	rowTimeout   = 5 * time.Minute
)

// measure measures what is missing of a phase. A failure costs its row alone:
// the others get a cluster that knows nothing of it.
func (p phase) measure(ctx context.Context, o options, repeat int, res *results) (failures []error) {
	fail := func(system string, r row, err error) {
		err = fmt.Errorf("%s, %s, repeat %d: %w", system, r.name(p.encrypted(o)), repeat, err)
		fmt.Fprintln(os.Stderr, "bench:", err)
		failures = append(failures, err)
	}
	missing := slices.DeleteFunc(slices.Clone(p.rows), func(r row) bool { return res.has(own, r.name(p.encrypted(o)), repeat) })
	for len(missing) > 0 && ctx.Err() == nil {
		done, err := p.measureOn(ctx, o, missing, repeat, res)
		if err != nil {
			fail(own, missing[done], err)
			done++
		}
		missing = missing[done:]
	}
	for _, r := range p.rows {
		if !o.other.takes(p, r) || res.has(o.other.name, r.name(false), repeat) || ctx.Err() != nil {
			continue
		}
		rep, err := load(ctx, o, r, o.other.target())
		if err != nil {
			fail(o.other.name, r, err)
		} else if err := res.add(record{System: o.other.name, Row: r.name(false), Repeat: repeat, Report: &rep}); err != nil {
			fail(o.other.name, r, err)
		}
	}
	return failures
}

func (p phase) encrypted(o options) bool { return p.tls || o.tls }

// measureOn measures rows on a cluster of their own and returns how many it
// measured before the error.
func (p phase) measureOn(ctx context.Context, o options, rows []row, repeat int, res *results) (done int, err error) {
	c, remove, err := startCluster(ctx, o, nodes, p.encrypted(o))
	if err != nil {
		return 0, err
	}
	defer remove()
	for _, r := range rows {
		rep, err := measureRow(ctx, o, c, r)
		if err != nil {
			return done, err
		}
		if err := res.add(record{System: own, Row: r.name(p.encrypted(o)), Repeat: repeat, Report: &rep}); err != nil {
			return done, err
		}
		done++
	}
	return done, nil
}

// startCluster starts nodes with more in their environment. Remove only prints what goes
// wrong: rows that are measured stay so.
func startCluster(ctx context.Context, o options, count int, tls bool, more ...string) (c *processes.Cluster, remove func(), err error) {
	at, err := newSite(o, count, false)
	if err != nil {
		return nil, nil, err
	}
	c, stop, err := startNodes(ctx, o, at, tls, more...)
	if err != nil {
		return nil, nil, errors.Join(err, at.remove())
	}
	return c, func() {
		stop()
		if err := at.remove(); err != nil {
			fmt.Fprintln(os.Stderr, "bench: end of the cluster:", err)
		}
	}, nil
}

// startNodes starts a node on each host of a site.
func startNodes(ctx context.Context, o options, at *site, tls bool, more ...string) (c *processes.Cluster, stop func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	env := []string{"PARTSTORE_LOG_LEVEL=warn", "PARTSTORE_PEER_TLS=off"}
	if tls {
		env[1] = "PARTSTORE_PEER_TLS=on"
	}
	if at.hosts == nodes {
		env = append(env, "PARTSTORE_SCHEME=4+2")
	}
	if at.certificate.roots != nil {
		env = append(env, "PARTSTORE_CLIENT_TLS_CERT="+at.certificate.certFile, "PARTSTORE_CLIENT_TLS_KEY="+at.certificate.keyFile)
	}
	cfg := processes.Config{Partd: filepath.Join(o.bin, "partd"), Dir: at.dir, Nodes: at.hosts, Env: append(env, more...)}
	if at.network != nil {
		cfg.Network = at.network
	}
	if c, err = processes.Start(ctx, cfg); err != nil {
		return nil, nil, err
	}
	return c, func() {
		var killErr error
		for i := 1; i <= at.hosts; i++ {
			if c.Running(i) { // a graceful stop takes seconds, and the data is deleted anyway
				killErr = errors.Join(killErr, c.Kill(i))
			}
		}
		if err := errors.Join(killErr, c.Close()); err != nil {
			fmt.Fprintln(os.Stderr, "bench: end of the cluster:", err)
		}
	}, nil
}

// target is what partload is pointed at.
type target struct {
	dialect           string
	endpoints         []string
	pids              []int
	accessKey, secret string
	drive             modelDrive
	roots             *x509.CertPool // nil for those of this machine
}

// measureRow measures a row on the nodes that meet no trouble.
func measureRow(ctx context.Context, o options, c *processes.Cluster, r row) (rep report.Report, err error) {
	finding, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	victims, err := r.trouble.victims(finding, c)
	if err != nil {
		return rep, err
	}
	to := target{dialect: "qingstor", accessKey: c.AccessKeyID, secret: c.SecretAccessKey}
	at := c.Endpoint
	if r.s3 != "" {
		to.dialect, at = "s3", c.S3
	}
	for i := 1; i <= nodes; i++ {
		if !slices.Contains(victims, i) {
			to.endpoints, to.pids = append(to.endpoints, at(i)), append(to.pids, c.PID(i))
		}
	}
	loading, done := context.WithCancel(ctx)
	defer done()
	struck := make(chan error, 1)
	go func() { struck <- r.trouble.strike(loading, c, victims, o.duration) }()
	rep, err = load(ctx, o, r, to)
	done()
	return rep, errors.Join(err, <-struck)
}

// load runs partload.
func load(ctx context.Context, o options, r row, to target) (rep report.Report, err error) {
	duration := o.duration * time.Duration(max(r.trouble.longer, 1))
	ctx, cancel := context.WithTimeout(ctx, duration+rowTimeout)
	defer cancel()
	args := []string{
		"--api", to.dialect, "--workload", r.workload, "--part-size", r.partSize, "--parts", strconv.Itoa(r.parts),
		"--clients", strconv.Itoa(r.clients), "--objects", strconv.Itoa(max(r.objects, 1)), "--parallel", strconv.Itoa(max(r.parallel, 1)),
		"--duration", duration.String(), "--output", "json",
	}
	if r.s3 != "" {
		args = append(args, "--payload", r.s3)
	}
	if r.rangeSize != "" {
		args = append(args, "--range-size", r.rangeSize)
	}
	for _, e := range to.endpoints {
		args = append(args, "--endpoint", e)
	}
	for _, pid := range to.pids {
		if err := resetPeakRSS(pid); err != nil {
			return rep, err
		}
		args = append(args, "--server-pid", strconv.Itoa(pid))
	}
	cmd := exec.CommandContext(ctx, filepath.Join(o.bin, "partload"), args...)
	cmd.Env = append(os.Environ(), "PARTSTORE_ACCESS_KEY_ID="+to.accessKey, "PARTSTORE_SECRET_ACCESS_KEY="+to.secret)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return rep, fmt.Errorf("partload: %w\n%s%s", err, errs.Bytes(), out.Bytes())
	}
	return rep, json.Unmarshal(out.Bytes(), &rep)
}

// resetPeakRSS makes the kernel forget the largest resident set so far.
func resetPeakRSS(pid int) error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)
}

// otherStore is a store that speaks S3, to be measured in the same run. If it has endpoints, somebody else starts and
// stops it, and its credential is in BENCH_S3_ACCESS_KEY_ID and BENCH_S3_SECRET_ACCESS_KEY.
type otherStore struct {
	name, endpoints string
	command         string // runs one node
	pids            []int
	drive           modelDrive
}

func (s otherStore) compared() bool { return s.endpoints != "" || s.command != "" }

func (s *otherStore) flags(f *flag.FlagSet, name, size string) {
	f.StringVar(&s.endpoints, name, "", "comma-separated `URLs` of a running S3 store to compare with "+size)
	f.Func(name+"-pids", "comma-separated process `IDs` of that store on this machine, for its CPU time and the slow-drive row", func(list string) error {
		for _, text := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
			pid, err := strconv.Atoi(text)
			if err != nil || pid <= 0 {
				return fmt.Errorf("%q is not a process ID", text)
			}
			s.pids = append(s.pids, pid)
		}
		return nil
	})
}

// takes reports whether the row makes sense there: nothing happens to its nodes.
func (s otherStore) takes(p phase, r row) bool {
	return s.endpoints != "" && !p.tls && r.trouble.kind == ""
}

func (s otherStore) target() target {
	return target{
		dialect: "s3", endpoints: strings.Split(s.endpoints, ","), pids: s.pids, drive: s.drive,
		accessKey: os.Getenv("BENCH_S3_ACCESS_KEY_ID"), secret: os.Getenv("BENCH_S3_SECRET_ACCESS_KEY"),
	}
}
