package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/partstore/partstore/metadata"
)

// The pages of the two sides end at different keys, and within the versions of a key.
func TestComparisonFindsEveryDifferenceAcrossPages(t *testing.T) {
	var source []metadata.ListedVersion
	var replica []entry
	var want []string
	for k := range 60 {
		key := fmt.Sprintf("k%02d", k)
		for n := range k%7 + 1 {
			o := metadata.Object{Key: key, Seq: uint64(9 - n), VersionID: metadata.VersionID(fmt.Sprint(n))}
			differs := n == k%7 && k%3 == 0
			if !differs || k%2 == 0 {
				source = append(source, metadata.ListedVersion{Object: o})
			}
			if !differs || k%2 == 1 {
				replica = append(replica, entryOf(&o))
			}
			if differs {
				want = append(want, key)
			}
		}
	}
	for _, size := range []int{1, 5, 32, 1000} {
		var found []string
		for after, done := "", false; !done; done = after == "" {
			var page metadata.VersionPage
			page.Versions = slices.DeleteFunc(slices.Clone(source), func(v metadata.ListedVersion) bool { return v.Key <= after })
			if len(page.Versions) > size {
				page.Versions, page.NextKey = page.Versions[:size], page.Versions[size-1].Key
			}
			has := slices.DeleteFunc(slices.Clone(replica), func(e entry) bool { return e.Key <= after })
			var keys []string
			keys, after = comparePages(page, has[:min(size, len(has))], len(has) > size, func(string) (Rule, bool) { return Rule{Deletes: true}, true })
			found = append(found, keys...)
		}
		if missed := slices.DeleteFunc(slices.Clone(want), func(key string) bool { return slices.Contains(found, key) }); len(missed) > 0 {
			t.Errorf("pages of %d miss %q", size, missed)
		}
		if size == 1000 && !slices.Equal(found, want) {
			t.Errorf("one page finds %q, want %q", found, want)
		}
	}
}
