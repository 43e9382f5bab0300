package membership

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
)

func TestAReportOfDivergenceIsSavedBeforeItIsAnswered(t *testing.T) {
	cluster, reporter := layout.ClusterID{1}, layout.NodeID{2}
	var saves []datadir.Identity
	store := &identityStore{id: datadir.Identity{Cluster: cluster, Formed: true}}
	store.save = func(id datadir.Identity) error { saves = append(saves, id); return nil }
	a := &Agent{cfg: Config{Dir: &Dir{identityStore: store}, Logger: slog.New(slog.DiscardHandler)}}
	a.diverged.load(store.Identity())

	want := []datadir.DivergedCopy{{Cluster: cluster, Node: reporter, Generation: 3}}
	for range 2 { // a repeated report writes nothing
		if _, err := a.HandleDiverged(t.Context(), reporter, divergedNotice{Generation: 3}); err != nil {
			t.Fatal(err)
		}
		if len(saves) != 1 || !slices.Equal(saves[0].Diverged, want) {
			t.Fatalf("saved %+v; want one identity with %+v", saves, want)
		}
	}
}
