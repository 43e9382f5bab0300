package object

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// EachOwner finds the object that was created from an upload ID. At cluster version 6, the registry has no index
// for that lookup. At the newest cluster version, the test makes the object a noncurrent version first.
func TestTheOwnerOfAnUploadIsFound(t *testing.T) {
	for version, steps := range map[metadata.Version]string{metadata.Version6: "", metadata.Known: "on 2 x"} {
		s := newAgingStore(t, version)
		s.create(metadata.Bucket{Name: "b"})
		s.put("b", "other", 1, metadata.Optional{})
		want := s.put("b", "k", 1, metadata.Optional{})
		s.play(steps)
		var found []metadata.Object
		s.must(s.EachOwner(t.Context(), map[layout.UploadID]bool{want.ID: true}, func(o metadata.Object, _ bool) { found = append(found, o) }))
		if len(found) != 1 || found[0].Key != "k" || found[0].Version() != want.Version() {
			t.Errorf("version %d: %+v", version, found)
		}
	}
}
