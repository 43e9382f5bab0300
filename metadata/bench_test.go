package metadata

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// share runs op b.N times in total, spread over the given number of goroutines.
func share(b *testing.B, callers int, op func(i int64) error) {
	b.Helper()
	var next atomic.Int64
	var work sync.WaitGroup
	before := cpuTime()
	b.ResetTimer()
	for range callers {
		work.Go(func() {
			for i := next.Add(1); i <= int64(b.N); i = next.Add(1) {
				if err := op(i); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	work.Wait()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "ops/s")
	b.ReportMetric(float64((cpuTime()-before).Microseconds())/float64(b.N), "cpu-us/op")
}

// cpuTime returns the CPU time that this process has used for all nodes together. Unlike elapsed time, it does not
// depend on other load on the machine.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkRegistry measures commits of parts, spread over all nodes, and linearizable reads on a follower. The
// "raw" case measures plain hashicorp/raft for comparison.
func BenchmarkRegistry(b *testing.B) {
	for _, voters := range []int{3, 5} {
		for _, callers := range []int{1, 16, 32, 128, 512} {
			name := func(what string) string { return fmt.Sprintf("%s/voters=%d/callers=%d", what, voters, callers) }
			b.Run(name("raw"), func(b *testing.B) {
				leader := newRawRaft(b, voters)
				entry := make([]byte, 300)
				share(b, callers, func(int64) error { return leader.Apply(entry, 0).Error() })
			})
			b.Run(name("commit"), func(b *testing.B) {
				c := newBenchCluster(b, voters)
				before := c.nodes[0].Status().CommitIndex
				share(b, callers, func(i int64) error { return c.commit(b.Context(), i) })
				b.ReportMetric(float64(b.N)/float64(c.nodes[0].Status().CommitIndex-before), "ops/entry")
			})
			b.Run(name("look-up"), func(b *testing.B) {
				c := newBenchCluster(b, voters)
				c.lookUp(b, callers)
			})
			b.Run(name("look-up-16-writers"), func(b *testing.B) {
				c := newBenchCluster(b, voters)
				defer c.write(b, 16)()
				c.lookUp(b, callers)
			})
		}
	}
}

// benchCluster is a registry with one open upload.
type benchCluster struct {
	*cluster
	ref UploadRef
	inc layout.Incarnation
}

func newBenchCluster(b *testing.B, voters int) *benchCluster {
	b.Helper()
	c := newCluster(b, voters, nil)
	inc := setUpRegistry(b, c.nodes[0])
	ref := newUpload(b, c.nodes[0], "b", "k")
	c.leader()
	return &benchCluster{c, ref, inc}
}

// commit commits the part of the i-th upload attempt. Successive values of i use the nodes in turn.
func (c *benchCluster) commit(ctx context.Context, i int64) error {
	p := testPart(layout.PartNumber(i%10000), 5<<20, layout.NewAttemptID(c.inc, 0, uint64(i)))
	return c.nodes[i%int64(len(c.nodes))].CommitPart(ctx, c.ref, p)
}

// lookUp reads the upload from a follower.
func (c *benchCluster) lookUp(b *testing.B, callers int) {
	b.Helper()
	n := c.follower()
	share(b, callers, func(int64) error {
		_, err := n.Upload(b.Context(), c.ref)
		return err
	})
}

// write keeps writers busy until the returned function is called.
func (c *benchCluster) write(b *testing.B, writers int) (stop func()) {
	b.Helper()
	ctx, cancel := context.WithCancel(b.Context())
	var next atomic.Int64
	var work sync.WaitGroup
	for range writers {
		work.Go(func() {
			for ctx.Err() == nil {
				if err := c.commit(ctx, next.Add(1)); err != nil && ctx.Err() == nil {
					b.Error(err)
					return
				}
			}
		})
	}
	return func() { cancel(); work.Wait() }
}
