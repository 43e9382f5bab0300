package replace

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// checkOutcome compares a plan with want. If want begins with "!", it is part of the expected error.
func checkOutcome(t *testing.T, scene, plan string, confirm bool, err error, want string) {
	t.Helper()
	if confirm {
		plan += "?"
	}
	text, refused := strings.CutPrefix(want, "!")
	if refused != (err != nil) || refused && !strings.Contains(err.Error(), text) || !refused && plan != want {
		t.Errorf("%s: got %q, %v; want %q", scene, plan, err, want)
	}
}

// Each scene starts with a stopped service, and a new disk of root at the data directory. "?" is a confirmation.
func TestPlanStart(t *testing.T) {
	changes := map[string]func(*machineFacts){
		"running":       func(f *machineFacts) { f.running = true },
		"enabled":       func(f *machineFacts) { f.enabled = true },
		"no-service":    func(f *machineFacts) { f.service = false },
		"member":        func(f *machineFacts) { f.member = true },
		"other-drive":   func(f *machineFacts) { f.disk.data = false },
		"last-drive":    func(f *machineFacts) { f.lostAllData = true },
		"owned":         func(f *machineFacts) { f.disk.owned = true },
		"unmounted":     func(f *machineFacts) { f.disk.mounted = false },
		"link":          func(f *machineFacts) { f.disk.target = "/elsewhere" },
		"files":         func(f *machineFacts) { f.disk.stray = "photos" },
		"drives":        func(f *machineFacts) { f.usedDrives = 1 },
		"absent":        func(f *machineFacts) { f.absentDirs = []string{"/mnt/b"} },
		"mirror":        func(f *machineFacts) { f.mirror, f.usedDrives = true, 1 },
		"all-new":       func(f *machineFacts) { f.rootDisks = []disk{{}} },
		"stale":         func(f *machineFacts) { f.staleMirror = true },
		"silent":        func(f *machineFacts) { f.silentPeer = true },
		"only-voter":    func(f *machineFacts) { f.vote = datadir.VoteAlone },
		"other-voters":  func(f *machineFacts) { f.vote = datadir.VoteOthers },
		"seeds":         func(f *machineFacts) { f.seeds = true },
		"begun":         func(f *machineFacts) { f.joinBegun = true },
		"token":         func(f *machineFacts) { f.token = true },
		"other-cluster": func(f *machineFacts) { f.otherCluster = true },
		"from-mirror":   func(f *machineFacts) { f.fromMirror = true },
	}
	for scene, want := range map[string]string{
		"":                    "!needs a join token",
		"token":               "[chown join start]",
		"token all-new":       "[chown-others chown join start]",
		"token running":       "[stop chown join start]",
		"token drives absent": "[chown join start]",
		"token absent":        "!mount them first",
		"token other-cluster": "[chown join start]?",
		"seeds":               "[chown join start]",
		"owned begun":         "!needs a join token",

		"token unmounted":       "!not the mount point",
		"token unmounted owned": "!not the mount point",
		"token link":            "!symbolic link",
		"token files":           "!not empty",

		"mirror only-voter":               "[chown recover start]?",
		"mirror only-voter seeds owned":   "[recover start]?",
		"mirror only-voter token":         "[chown join start]",
		"mirror only-voter silent":        "!does not respond",
		"mirror silent from-mirror":       "[chown recover start]?",
		"mirror only-voter stale":         "!needs a join token",
		"mirror other-voters":             "!needs a join token",
		"mirror other-voters seeds":       "[chown join start]",
		"mirror other-voters from-mirror": "!outdated",
		"mirror":                          "!nothing shows",
		"mirror seeds":                    "!nothing shows",
		"mirror seeds begun owned":        "[join start]",
		"mirror from-mirror":              "[chown recover start]?",
		"from-mirror":                     "!no mirror",
		"only-voter":                      "!no mirror",
		"only-voter seeds":                "!no mirror",

		"member owned files":                            "[start]",
		"member owned files running":                    "[start]",
		"member owned files running enabled":            "[]",
		"other-drive":                                   "!holds no node",
		"other-drive member running enabled":            "[]",
		"other-drive member unmounted":                  "!not the mount point",
		"other-drive member from-mirror":                "!only for the disk",
		"other-drive member last-drive running":         "[stop chown create start]",
		"other-drive member last-drive owned unmounted": "!not the mount point",

		"no-service token":         "[chown join]",
		"no-service token running": "!stop it",
		"no-service seeds running": "[chown join]",
	} {
		f := machineFacts{service: true, disk: disk{data: true, mounted: true, vacant: true}}
		for word := range strings.FieldsSeq(scene) {
			changes[word](&f)
		}
		p, err := planStart(f)
		checkOutcome(t, scene, fmt.Sprint(p.steps), p.confirm, err, want)
	}
}

// Each scene starts with node n, whose drives 1 and 2 work, and an empty disk at /new. The new drive is 9.
func TestPlanRetirement(t *testing.T) {
	drive := func(id byte, dir string, state admin.StoreState) admin.Store {
		return admin.Store{ID: layout.DriveID{id}, Dir: dir, State: state, Duty: "in", Slots: 4}
	}
	create := func(f *clusterFacts) {
		f.holds = layout.DriveID{9}
		f.self.Stores = append(f.self.Stores, drive(9, f.dir, admin.StoreUp))
	}
	namesake := func(f *clusterFacts) {
		f.nodes = []admin.Node{{ID: layout.NodeID{2}, Name: "n", Stores: []admin.Store{drive(3, f.dir, admin.StoreDown)}}}
	}
	changes := map[string]func(*clusterFacts){
		"down":        func(f *clusterFacts) { f.self.Stores[0].State = admin.StoreDown },
		"fenced":      func(f *clusterFacts) { f.self.Stores[0].State = admin.StoreFenced },
		"dead":        func(f *clusterFacts) { f.self.Stores[0].Duty = "dead" },
		"retiring":    func(f *clusterFacts) { f.self.Stores[0].Retiring = true },
		"same-path":   func(f *clusterFacts) { f.self.Stores[0].Dir = f.dir },
		"no-path":     func(f *clusterFacts) { f.self.Stores[0].Dir = "" },
		"second-down": func(f *clusterFacts) { f.self.Stores[1].State = admin.StoreDown },
		"refused-dir": func(f *clusterFacts) { f.self.Refused = []admin.RefusedDir{{Dir: "/c"}} },
		"not-swapped": func(f *clusterFacts) { f.holds = layout.DriveID{1} },
		"foreign":     func(f *clusterFacts) { f.holds = layout.DriveID{7} },
		"added":       func(f *clusterFacts) { create(f); f.replaces = layout.DriveID{1} },
		"created":     create,
		"data":        func(f *clusterFacts) { f.data = true },
		"rejoined":    func(f *clusterFacts) { f.former = f.self.ID },
		"was-here":    func(f *clusterFacts) { f.formerDrive = layout.DriveID{1} },
		"namesake":    namesake,
		"lost-two":    func(f *clusterFacts) { f.nodes[0].Stores = append(f.nodes[0].Stores, drive(4, "/b", admin.StoreDown)) },
		"only-new":    func(f *clusterFacts) { f.self.Stores = f.self.Stores[2:] },
		"earlier":     func(f *clusterFacts) { f.earlier = []layout.NodeID{{2}} },
		"recorded":    func(f *clusterFacts) { f.former = layout.NodeID{2} },
		"alive":       func(f *clusterFacts) { f.nodes[0].Alive = true },
		"old=a":       func(f *clusterFacts) { f.old = "n:/a" },
		"old=path":    func(f *clusterFacts) { f.old = "n:/new" },
		"old=9":       func(f *clusterFacts) { f.old = layout.DriveID{9}.String() },
		"old=3":       func(f *clusterFacts) { f.old = layout.DriveID{3}.String() },
		"old=other":   func(f *clusterFacts) { f.old = "m:/a" },
	}
	for scene, want := range map[string]string{
		"":                                "!add --old",
		"old=a":                           "replace 1",
		"old=other":                       "!not an old drive",
		"down old=path":                   "!not an old drive",
		"same-path":                       "replace 1",
		"down same-path second-down":      "replace 1",
		"down":                            "replace 1?",
		"fenced":                          "replace 1?",
		"down second-down":                "!cannot tell",
		"down second-down old=a":          "replace 1",
		"down dead same-path second-down": "add 1",
		"down dead no-path":               "add 1",
		"fenced same-path not-swapped":    "!still holds",
		"foreign":                         "!does not use",

		"added down same-path":               "replace 1",
		"added":                              "replace 1?",
		"added retiring old=a":               "",
		"added down dead second-down":        "",
		"added down dead no-path old=a":      "",
		"added down dead same-path old=path": "",
		"added old=9":                        "!not an old drive",
		"created down same-path":             "dead 1",
		"created down":                       "",
		"created old=a":                      "!still works",

		"data created down same-path second-down":          "dead 1",
		"data created down no-path rejoined":               "dead 1?",
		"data created down no-path was-here refused-dir":   "dead 1",
		"data created down no-path":                        "dead 1?",
		"data created down no-path rejoined refused-dir":   "!cannot tell",
		"data created down rejoined":                       "",
		"data down no-path rejoined":                       "",
		"data created namesake recorded":                   "dead 3",
		"data namesake recorded":                           "dead 3",
		"data created namesake recorded old=path":          "dead 3",
		"data created namesake recorded alive":             "",
		"data created namesake earlier":                    "dead 3?",
		"data created namesake lost-two earlier":           "dead 3?",
		"data created namesake lost-two recorded only-new": "!partctl drive add",
		"data created namesake":                            "", // it is this node's successor
		"data created namesake old=3":                      "!not an old drive",
	} {
		f := clusterFacts{dir: "/new", self: admin.Node{ID: layout.NodeID{1}, Name: "n", Alive: true}}
		f.self.Stores = []admin.Store{drive(1, "/a", admin.StoreUp), drive(2, "/b", admin.StoreUp)}
		for word := range strings.FieldsSeq(scene) {
			changes[word](&f)
		}
		f.nodes = append(f.nodes, f.self)
		p, err := planRetirement(f)
		var plan string
		if p.action != "" {
			plan = fmt.Sprintf("%s %d", p.action, p.old.ID[0])
		}
		checkOutcome(t, scene, plan, p.confirm, err, want)
	}
}
