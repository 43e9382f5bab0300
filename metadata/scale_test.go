package metadata

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

var (
	scale    = flag.Int("scale", 50_000, "parts in the registry of TestScale")
	scaleDir = flag.String("scale-dir", "", "registry that TestScaleProbe opens; set by TestScale")
)

const partsPerUpload = 10_000

// The node and cluster that own the registry of TestScale.
var (
	scaleNode    = testNodeID(200)
	scaleCluster = layout.ClusterID{1}
)

// scaleFigures holds the measurements that TestScaleProbe takes on a large registry.
type scaleFigures struct {
	Parts          int     `json:"parts"`
	ReadySeconds   float64 `json:"ready_seconds"` // from Open to the first linearizable read
	ReadyMiB       int     `json:"ready_mib"`     // resident memory at that point
	WorkedMiB      int     `json:"worked_mib"`    // resident memory after the listings, snapshot and completion below
	FirstListMs    float64 `json:"first_list_ms"` // listing 10,000 parts with a cold cache
	ListMs         float64 `json:"list_ms"`       // the median of later listings
	PagedListMs    float64 `json:"paged_list_ms"` // the same listing in pages of 1,000
	LookUpMs       float64 `json:"look_up_ms"`    // the median lookup of one upload
	SnapshotMs     float64 `json:"snapshot_ms"`
	CompleteMs     float64 `json:"complete_ms"`       // completing an upload of 10,000 parts
	StallMs        float64 `json:"stall_ms"`          // the slowest commit of a part during that completion
	UndisturbedMs  float64 `json:"undisturbed_ms"`    // the slowest commit before it
	CatchUpMiBps   float64 `json:"catch_up_mib_s"`    // the sync rate of a new member, while commits continue
	CatchUpSeconds float64 `json:"catch_up_seconds"`  // the time until the new member serves reads
	DiskMiB        int     `json:"disk_mib"`          // the size of the rows on disk
	CaughtUpMiB    int     `json:"with_follower_mib"` // resident memory with both nodes in one process
}

// A registry with -scale parts returns correct results, in one process with limited memory. With -scale=10000000
// -v, the test prints the figures for DESIGN.md.
func TestScale(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "mostly work of one goroutine")
	dir := t.TempDir()
	began := time.Now()
	fillScale(t, dir, *scale)
	t.Logf("filled with %d parts in %s", *scale, time.Since(began).Round(time.Millisecond))
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	probe := exec.CommandContext(t.Context(), self, "-test.run=^TestScaleProbe$", "-test.v",
		"-scale="+strconv.Itoa(*scale), "-scale-dir="+dir, fmt.Sprintf("-seed=%d", testrand.Seed(t)))
	out, err := probe.CombinedOutput()
	if err != nil {
		t.Fatalf("probe: %v\n%s", err, out)
	}
	_, figures, _ := strings.Cut(string(out), "figures ")
	figures, _, _ = strings.Cut(figures, "\n")
	t.Logf("figures %s", figures)
}

// fillScale creates the registry of a single voter with the given number of parts. It applies commands to the
// state machine directly, and then makes a snapshot.
func fillScale(t *testing.T, dir string, parts int) {
	t.Helper()
	fs, cfg := vfs.Default, Config{Dir: dir}.withDefaults()
	s, err := snapshot.OpenState(cfg.rows(fs, func(err error) { t.Error(err) }))
	if err != nil {
		t.Fatal(err)
	}
	m, err := catalog.OpenMachine(s.DB())
	if err != nil {
		t.Fatal(err)
	}
	index, servers := uint64(1), scaleServers()
	m.Begin()
	if err := errors.Join(m.SetServers(raft.EncodeConfiguration(servers)), m.Commit(index, 1)); err != nil {
		t.Fatal(err)
	}
	apply := func(calls func(*catalog.Catalog)) {
		for commands := range slices.Chunk(commandsOf(calls), txn.MaxBatchCommands) {
			index++
			m.Begin()
			results, err := m.ApplyBatch(logOf(t, index, commands...).Data)
			for _, r := range results {
				err = errors.Join(err, r.Err())
			}
			if err := errors.Join(err, m.Commit(index, 1)); err != nil {
				t.Fatal(err)
			}
		}
	}
	apply(func(c *catalog.Catalog) {
		_, _ = c.StartNode(t.Context(), testStart(1))
		_ = c.CreateGroups(t.Context(), testScheme, testGroups())
		_ = c.CreateBucket(t.Context(), Bucket{Name: "b", Owner: "me"})
	})
	for first := 0; first < parts; first += partsPerUpload {
		apply(func(c *catalog.Catalog) {
			ref := scaleRef(first / partsPerUpload)
			_ = c.CreateUpload(t.Context(), Upload{UploadRef: ref, Created: time.Unix(5, 0), Headers: Headers{"content-type": "text/plain"}})
			for i := first; i < min(parts, first+partsPerUpload); i++ {
				_ = c.CommitPart(t.Context(), ref, scalePart(i, layout.NewAttemptID(1, 0, uint64(i))))
			}
		})
	}
	store, err := snapshot.OpenStore(cfg.snapshots())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(store.Make(t.Context(), s, index, 1, servers), s.Close()); err != nil {
		t.Fatal(err)
	}
}

// scalePart returns a part with varied fields, so that the rows compress no better than real ones.
func scalePart(i int, attempt layout.AttemptID) Part {
	p := testPart(layout.PartNumber(i%partsPerUpload), 5<<20, attempt)
	p.Modified = time.UnixMicro(1_700_000_000_000_000 + int64(i)*7_919_137%1_000_000_000_000).UTC()
	p.Layout.Group = layout.GroupID(i % 2)
	r := rand.New(rand.NewPCG(uint64(i), 0))
	r.Shuffle(len(p.Layout.Slots), func(a, b int) {
		p.Layout.Slots[a], p.Layout.Slots[b] = p.Layout.Slots[b], p.Layout.Slots[a]
	})
	return p
}

func scaleKey(upload int) string { return fmt.Sprintf("key-%08d", upload) }

func scaleRef(upload int) UploadRef {
	return UploadRef{Bucket: "b", Key: scaleKey(upload), ID: testUpload(uint64(upload + 1))}
}

// openScale starts a single-node cluster on the registry that fillScale has created.
func openScale(t *testing.T, tune func(*Config)) (*cluster, *testNode) {
	t.Helper()
	c := &cluster{t: t, dir: t.TempDir(), net: newNetwork(), id: scaleCluster, tune: tune, running: map[layout.NodeID]bool{}}
	t.Cleanup(c.close)
	n := &testNode{id: scaleNode, dir: *scaleDir}
	c.nodes = append(c.nodes, n)
	c.start(n)
	return c, n
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func median(n int, f func()) float64 {
	var took []time.Duration
	for range n {
		began := time.Now()
		f()
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	return milliseconds(took[n/2])
}

// TestScaleProbe takes the measurements of TestScale, in a child process.
func TestScaleProbe(t *testing.T) {
	testtier.Gate(t)
	if *scaleDir == "" {
		t.Skip("helper: TestScale runs this in a process of its own")
	}
	r := testrand.New(t)
	f := scaleFigures{Parts: *scale}
	uploads := (*scale + partsPerUpload - 1) / partsPerUpload
	began := time.Now()
	c, n := openScale(t, nil)
	if _, err := n.Upload(t.Context(), scaleRef(0)); err != nil {
		t.Fatal(err)
	}
	f.ReadySeconds, f.ReadyMiB = time.Since(began).Seconds(), residentMiB(t)
	f.DiskMiB = int(n.state.DB().Metrics().DiskSpaceUsage() >> 20)

	list := func() {
		ref := scaleRef(r.IntN(uploads))
		page, err := n.Parts(t.Context(), ref, -1, partsPerUpload)
		if want := min(*scale, partsPerUpload); err != nil || len(page.Parts) != want || page.Total != want {
			t.Fatalf("Parts of %v = %d of %d, %v", ref, len(page.Parts), page.Total, err)
		}
	}
	f.FirstListMs = median(1, list)
	f.ListMs = median(31, list)
	f.PagedListMs = median(11, func() { listPaged(t, n, scaleRef(r.IntN(uploads))) })
	f.LookUpMs = median(301, func() {
		if _, err := n.Upload(t.Context(), scaleRef(r.IntN(uploads))); err != nil {
			t.Fatal(err)
		}
	})
	f.SnapshotMs = median(1, func() {
		if err := n.await(t.Context(), func() raft.Future { return n.raft.Snapshot() }); err != nil {
			t.Fatal(err)
		}
	})
	start := testStart(7)
	inc, err := n.StartNode(t.Context(), start)
	if err != nil {
		t.Fatal(err)
	}
	worst, stop := commitForever(t, n, inc)
	undisturbed := time.Duration(0)
	for range 100 { // each call waits for at least one commit
		undisturbed = max(undisturbed, worst())
	}
	f.UndisturbedMs = milliseconds(undisturbed)
	complete := CompleteUpload{UploadRef: scaleRef(0)}
	for i := range min(*scale, partsPerUpload) {
		complete.Parts = append(complete.Parts, CompletePart{Number: layout.PartNumber(i)})
	}
	began = time.Now()
	if o, err := n.CompleteUpload(t.Context(), complete); err != nil || o.Parts != len(complete.Parts) {
		t.Fatalf("CompleteUpload = %d parts, %v", o.Parts, err)
	}
	f.CompleteMs = milliseconds(time.Since(began))
	f.StallMs = milliseconds(worst())
	f.WorkedMiB = residentMiB(t)

	follower := c.add()
	began = time.Now()
	if err := n.AddMember(t.Context(), follower.id, 1); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the rows on the new member", func() bool { return follower.Status().AppliedIndex > 1 })
	f.CatchUpMiBps = float64(f.DiskMiB) / time.Since(began).Seconds()
	if _, err := follower.Upload(t.Context(), scaleRef(uploads-1)); err != nil && uploads > 1 {
		t.Fatal(err)
	}
	f.CatchUpSeconds = time.Since(began).Seconds()
	if _, got, err := follower.ObjectParts(t.Context(), "b", scaleKey(0)); err != nil || len(got) != len(complete.Parts) {
		t.Fatalf("ObjectParts on the new member = %d parts, %v", len(got), err)
	}
	stop()
	f.CaughtUpMiB = residentMiB(t)
	b, err := json.Marshal(f)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("figures %s\n", b)
}

// commitForever commits parts of a new upload sequentially until stop is called. worst returns the duration of the
// slowest commit since its previous call.
func commitForever(t *testing.T, n *testNode, inc layout.Incarnation) (worst func() time.Duration, stop func()) {
	t.Helper()
	ref := newUpload(t, n, "b", "busy")
	slowest := make(chan time.Duration)
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		max := time.Duration(0)
		for seq := uint64(1); ; seq++ {
			select {
			case <-end:
				return
			case slowest <- max:
				max = 0
			default:
			}
			began := time.Now()
			p := testPart(layout.PartNumber(rand.IntN(partsPerUpload)), 1, layout.NewAttemptID(inc, n.Now(), seq))
			if err := n.CommitPart(t.Context(), ref, p); err != nil {
				t.Errorf("CommitPart: %v", err)
				return
			}
			if took := time.Since(began); took > max {
				max = took
			}
		}
	}()
	return func() time.Duration { return <-slowest }, func() { close(end); <-ended }
}

func listPaged(t *testing.T, n *testNode, ref UploadRef) {
	t.Helper()
	for after, seen := -1, 0; ; {
		page, err := n.Parts(t.Context(), ref, after, 1000)
		if err != nil {
			t.Fatal(err)
		}
		seen += len(page.Parts)
		if len(page.Parts) < 1000 || seen == page.Total {
			if seen != page.Total {
				t.Fatalf("pages have %d parts of %d", seen, page.Total)
			}
			return
		}
		after = int(page.Parts[len(page.Parts)-1].Number)
	}
}

// residentMiB returns the resident memory of this process.
func residentMiB(t *testing.T) int {
	t.Helper()
	return statusMiB(t, "VmRSS:")
}

// statusMiB returns a field of /proc/self/status.
func statusMiB(t *testing.T, field string) int {
	t.Helper()
	b, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Skip("SKIPPED: no /proc here")
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, field); ok {
			kib, err := strconv.Atoi(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(rest), "kB")))
			if err != nil {
				t.Fatal(err)
			}
			return kib >> 10
		}
	}
	t.Fatalf("no field %s", field)
	return 0
}
