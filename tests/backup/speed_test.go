package backup

import (
	"bytes"
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/signature"
)

var (
	objects = flag.Int("objects", 128, "number of objects in the benchmark")
	size    = flag.Int("size", 16<<20, "bytes in each object of the benchmark")
	clients = flag.Int("clients", 16, "concurrent S3 requests in the benchmark")
)

// BenchmarkBackup compares a backup with S3 downloads, and a restore with S3 uploads, on three nodes with two drives each.
func BenchmarkBackup(b *testing.B) {
	body := make([]byte, *size)
	rand.Read(body)
	for b.Loop() {
		dir := filepath.Join(b.TempDir(), "backup")
		s := startSite(b, shape{3, 2})
		s.partctl(0, nil, "bucket", "create", "plain")
		upload := s.transferAll(http.MethodPut, body)
		download := s.transferAll(http.MethodGet, nil)
		backup := s.measure("first backup", "backup", "create", dir)
		s.measure("unchanged backup", "backup", "create", dir)
		s.measure("unchanged backup with --quick", "backup", "create", dir, "--quick")
		s.destroy()

		began := time.Now()
		restored := s.restoreMetadata(dir, shape{3, 2})
		b.Logf("restoring metadata and joining: %.1f s", time.Since(began).Seconds())
		restore := restored.measure("restoring data", "backup", "repair", dir)
		restored.destroy()
		b.ReportMetric(download.Seconds()/backup.Seconds(), "backup/download")
		b.ReportMetric(upload.Seconds()/restore.Seconds(), "restore/upload")
	}
}

func (s *site) measure(what string, args ...string) time.Duration {
	began := time.Now()
	process := s.partctl(0, nil, args...)
	took := time.Since(began)
	peakKiB := process.SysUsage().(*syscall.Rusage).Maxrss
	s.T.Logf("%s: %.1f s; partctl: %.1f CPU-s, %d MiB; peak of node 1 so far: %d MiB",
		what, took.Seconds(), (process.UserTime() + process.SystemTime()).Seconds(), peakKiB>>10, s.peakMiB(1))
	return took
}

func (s *site) peakMiB(node int) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID(node)))
	s.Must(err)
	kib, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
	s.Must(err)
	return kib >> 10
}

// transferAll sends one request for each object, through all nodes.
func (s *site) transferAll(method string, body []byte) time.Duration {
	began := time.Now()
	var requests errgroup.Group
	requests.SetLimit(*clients)
	for i := range *objects {
		requests.Go(func() error { return s.transfer(method, i, body) })
	}
	s.Must(requests.Wait())
	took := time.Since(began)
	s.T.Logf("%s: %.1f s; peak of node 1 so far: %d MiB", method, took.Seconds(), s.peakMiB(1))
	return took
}

// transfer neither hashes nor keeps the data, so that the client takes little of the processors.
func (s *site) transfer(method string, object int, body []byte) error {
	node := s.S3(1 + object%s.Nodes())
	r, err := http.NewRequestWithContext(s.T.Context(), method, fmt.Sprintf("%s/plain/%09d", node.URL, object), bytes.NewReader(body))
	if err != nil {
		return err
	}
	node.Key.Region = "us-east-1"
	node.Key.Sign(r, signature.UnsignedPayload, time.Now())
	response, err := s.HTTP.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s", method, r.URL, response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}
