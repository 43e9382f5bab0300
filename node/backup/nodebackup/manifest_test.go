package nodebackup

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// manifestOf returns a backup of a cluster whose nodes know these IDs of it, oldest first.
func manifestOf(t testing.TB, lineages ...string) *Manifest {
	m := &Manifest{Summary: Summary{Number: 1, Nodes: len(lineages)}}
	for _, lineage := range lineages {
		var ids []layout.ClusterID
		for _, letter := range []byte(lineage) {
			ids = append(ids, layout.ClusterID{letter})
		}
		identity, _ := json.Marshal(datadir.Identity{Cluster: ids[len(ids)-1], Predecessors: ids[:len(ids)-1]})
		m.Others = append(m.Others, OtherNode{Node: admin.BackupNode{Identity: identity, DataDir: "/data"}})
	}
	m.Node, m.Others = m.Others[0].Node, m.Others[1:]
	if err := m.parseNode(); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestAnyNodeOfARestoredClusterExtendsItsDirectory(t *testing.T) {
	for _, tc := range []struct {
		last string
		now  []string
		want bool
	}{
		{"a", []string{"a"}, true},
		{"a", []string{"abc"}, true},
		{"a", []string{"b", "ab"}, true},
		{"ab", []string{"b"}, true},
		{"ab", []string{"ac"}, true},
		{"ab", []string{"d", "cd"}, false},
	} {
		if got := manifestOf(t, tc.last).sameOrigin(manifestOf(t, tc.now...)); got != tc.want {
			t.Errorf("sameOrigin(%q, %q) = %t", tc.last, tc.now, got)
		}
	}
}

func FuzzManifest(f *testing.F) {
	for _, format := range []int{chunksFormat, partsFormat} {
		text, _ := manifestOf(f, "ab", "b").encode(format)
		var checked checkedManifest
		json.Unmarshal(text, &checked)
		f.Add([]byte(checked.Backup))
	}
	f.Fuzz(func(t *testing.T, backup []byte) {
		m, err := decodeManifest(fmt.Appendf(nil, `{"sha256":%q,"backup":%s}`, digest(backup), backup), 1)
		if err != nil {
			return
		}
		text, err := m.encode(partsFormat)
		if err != nil {
			return // a time that JSON reads but does not write
		}
		if again, err := decodeManifest(text, 1); err != nil || again.identity.Cluster != m.identity.Cluster {
			t.Fatalf("%s is decoded as %+v, %v", text, again, err)
		}
	})
}
