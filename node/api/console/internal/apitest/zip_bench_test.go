package apitest

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
)

const zipFileSize = 5<<30/10000 + 1

// BenchmarkZIPMemory compares the node's live heap during ZIPs of 100 files and of 10,000 files (5 GiB).
func BenchmarkZIPMemory(b *testing.B) {
	f := &fixture{Cluster: testcluster.Start(b, 1, layout.Scheme{}), http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 10}}}
	b.Cleanup(f.http.CloseIdleConnections)
	f.use("http", 1)
	root, content := f.root(), strings.Repeat("x", zipFileSize)
	f.put(root, "files", "", "")
	var uploads sync.WaitGroup
	for first := range 10 {
		uploads.Go(func() {
			for i := first; i < 10000; i += 10 {
				f.put(root, "files", fmt.Sprintf("album-%02d/photo-%04d.jpg", i/100, i), content)
			}
		})
	}
	uploads.Wait()
	for b.Loop() {
		few, many := f.zipHeap(b, root, "album-00/", 100), f.zipHeap(b, root, "", 10000)
		if many > 2*few {
			b.Errorf("10,000 files take %.1f MiB, and 100 files %.1f MiB", many, few)
		}
	}
}

// zipHeap downloads a folder, and returns the largest of 50 samples of the live heap.
func (f *fixture) zipHeap(b *testing.B, u user, folder string, files int64) (peak float64) {
	runtime.GC() // pools take two collections to empty
	before := liveMiB()
	resp, err := f.http.Do(f.zipRequest(f.post(u, "zip", fields{"bucket": "files", "folders": []string{folder}})))
	f.Must(err)
	defer resp.Body.Close()
	for range 50 {
		_, err := io.CopyN(io.Discard, resp.Body, files*zipFileSize/50)
		f.Must(err)
		peak = max(peak, liveMiB())
	}
	_, err = io.Copy(io.Discard, resp.Body)
	f.Must(err)
	b.ReportMetric(peak, fmt.Sprintf("peak-MiB/%d", files))
	b.ReportMetric(peak-before, fmt.Sprintf("growth-MiB/%d", files))
	return peak
}

func liveMiB() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}
