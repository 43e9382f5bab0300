package changes

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testlink"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

var (
	linkRate    = flag.Int64("link", 5, "MiB/s in each direction of a node's link in BenchmarkCopiesOnSixLinks")
	copiedParts = flag.Int("parts", 160, "how many parts of 5 MiB BenchmarkCopiesOnSixLinks copies")
	secondLink  = flag.Bool("second-link", false, "give each node of BenchmarkCopiesOnSixLinks a second link for the other store")
)

// Six nodes with 4+2 migrate a bucket from a store with an unlimited link, and then replicate it there. Chunks, Raft and
// the copies share each node's link. The results are multiples of that link's rate. Run it with -benchtime 1x.
func BenchmarkCopiesOnSixLinks(b *testing.B) {
	const partSize = 5 << 20
	b.Run("objects", func(b *testing.B) {
		measureCopies(b, partSize**copiedParts, func(old bucketClient) {
			for i := range *copiedParts {
				old.ok("PUT", fmt.Sprint(i), "", strings.Repeat("x", partSize))
			}
		})
	})
	b.Run("multipart", func(b *testing.B) {
		measureCopies(b, partSize**copiedParts, func(old bucketClient) { old.putParts("one", slices.Repeat([]int{partSize}, *copiedParts)) })
	})
}

func measureCopies(b *testing.B, size int, fill func(bucketClient)) {
	s := startLinkedSite(b, 6, func(c *node.Config) { c.Scheme = layout.Scheme{Data: 4, Parity: 2} })
	other := startSite(b, 1)
	fill(other.newSource("old"))
	for i := 1; i <= s.Nodes; i++ {
		s.host(i).Rate.Store(*linkRate << 20)
		if *secondLink {
			outer := new(testlink.Link)
			outer.Rate.Store(*linkRate << 20)
			s.host(i).outer.Store(outer)
		}
	}
	measure := func(unit string, done func() bool) {
		began := time.Now()
		s.Must(testwait.Poll(time.Hour, testwait.True(done)))
		b.ReportMetric(float64(size)/time.Since(began).Seconds()/float64(*linkRate<<20), unit)
	}
	for i := 0; b.Loop(); i++ {
		m := s.newMigration(fmt.Sprint("copy-", i), other.asSource(), "old")
		m.start()
		measure("links-migrated", func() bool {
			status, err := m.operator().Migration(b.Context(), m.name, 0)
			return err == nil && status.State == admin.MigrationCopied
		})
		_, err := m.operator().EndMigration(b.Context(), m.name, admin.EndOptions{})
		s.Must(err)
		replica := s.addReplica(m.name+"-replica", other)
		m.bucket().replicate(ruleTo(replica.name))
		measure("links-replicated", func() bool {
			page, err := replica.List(b.Context(), "", "")
			s.Must(err)
			left := int64(size)
			for _, e := range page.Entries {
				left -= e.Size
			}
			return left == 0
		})
	}
}
