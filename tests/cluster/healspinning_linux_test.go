package cluster

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
)

// spinningBytesPerSecond is the transfer rate of tests/slowdisk.
const spinningBytesPerSecond = 180e6

// BenchmarkSpinningRebuild refills one of three modelled spinning drives (2+1) with the default
// settings. It needs root and "make slowdisk".
func BenchmarkSpinningRebuild(b *testing.B) {
	for _, tc := range []spinningCase{{64 << 10, 8000, 0}, {1 << 20, 1000, 0}, {8 << 20, 150, 0}, {64 << 20, 20, 0}, {8 << 20, 150, 2}, {8 << 20, 150, 30}} {
		b.Run(fmt.Sprintf("part=%dKiB/requests=%d", tc.size>>10, tc.requests), func(b *testing.B) {
			for b.Loop() {
				tc.run(b)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

type spinningCase struct {
	size, count int
	requests    int // cold reads of 64 KiB per second
}

func (tc spinningCase) run(b *testing.B) {
	drives := []string{mountSpinning(b), mountSpinning(b), mountSpinning(b)}
	c := testcluster.Start(b, 3, twoPlusOne, testcluster.DefaultProbe, func(cfg *node.Config) {
		cfg.StoreDirs, cfg.NoChunksInDataDir = []string{drives[testcluster.Number(cfg)-1]}, true
	})
	c.Must(c.Client(1).CreateBucket(b.Context(), bucket))
	body := payload(1, tc.size)
	var next atomic.Int64
	var writers sync.WaitGroup
	for range max(4, min(64, 16<<20/tc.size)) {
		writers.Go(func() {
			for i := int(next.Add(1)); i <= tc.count; i = int(next.Add(1)) {
				c.Must(c.Client(1+i%3).PutObject(b.Context(), bucket, fmt.Sprint(i), bytes.NewReader(body), int64(tc.size)))
			}
		})
	}
	writers.Wait()
	changeRepair(c, 1, metadata.RepairPause)
	c.Must(c.Stop(3))
	for _, name := range segmentFiles(b, drives[2]) {
		c.Must(os.Remove(name))
	}
	c.Must(errors.Join(c.Stop(1), c.Stop(2))) // so that they forget the latency of the uploads
	for i := 1; i <= 3; i++ {
		c.Must(c.Start(i))
	}
	c.WaitReady()
	evict(b, drives)
	if end := time.Now().Add(15 * time.Second); tc.requests >= 10 {
		b.ReportMetric(tc.readUntil(b, c, drives, func() bool { return time.Now().After(end) }), "ms-p99-before")
	}
	changeRepair(c, 1, metadata.RepairResume)

	healed := func() float64 {
		bytes, err := metric(c, 3, "partstore_heal_bytes_total")
		c.Must(err)
		return float64(bytes)
	}
	c.Await("healing begins", func() error { return errorUnless(healed() > 0) })
	began, first, last := time.Now(), healed(), 0.0
	over := func() bool {
		last = healed()
		return last >= 0.97*float64(tc.count*tc.size/2) || time.Since(began) > 20*time.Second
	}
	if p99 := tc.readUntil(b, c, drives, over); tc.requests >= 10 {
		b.ReportMetric(p99, "ms-p99")
	}
	rate := (last - first) / time.Since(began).Seconds()
	b.ReportMetric(rate/(1<<20), "MiB/s")
	b.ReportMetric(100*rate/spinningBytesPerSecond, "%-of-drive")
	b.ReportMetric(rate/float64(tc.size/2), "chunks/s")
	c.Must(c.Close())
}

// readUntil sends the requests through the nodes that are not being healed, and returns their p99 in milliseconds.
func (tc spinningCase) readUntil(b *testing.B, c *testcluster.Cluster, drives []string, over func() bool) float64 {
	var mu sync.Mutex
	var took []time.Duration
	var readers sync.WaitGroup
	const step = 100 * time.Millisecond
	for n, began := 0, time.Now(); !over(); time.Sleep(step) {
		for ; n < int(time.Since(began).Seconds()*float64(tc.requests)); n++ {
			readers.Go(func() {
				time.Sleep(rand.N(step))
				sent, at := time.Now(), rand.IntN(tc.size>>16)<<16
				_, err := read(b.Context(), c.Client(1+rand.IntN(2)), fmt.Sprint(1+rand.IntN(tc.count)), fmt.Sprintf("bytes=%d-%d", at, at+1<<16-1))
				c.Must(err)
				mu.Lock()
				defer mu.Unlock()
				took = append(took, time.Since(sent))
			})
			if tc.requests >= 10 && n%tc.requests == 0 {
				evict(b, drives) // what healing has read would make requests faster
			}
		}
	}
	readers.Wait()
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[len(took)*99/100].Seconds() * 1000
}

// mountSpinning returns the mount point of a new modelled drive.
func mountSpinning(b *testing.B) string {
	dir := b.TempDir()
	cmd := exec.Command(filepath.Join("..", "..", "bin", "slowdisk"), dir)
	cmd.Stderr = os.Stderr
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		b.Skipf("SKIPPED: %v; run make slowdisk", err)
	}
	b.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
	})
	if !bufio.NewScanner(stdout).Scan() {
		b.Skip("SKIPPED: cannot mount a modelled drive")
	}
	return filepath.Join(dir, "fs")
}

func segmentFiles(b *testing.B, drive string) []string {
	names, err := filepath.Glob(filepath.Join(drive, "segments", "*"))
	if err != nil {
		b.Fatal(err)
	}
	return names
}

// evict drops the chunks of some drives from the page cache.
func evict(b *testing.B, drives []string) {
	for _, drive := range drives {
		for _, name := range segmentFiles(b, drive) {
			if f, err := os.Open(name); err == nil {
				unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
				f.Close()
			}
		}
	}
}
