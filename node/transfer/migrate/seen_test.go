package migrate

import (
	"fmt"
	"maps"
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestSeenSetFindsExactlyWhatIsNotListed(t *testing.T) {
	const imports, capacity = 5000, 500
	for _, every := range []int{imports + 1, 1000, 2} { // each such import is not listed
		s, got, want, rounds := newSeenSet(capacity), map[int]int{}, map[int]int{}, 0
		for ; rounds == 0 || !s.endRound(); rounds++ {
			for i := 1; i <= imports; i++ {
				if i%every == 0 {
					want[i] = 1
				} else if s.add(metadata.SourceVersion{Key: fmt.Sprint(i)}); len(s.hashes) > capacity {
					t.Fatalf("%d hashes are kept", len(s.hashes))
				}
			}
			for i := 1; i <= imports; i++ {
				if s.lacks(metadata.SourceVersion{Key: fmt.Sprint(i), VersionID: metadata.NullVersion}) {
					got[i]++
				}
			}
		}
		if !maps.Equal(got, want) || rounds > 1 && len(want) == 0 || rounds > 2 {
			t.Errorf("%d of %d imports found in %d rounds", len(got), len(want), rounds)
		}
	}
}
