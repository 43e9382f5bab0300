package metadata

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/cockroachdb/pebble/v2"
	"golang.org/x/sync/errgroup"
)

var (
	reportSkip  = flag.String("objects-skip", "", "leave out the measurements whose names match this regular expression")
	reportCache = flag.Int64("objects-cache", 64, "MiB of registry cache during the measurements")
	reportRole  = flag.String("objects-role", "", "set by TestManyObjects for its child processes")
)

// queuedDeletes is how many objects the report deletes, unless that is more than half of them.
const queuedDeletes = 500_000

// TestManyObjects fills a registry with -objects objects through the state machine, and reports
// what routine work costs at that size. SIGINT ends the filling early, like -objects-time. The
// measurements run on a copy, in a new process with a node's settings.
func TestManyObjects(t *testing.T) {
	testtier.Gate(t)
	switch *reportRole {
	case "report":
		reportObjects(t)
		return
	case "verify":
		verifyStdin(t)
		return
	}
	testrace.Skip(t, "starts two processes")
	dir := *fillDir
	if dir == "" {
		dir = t.TempDir()
	}
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	defer stop()
	if *fillTime > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, *fillTime)
		defer cancel()
	}
	copied := filepath.Join(dir, "copy")
	if err := os.RemoveAll(copied); err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(copied)
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	f := openFiller(t, dir)
	f.fill(ctx)
	stop()
	awaitCompactions(t, f.db)
	f.export(copied)
	if err := f.db.Close(); err != nil {
		t.Fatal(err)
	}
	if err := childTest(t, "report", "-objects="+strconv.Itoa(f.objects), "-scale-dir="+copied, "-objects-skip="+*reportSkip,
		fmt.Sprint("-objects-cache=", *reportCache)).Run(); err != nil {
		t.Fatalf("report: %v", err)
	}
}

func childTest(t *testing.T, role string, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self, append(args, "-test.run=^TestManyObjects$", "-objects-role="+role)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd
}

// awaitCompactions waits for Pebble's compactions, to keep their CPU time out of the measurements.
func awaitCompactions(t *testing.T, db *pebble.DB) {
	t.Helper()
	for db.Metrics().Compact.NumInProgress > 0 && t.Context().Err() == nil {
		time.Sleep(20 * time.Millisecond)
	}
}

// objectsReport measures a registry that a filler has exported.
type objectsReport struct {
	*testNode
	t    *testing.T
	skip *regexp.Regexp
}

// measure prints the mean elapsed and CPU time of a task, and the peak memory of the process so far.
func (r objectsReport) measure(name string, times int, task func() error) {
	r.t.Helper()
	if *reportSkip != "" && r.skip.MatchString(name) {
		return
	}
	began, cpu := time.Now(), cpuTime()
	for range times {
		if err := task(); err != nil {
			r.t.Errorf("%s: %v", name, err)
			return
		}
	}
	fmt.Printf("%-44s %12.3f ms %12.3f CPU-ms   peak %d MiB\n", name,
		milliseconds(time.Since(began))/float64(times), milliseconds(cpuTime()-cpu)/float64(times), statusMiB(r.t, "VmHWM:"))
}

func expect(what string, got, want int, err error) error {
	if err == nil && got != want {
		err = fmt.Errorf("%d %s, want %d", got, what, want)
	}
	return err
}

func reportObjects(t *testing.T) {
	ctx, objects := t.Context(), *fillObjects
	r := objectsReport{t: t, skip: regexp.MustCompile(*reportSkip)}
	began := time.Now()
	_, r.testNode = openScale(t, func(c *Config) { c.DigestInterval, c.CacheBytes = 24*time.Hour, *reportCache<<20 })
	if _, err := r.Object(ctx, fillBucket, fillKey(0)); err != nil {
		t.Fatal(err)
	}
	size := r.state.DB().Metrics().DiskSpaceUsage()
	fmt.Printf("%d objects: %d MiB on disk, %d bytes each; open in %s with %d MiB resident\n",
		objects, size>>20, size/uint64(objects), time.Since(began).Round(time.Millisecond), residentMiB(t))
	awaitCompactions(t, r.state.DB())
	r.measure("lookup of an object and its part", min(objects, 10_000), func() error {
		_, parts, err := r.ObjectParts(ctx, fillBucket, fillKey(rand.IntN(objects)))
		return expect("parts", len(parts), 1, err)
	})
	r.measure("listing page of 1,000 keys", 20, func() error {
		page, err := r.Objects(ctx, fillBucket, ListQuery{Marker: fmt.Sprintf("customer-%02d", rand.IntN(50)), Limit: 1000})
		return expect("keys", len(page.Objects), 1000, err)
	})
	r.measureScans(objects)
	r.measurePuts(objects)
	deletes := min(queuedDeletes, objects/2)
	r.queueDeletes(objects, deletes)
	awaitCompactions(t, r.state.DB())
	r.measureRoutine(deletes)
}

// measureScans measures the work that reads all rows.
func (r objectsReport) measureScans(objects int) {
	r.measure("audit of the registry", 1, func() error {
		return txn.View(replica{r.Raft}, func(rows pebble.Reader) error {
			_, result, err := verify.Audit(rows, func(time.Duration) error { return nil })
			if result.Failed() {
				return fmt.Errorf("problems: %+v", result)
			}
			return err
		})
	})
	r.measure("walk: reading all layouts", 1, func() error {
		page, parts := make([]OwnedPart, 4096), 0
		for after := (*OwnedPart)(nil); ; {
			n, err := r.ReadLayouts(after, page)
			if parts += n; n == 0 || err != nil {
				return expect("parts", parts, objects, err)
			}
			after = &OwnedPart{Upload: page[n-1].Upload, Part: Part{Number: page[n-1].Number}}
		}
	})
	r.measure("backup, piped to its verification", 1, func() error {
		verify := childTest(r.t, "verify", "-objects="+strconv.Itoa(objects))
		pipe, err := verify.StdinPipe()
		if err != nil {
			return err
		}
		if err := verify.Start(); err != nil {
			return err
		}
		return errors.Join(r.Backup(r.t.Context(), pipe), pipe.Close(), verify.Wait())
	})
}

// verifyStdin verifies a backup from standard input. It runs in a separate process, so that its memory use can be
// measured.
func verifyStdin(t *testing.T) {
	report, err := VerifyBackup(bufio.NewReaderSize(os.Stdin, 64<<10), func(int) {})
	if err := expect("objects", report.Rows.Objects, *fillObjects, err); err != nil {
		t.Fatal(err)
	}
	fmt.Printf("%-44s %15s %12.3f CPU-ms   peak %d MiB\n", "backup verification", "", milliseconds(cpuTime()), statusMiB(t, "VmHWM:"))
}

// measurePuts adds 1 % more objects through Raft, up to 50,000, from 64 clients.
func (r objectsReport) measurePuts(objects int) {
	topology, _ := r.LocalTopology()
	puts := min(objects/100, 50_000)
	r.measure(fmt.Sprintf("%d PUTs through Raft", puts), 1, func() error {
		var clients errgroup.Group
		clients.SetLimit(64)
		for i := range puts {
			clients.Go(func() error {
				_, err := r.PutObject(r.t.Context(), fillPut(objects+i, r.Now(), topology.Groups))
				return err
			})
		}
		return clients.Wait()
	})
}

// queueDeletes deletes objects of all ages through Raft. No garbage collector runs, so they stay in the garbage
// queue.
func (r objectsReport) queueDeletes(objects, deletes int) {
	r.measure(fmt.Sprintf("%d deletes through Raft", deletes), 1, func() error {
		for first := 0; first < deletes; first += 1000 {
			var list []VersionDelete
			for i := first; i < min(first+1000, deletes); i++ {
				list = append(list, VersionDelete{Key: fillKey(i * (objects / deletes))})
			}
			if _, err := r.DeleteVersions(r.t.Context(), fillBucket, list, false); err != nil {
				return err
			}
		}
		return nil
	})
}

// measureRoutine measures the queries of background work and of the admin API, with deletes queued.
func (r objectsReport) measureRoutine(deletes int) {
	ctx := r.t.Context()
	queue, err := r.Garbage(nil, 4096)
	if err != nil {
		r.t.Fatal(err)
	}
	r.measure(fmt.Sprintf("GC's second check of %d entries", len(queue)), 1, func() error {
		named, err := r.StillNamed(ctx, queue)
		if slices.Contains(named, true) {
			return errors.New("a deleted object is still referenced")
		}
		return err
	})
	r.measure("garbage metrics: count and sample", 3, func() error {
		sample, err := r.Garbage(nil, len(queue))
		for _, g := range sample {
			parts, readErr := r.GarbageParts(g, -1, MaxFreedParts)
			err = errors.Join(err, expect("parts", len(parts), 1, readErr))
		}
		count, countErr := r.GarbageCount()
		return errors.Join(err, expect("entries", int(count), deletes, countErr))
	})
	r.measure("healer: pending parts of one drive", 3, func() error {
		topology, _ := r.LocalTopology()
		for _, g := range topology.Groups {
			if _, indexed, err := r.PendingParts(g.ID, 0, nil, 4096); err != nil || !indexed {
				return errors.Join(errors.New("the index did not answer"), err)
			}
		}
		return nil
	})
	r.measure("census and pre-checks: part tallies", 3, func() error {
		_, err := r.PartTallies(ctx)
		return err
	})
	r.measure("registry capacity", 1, func() error {
		_, err := r.Capacity(ctx)
		return err
	})
}
