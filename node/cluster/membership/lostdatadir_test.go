package membership

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// reclaimWorld simulates node "a", which has lost its data directory and still has one of its two drives. It can
// reach one member of its cluster, which responds with reply and err.
type reclaimWorld struct {
	formation
	member gossip.Member
	reply  ownersReply
	err    error
	saved  []datadir.Identity
}

func newReclaimWorld(t *testing.T) *reclaimWorld {
	w := &reclaimWorld{member: gossip.Member{ID: layout.NodeID{2}, Name: "b", Cluster: layout.ClusterID{1}, Formed: true}}
	w.reply = ownersReply{Version: metadata.Known, Owners: []driveOwner{
		{Node: layout.NodeID{1}, Name: "a", Generation: 3, Drives: []datadir.KnownDrive{{Drive: layout.DriveID{1}}, {Drive: layout.DriveID{2}}}},
	}}
	w.self, w.name, w.expect, w.dataDir, w.log = layout.NodeID{9}, "a", 1, filepath.Join(t.TempDir(), "data"), slog.New(slog.DiscardHandler)
	w.drives = []datadir.UsedDrive{{Drive: layout.DriveID{1}, Cluster: w.member.Cluster, Dir: "/disk1"}}
	w.identityStore = &identityStore{save: func(id datadir.Identity) error { w.saved = append(w.saved, id); return nil }}
	w.call = func(context.Context, string, formRequest) (formReply, error) {
		return formReply{Owners: &w.reply}, w.err
	}
	return w
}

func TestReclaimTakesTheIdentityOfTheDrives(t *testing.T) {
	w := newReclaimWorld(t)
	w.name, w.hostNamed, w.reply.RestoreHold = "new-host", true, true
	w.drives = append(w.drives, datadir.UsedDrive{Drive: layout.DriveID{7}, Cluster: layout.ClusterID{7}, Dir: "/foreign"})
	want := []datadir.Identity{{
		Version: metadata.Known, Node: layout.NodeID{1}, Name: "a", Cluster: w.member.Cluster, Formed: true,
		Generation: 4, Damage: "the data directory was lost", RestoreHold: true,
		Drives: []datadir.KnownDrive{{Drive: layout.DriveID{1}, Dir: "/disk1"}, {Drive: layout.DriveID{2}}},
	}}
	if err := w.step(t.Context(), []gossip.Member{w.member}); !errors.Is(err, ErrReclaimed) || !reflect.DeepEqual(w.saved, want) {
		t.Errorf("%v, saved %+v; want %+v", err, w.saved, want)
	}
}

func TestReclaimWaitsAndWritesNothing(t *testing.T) {
	for want, change := range map[string]func(*reclaimWorld){
		"/disk1 belongs to another cluster":        func(w *reclaimWorld) { w.drives[0].Cluster = layout.ClusterID{7} },
		"node a, which is still running":           func(w *reclaimWorld) { w.reply.Owners[0].Online = true },
		"node a, which was removed":                func(w *reclaimWorld) { w.reply.Owners[0].Removed = true },
		"node a, but this node is named c":         func(w *reclaimWorld) { w.name, w.nameIsSet = "c", true },
		"the registry does not know them":          func(w *reclaimWorld) { w.reply.Owners = nil },
		"no node can read the registry":            func(w *reclaimWorld) { w.err = metadata.ErrUnavailable },
		"install the release that the other nodes": func(w *reclaimWorld) { w.reply.Version++ },
		"node a, /disk2 belongs to node c": func(w *reclaimWorld) {
			w.drives = append(w.drives, datadir.UsedDrive{Drive: layout.DriveID{3}, Cluster: w.member.Cluster, Dir: "/disk2"})
			w.reply.Owners = append(w.reply.Owners, driveOwner{Name: "c", Drives: []datadir.KnownDrive{{Drive: layout.DriveID{3}}}})
		},
		"was a mount point but is not mounted": func(w *reclaimWorld) {
			if err := os.WriteFile(filepath.Dir(w.dataDir)+"-data.partstore", []byte("{}"), 0o600); err != nil {
				t.Fatal(err)
			}
		},
	} {
		w := newReclaimWorld(t)
		change(w)
		if err := w.step(t.Context(), []gossip.Member{w.member}); err != nil || len(w.saved) > 0 || !strings.Contains(w.waiting.text(), want) {
			t.Errorf("%v, saved %+v, waits because %q; want %q", err, w.saved, w.waiting.text(), want)
		}
	}
}

// A node with used drives must refuse to bootstrap even if its settings allow a bootstrap. The drives are the only
// evidence of previous use here: there is no trace file outside the data directory, as is usual in a container.
func TestUsedDrivesPreventABootstrap(t *testing.T) {
	a := &Agent{cfg: Config{Dir: &Dir{cfg: DirConfig{Path: t.TempDir()}}}, formation: &newReclaimWorld(t).formation}
	a.formation.previousUse = a.previousUse()
	reply, err := a.formation.promise(formRequest{Kind: formPromise, Node: layout.NodeID{3}, Cluster: layout.ClusterID{3}})
	if err != nil || reply.Accepted || !strings.Contains(reply.Because, "has stored data in /disk1") {
		t.Errorf("%+v, %v", reply, err)
	}
}
