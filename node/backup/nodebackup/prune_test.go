package nodebackup

import (
	"maps"
	"slices"
	"testing"
)

func TestTheLastBackupBeforeEachLossIsKept(t *testing.T) {
	for kind, lose := range map[string]func(m *Manifest, n int){
		"parts":    func(m *Manifest, n int) { m.LostParts = n },
		"settings": func(m *Manifest, n int) { m.Node.Unreadable = make([]string, n) },
		"keys":     func(m *Manifest, n int) { m.MissingKeys = []string{"a", "b", "c"}[:n] },
	} {
		for _, tc := range []struct{ lost, want []int }{
			{nil, nil},
			{[]int{0, 0, 0}, []int{3}},
			{[]int{0, 0, 1, 1}, []int{2, 4}},
			{[]int{1, 1, 3, 3}, []int{2, 4}},
			{[]int{0, 1, 1, 3, 3}, []int{1, 3, 5}},
			{[]int{0, 1, 3, 0}, []int{4}},
		} {
			var backups []*Manifest
			for i, n := range tc.lost {
				m := &Manifest{Summary: Summary{Number: i + 1}}
				lose(m, n)
				backups = append(backups, m)
			}
			if got := slices.Sorted(maps.Keys(lastGood(backups))); !slices.Equal(got, tc.want) {
				t.Errorf("backups that lack %v %s: kept %v, want %v", tc.lost, kind, got, tc.want)
			}
		}
	}
}
