package apitest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/checksum"
)

// BenchmarkDefaultChecksum measures the CPU time that CRC64NVME adds to an upload. It alternates
// between parts with and without the checksum, which use the same code as PutObject. The time
// includes the client and three nodes.
//
// added-% compares the two. It is noisy, so hash-% also gives the time of the checksum alone,
// relative to an upload without it.
func BenchmarkDefaultChecksum(b *testing.B) {
	for _, size := range []int{4 << 10, 1 << 20, 16 << 20} {
		b.Run(fmt.Sprint(size>>10, "KiB"), func(b *testing.B) {
			s := newServer(b)
			s.must(request{method: "PUT", target: "/bucket"}, 200)
			body := strings.Repeat("x", size)
			uploader := func(header ...string) func() {
				id := decode[createdUpload](b, s.must(request{method: "POST", target: "/bucket/a?uploads", header: header}, 200)).ID
				return func() {
					s.must(request{method: "PUT", target: "/bucket/a?partNumber=1&uploadId=" + id, body: body, content: "UNSIGNED-PAYLOAD"}, 200)
				}
			}
			uploads := [2]func(){uploader(), uploader("X-Amz-Checksum-Algorithm: CRC64NVME")}
			var spent [2]time.Duration
			for b.Loop() {
				for _, i := range []int{0, 1, 1, 0} {
					spent[i] += cpuTime(b, uploads[i])
				}
			}
			buffer := make([]byte, min(size, 256<<10))
			hashing := cpuTime(b, func() {
				for range 2 * b.N {
					h := checksum.CRC64NVME.New()
					for range size / len(buffer) {
						h.Write(buffer)
					}
					h.Sum(nil)
				}
			})
			b.ReportMetric(100*(spent[1]-spent[0]).Seconds()/spent[0].Seconds(), "added-%")
			b.ReportMetric(100*hashing.Seconds()/spent[0].Seconds(), "hash-%")
		})
	}
}

// cpuTime returns the CPU time that the process uses while f runs.
func cpuTime(b *testing.B, f func()) time.Duration {
	b.Helper()
	now := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	start := now()
	f()
	return now() - start
}
