package cluster

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

func onlyPart(c *testcluster.Cluster, key string) admin.PartReport {
	c.T.Helper()
	report, err := c.Admin(1).InspectVersion(c.T.Context(), bucket, key, "")
	c.Must(err)
	return report.Parts[0]
}

// diskBytes is the space that the chunks of an attempt take on all drives.
func diskBytes(c *testcluster.Cluster, attempt layout.AttemptID) (taken int64) {
	c.T.Helper()
	for _, i := range others(c.Nodes) {
		_, err := chunkstore.Inspect(vfs.OS{}, filepath.Join(c.Dir(i), datadir.StoreDir), false, func(s chunkstore.InspectedSegment) error {
			for _, chunk := range s.Chunks {
				if chunk.ID.Attempt == attempt && !chunk.Dead {
					taken += chunk.Length
				}
			}
			return nil
		})
		c.Must(err)
	}
	return taken
}

// Node 1 stores parts of up to 64 KiB as copies, as earlier releases do, and the others use the
// default limit. Both forms stay as they are, are healed, and follow a change of scheme.
func TestSmallPartsOfBothFormsLiveSideBySide(t *testing.T) {
	testtier.Gate(t)
	c := start(t, func(cfg *node.Config) {
		cfg.HealInterval = 100 * time.Millisecond
		if cfg.Name == "node1" {
			cfg.SmallPartLimit = layout.SmallPartSize
		}
	})
	// A node applies its limit within a second after the cluster version has risen.
	c.Await("node 2 applies its limit", func() error {
		uploadWhole(t, c, []int{2}, "first", 1, 64<<10)
		if p := onlyPart(c, "first"); p.Scheme != scheme {
			return fmt.Errorf("64 KiB have the scheme %s", p.Scheme)
		}
		return nil
	})
	copies := layout.Scheme{Data: 1, Parity: 2}
	objects, attempts := map[string][]byte{}, map[string]layout.AttemptID{}
	for _, tc := range []struct {
		node, size int
		want       layout.Scheme
	}{
		{1, 64 << 10, copies}, {2, 64 << 10, scheme}, {2, layout.DefaultCopyLimit, copies}, {2, layout.DefaultCopyLimit + 1, scheme},
	} {
		key := fmt.Sprint(tc.node, "-", tc.size)
		objects[key] = uploadWhole(t, c, []int{tc.node}, key, 1, tc.size)
		p := onlyPart(c, key)
		if attempts[key] = p.Attempt; p.Scheme != tc.want {
			t.Fatalf("%s has the scheme %s, want %s", key, p.Scheme, tc.want)
		}
	}
	if taken := diskBytes(c, attempts["2-65536"]); taken < 65536*3/2 || taken > 65536*19/10 {
		t.Errorf("64 KiB take %d bytes of disk, want 1.5 to 1.9 times their size", taken)
	}
	holder := others(6)[slices.IndexFunc(others(6), func(i int) bool { return nodeNamed(c, 1, i).ID == onlyPart(c, "1-65536").Chunks[0].Node.ID })]
	c.Must(c.Stop(holder))
	empty(c, holder) // it has chunks of both forms
	c.Must(c.Start(holder))
	c.WaitReady()
	waitUntilWhole(c, 1, objects)
	for key, attempt := range attempts {
		if p := onlyPart(c, key); p.Attempt != attempt {
			t.Errorf("%s was rewritten with scheme %s", key, p.Scheme)
		}
	}

	next := layout.Scheme{Data: 3, Parity: 3}
	c.Await("node 1 has heard that the restarted node's drive is writable", func() error {
		_, err := c.Admin(1).ChangeScheme(t.Context(), admin.SchemeChange{To: next, DryRun: true})
		return err
	})
	setScheme(c, 1, next)
	for key := range objects {
		c.Await(key+" is re-encoded", func() error {
			p := onlyPart(c, key)
			want := (&layout.View{CopyLimit: layout.DefaultCopyLimit}).SchemeIn(layout.Purpose{Scheme: next}, p.Size)
			if p.Scheme != want && p.Scheme != (layout.Purpose{Scheme: next}).ForPart(p.Size) { // node 1 may have done it
				return fmt.Errorf("it has scheme %s", p.Scheme)
			}
			return nil
		})
	}
	checkAll(t, c, testrand.New(t), 3, objects)
}

// BenchmarkSmallObjects compares the two forms of a small object on six nodes at 4+2, with 16
// clients. The CPU time is that of all nodes and the clients.
func BenchmarkSmallObjects(b *testing.B) {
	c := testcluster.Start(b, 6, scheme, func(cfg *node.Config) {
		cfg.SmallPartLimit = 1 << 10
		if cfg.Name <= "node3" {
			cfg.SmallPartLimit = layout.SmallPartSize
		}
	})
	c.Must(c.Client(1).CreateBucket(b.Context(), bucket), "create bucket")
	for _, size := range []int{16 << 10, 32 << 10, 64 << 10} {
		for form, name := range []string{"copies", "coded"} {
			b.Run(fmt.Sprintf("%dKiB/%s", size>>10, name), func(b *testing.B) {
				body, key := payload(1, size), func(i int) string { return fmt.Sprint(name, "-", size, "-", i) }
				measureRequests(b, "put", func(i int) error {
					return c.Client(1+3*form+i%3).PutObject(b.Context(), bucket, key(i), bytes.NewReader(body), int64(size))
				})
				measureRequests(b, "get", func(i int) error {
					_, err := read(b.Context(), c.Client(1+i%6), key(i), "")
					return err
				})
				b.ReportMetric(float64(diskBytes(c, onlyPart(c, key(0)).Attempt))/float64(size), "disk/byte")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// measureRequests reports the rate and the CPU time of b.N requests.
func measureRequests(b *testing.B, name string, request func(i int) error) {
	const clients = 16
	cpu := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	began, used := time.Now(), cpu()
	var running sync.WaitGroup
	for first := range clients {
		running.Go(func() {
			for i := first; i < b.N; i += clients {
				if err := request(i); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	b.ReportMetric(float64(b.N)/time.Since(began).Seconds(), name+"/s")
	b.ReportMetric((cpu()-used).Seconds()*1000/float64(b.N), "CPU-ms/"+name)
}
