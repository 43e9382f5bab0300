package rolling

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// fake is the admin API of two nodes, and a run that uses it.
type fake struct {
	sync.Mutex
	nodes           [2]fakeNode
	held, uncounted bool
	backups         int

	run  *run
	said strings.Builder
}

type fakeNode struct {
	admin.RestartState
	release, installed string
	changed            bool
	heal               admin.Heal
	restarts           int
}

func newFake(t *testing.T, installed string) *fake {
	t.Helper()
	f := new(fake)
	for i, name := range []string{"a", "b"} {
		n := &f.nodes[i]
		n.ID, n.Name, n.Incarnation, n.release, n.installed = layout.NodeID{name[0]}, name, 1, "old", installed
	}
	server := httptest.NewServer(f)
	t.Cleanup(server.Close)
	client, err := admin.NewClient(server.URL, "")
	if err != nil {
		t.Fatal(err)
	}
	backUp := func(context.Context) (string, error) { f.backups++; return "file", nil }
	f.run = &run{Config: Config{AllowDowntime: true, Progress: &f.said, BackUp: backUp}, client: client}
	if err := f.run.begin(t.Context()); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.Lock()
	defer f.Unlock()
	n, route := &f.nodes[0], r.Method+" "+r.URL.Path
	if r.FormValue("node") != n.ID.String() {
		n = &f.nodes[1]
	}
	switch route {
	case "POST /v1/upgrade":
		f.held = true
	case "POST /v1/restart":
		n.Incarnation++
		n.restarts++
		n.HasTurn, n.changed, n.release = true, false, n.installed
	case "DELETE /v1/restart":
		n.HasTurn = false
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(f.answers(n)[route])
}

func (f *fake) answers(asked *fakeNode) map[string]any {
	var progress admin.RestartProgress
	var list admin.NodeList
	for _, n := range &f.nodes {
		progress.Nodes = append(progress.Nodes, n.RestartState)
		list.Nodes = append(list.Nodes, admin.Node{ID: n.ID, Name: n.Name, Alive: true, Version: n.release, Heal: &n.heal})
	}
	differs := asked.installed != asked.release
	return map[string]any{
		"GET /v1/restart":       progress,
		"GET /v1/nodes":         list,
		"GET /v1/status":        admin.Status{Health: admin.HealthOK, PartsUncounted: f.uncounted},
		"GET /v1/upgrade":       admin.Upgrade{Members: []admin.UpgradeMember{{Knows: 11, Holds: f.held}}},
		"GET /v1/restart/check": admin.InstalledProgram{Release: asked.installed, Differs: differs, Changed: differs || asked.changed},
	}
}

// drive takes more steps than a restart needs, and calls change before each.
func (f *fake) drive(ctx context.Context, change func()) (err error) {
	for i := 0; i < 50 && err == nil && !f.run.result.Done; i++ {
		f.Lock()
		change()
		f.Unlock()
		f.run.unwell = time.Time{}
		_, err = f.run.step(ctx)
	}
	return err
}

func TestAReopenIsNoRestart(t *testing.T) {
	for _, installed := range []string{"old", "new"} {
		f := newFake(t, installed)
		b := &f.nodes[1]
		err := f.drive(t.Context(), func() {
			if f.nodes[0].HasTurn {
				b.Incarnation, b.changed = 2, true
			}
		})
		if r := f.run.result; err != nil || !r.Done || b.restarts != 1 || len(r.Restarted) != 2 {
			t.Errorf("%s: %d restarts, %+v, %v", installed, b.restarts, r, err)
		}
	}
}

func TestSettingsThatKeepChangingEndTheRun(t *testing.T) {
	f := newFake(t, "old")
	if err := f.drive(t.Context(), func() { f.nodes[1].changed = true }); err == nil || !strings.Contains(err.Error(), "keep changing") {
		t.Errorf("got %v", err)
	}
}

func TestAnUpgradeBegunByHandIsBackedUp(t *testing.T) {
	f := newFake(t, "new")
	if err := f.drive(t.Context(), func() { f.held, f.nodes[0].release = true, "new" }); err != nil || f.backups != 1 {
		t.Errorf("%d backups, %v", f.backups, err)
	}
}

func TestAReleasedHoldStopsAnUpgrade(t *testing.T) {
	f := newFake(t, "new")
	err := f.drive(t.Context(), func() { f.held = f.nodes[0].restarts == 0 })
	if err == nil || f.nodes[0].release != "new" || f.nodes[1].release != "old" {
		t.Errorf("%+v, %v", f.nodes, err)
	}
}

func TestHealedIsTrue(t *testing.T) {
	for name, tc := range map[string]struct {
		change       func(*fake)
		done, healed bool
	}{
		"unhealed":   {change: func(f *fake) { f.nodes[0].heal.Left = 1 }},
		"uncounted":  {change: func(f *fake) { f.uncounted = f.nodes[0].HasTurn }},
		"lost parts": {change: func(f *fake) { f.nodes[0].heal = admin.Heal{Left: 1, LostParts: 1} }, done: true},
		"busy":       {change: func(f *fake) { f.uncounted = !f.uncounted }, done: true, healed: true},
	} {
		f := newFake(t, "old")
		err := f.drive(t.Context(), func() { tc.change(f) })
		if err != nil || f.run.result.Done != tc.done || strings.Contains(f.said.String(), "a is back and healed") != tc.healed {
			t.Errorf("%s: %v, %+v\n%s", name, err, f.run.result, &f.said)
		}
	}
}
