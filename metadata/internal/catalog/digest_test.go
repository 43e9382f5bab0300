package catalog

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

// BenchmarkDigest measures how many rows per second one core can add to a digest.
func BenchmarkDigest(b *testing.B) {
	const parts = 100_000
	s := newStockedBench(b)
	ref := s.open(1, "key")
	for i := range parts {
		if i%10000 == 0 {
			ref = s.open(uint64(i+2), "key")
		}
		s.must(commitOf(ref, testPart(layout.PartNumber(i%10000), 5<<20, s.attempt(uint64(i)))))
	}
	b.ResetTimer()
	for range b.N {
		if _, err := stateHash(s.DB); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N)*1e6/parts, "ms/Mrows")
}
