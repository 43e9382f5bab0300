package cluster

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

var eightPlusThree = layout.Scheme{Data: 8, Parity: 3}

// dataChunksBySize is what parts get in groups of 8+3.
var dataChunksBySize = map[int]uint8{1000: 1, 20 << 10: 4, 100 << 10: 4, 1<<20 + 1: 8}

// startFourByFour starts four nodes with four drives each, and a bucket.
func startFourByFour(t *testing.T, scheme layout.Scheme) *testcluster.Cluster {
	c := startNodes(t, 4, scheme, func(cfg *node.Config) {
		giveDrives(t, cfg, 4)
		cfg.HealInterval = 300 * time.Millisecond
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	for i := 1; i <= 4; i++ {
		awaitDrives(c, i, 4, 4)
	}
	return c
}

// putSizes stores an object of each size in dataChunksBySize, with and without announcing the size.
func putSizes(c *testcluster.Cluster, prefix string, objects map[string][]byte) {
	for size := range dataChunksBySize {
		for _, announced := range []int64{int64(size), -1} {
			key := fmt.Sprint(prefix, size, "_", announced)
			objects[key] = payload(uint64(len(objects)), size)
			c.Must(c.Client(1).PutObject(c.T.Context(), bucket, key, io.MultiReader(bytes.NewReader(objects[key])), announced), key)
		}
	}
}

// awaitSizedParts waits until each object is whole, with the scheme for its size, and nothing is left to do.
func awaitSizedParts(c *testcluster.Cluster, objects map[string][]byte) {
	c.T.Helper()
	for key, body := range objects {
		c.Await(key+" has its scheme", func() error {
			want := layout.Scheme{Data: dataChunksBySize[len(body)], Parity: 3}
			if p := onlyPart(c, key); p.Scheme != want || p.State != admin.PartWhole {
				return fmt.Errorf("it is %s with %s, want %s", p.State, p.Scheme, want)
			}
			return nil
		})
	}
	c.Await("the cluster is clean", func() error {
		waits, err := health.UntilClean(c.T.Context(), c.Admin(1))
		if len(waits) > 0 {
			return fmt.Errorf("%q", waits)
		}
		return err
	})
}

func TestANewClusterOfSixteenDrivesUsesAWideScheme(t *testing.T) {
	testtier.Gate(t)
	c, objects := startFourByFour(t, layout.Scheme{}), map[string][]byte{}
	if s, err := c.Admin(1).Scheme(t.Context()); err != nil || s.Scheme != eightPlusThree || s.Suggestion != nil {
		t.Fatalf("%+v, %v; want 8+3 and no suggestion", s, err)
	}
	putSizes(c, "before-", objects)
	awaitSizedParts(c, objects)

	c.Must(c.Stop(4))
	c.Eventually("node 1 misses node 4", func() bool { return nodeNamed(c, 1, 4).Stores[0].State != admin.StoreUp })
	putSizes(c, "during-", objects)
	checkAll(t, c, testrand.New(t), 2, objects)
	final := map[string]layout.AttemptID{}
	for key, body := range objects {
		p := onlyPart(c, key)
		if p.Scheme.Parity != 3 {
			t.Errorf("%s has scheme %s with a node down, want the full parity", key, p.Scheme)
		}
		if len(body) < 1<<20 {
			final[key] = p.Attempt
		}
	}

	empty(c, 4) // its first drive
	c.Must(c.Start(4))
	c.WaitReady()
	changeRepair(c, 1, metadata.RepairHurry)
	awaitSizedParts(c, objects)
	drained := nodeNamed(c, 1, 2).Stores[0]
	_, err := c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: drained.ID, Version: drained.Version, Duty: "draining", Reason: "test", NoRoom: true})
	c.Must(err)
	awaitSettled(c, func(s admin.Store) bool { return (s.ID == drained.ID) == (s.Slots == 0) })
	waitUntilWhole(c, 1, objects)
	for key, attempt := range final {
		if p := onlyPart(c, key); p.Attempt != attempt {
			t.Errorf("%s was re-encoded to %s", key, p.Scheme)
		}
	}
	checkAll(t, c, testrand.New(t), 4, objects)
}

func TestAnExistingClusterIsOnlyToldOfAWideScheme(t *testing.T) {
	testtier.Gate(t)
	c, objects := startFourByFour(t, scheme), map[string][]byte{}
	putSizes(c, "object-", objects)
	awaitHealthy(c, 1)
	s, err := c.Admin(2).Scheme(t.Context())
	if err != nil || s.Scheme != scheme || len(s.Groups) != 1 || s.Suggestion == nil {
		t.Fatalf("%+v, %v; want 4+2 and a suggestion", s, err)
	}
	var moved int64 // each object is read once, and written with its new parity
	for _, body := range objects {
		moved += int64(2*len(body) + 3*len(body)/int(dataChunksBySize[len(body)]))
	}
	if p := s.Suggestion.Plan; p.To != eightPlusThree || p.Done || p.Parts != int64(len(objects)) || p.Bytes < moved*9/10 || p.Bytes > moved*11/10 {
		t.Errorf("%+v; want to re-encode %d parts to 8+3, which moves %d bytes", p, len(objects), moved)
	}
	suggests := func() bool {
		d, err := c.Admin(3).Doctor(t.Context())
		c.Must(err)
		return slices.ContainsFunc(d.Checks, func(x admin.Check) bool {
			return x.Passed() && strings.HasSuffix(x.Found, "partctl scheme set 8+3")
		})
	}
	if !suggests() {
		t.Error("doctor has no passed check with the command")
	}

	_, err = c.Admin(1).ChangeScheme(t.Context(), admin.SchemeChange{To: eightPlusThree})
	c.Must(err)
	awaitSizedParts(c, objects)
	checkAll(t, c, testrand.New(t), 4, objects)
	if suggests() {
		t.Error("doctor suggests the scheme that the cluster has")
	}
}

// BenchmarkSchemes compares schemes on five nodes with four drives each, with 16 clients. The CPU time
// is that of all nodes and the clients.
func BenchmarkSchemes(b *testing.B) {
	schemes := []layout.Scheme{scheme, eightPlusThree, {Data: 8, Parity: 4}, {Data: 12, Parity: 4}}
	var clusters []*testcluster.Cluster
	for _, s := range schemes {
		c := testcluster.Start(b, 5, s, func(cfg *node.Config) { giveDrives(b, cfg, 4) })
		c.Must(c.Client(1).CreateBucket(b.Context(), bucket), "create bucket")
		clusters = append(clusters, c)
	}
	for _, size := range []int{4 << 10, 100 << 10, 1 << 20, 8 << 20} {
		for at, c := range clusters {
			b.Run(fmt.Sprintf("%dKiB/%s", size>>10, schemes[at]), func(b *testing.B) {
				body, key := payload(1, size), func(i int) string { return fmt.Sprint(size, "-", b.N, "-", i) }
				measureRequests(b, "put", func(i int) error {
					return c.Client(1+i%5).PutObject(b.Context(), bucket, key(i), bytes.NewReader(body), int64(size))
				})
				measureRequests(b, "get", func(i int) error {
					_, err := read(b.Context(), c.Client(1+i%5), key(i), "")
					return err
				})
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}
