package health

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// harmless are all the commands that a finding may suggest without a warning. "registry release"
// is the regular end of a restore, and its finding says what it deletes.
var harmless = regexp.MustCompile(`^partctl (doctor|node invite|\w+ (list|status)\b.*|object lost|support bundle|.* --dry-run|` +
	`node demote .*|node maintenance .* --end|feed acknowledge|(gc|repair|scheme) resume|` +
	`registry (backup .*|reindex|release))$`)

// outages returns clusters in which every finding that can suggest a destructive command does so.
func outages() (all []admin.Status) {
	here, other := admin.NodeRef{Name: "here"}, admin.NodeRef{Name: "other"}
	for _, scheme := range []layout.Scheme{layout.SingleCopy, {Data: 1, Parity: 1}, {Data: 4, Parity: 2}} {
		for _, up := range []int{1, 2, 6} {
			for _, down := range [][]admin.NodeRef{nil, {other}} {
				all = append(all, admin.Status{
					Scheme: scheme, Setting: &scheme, Down: down, Voters: []admin.NodeRef{other}, DataDir: "/data", Nodes: admin.NodeCounts{Up: up},
					Lost: []admin.LostStore{{StoreRef: admin.StoreRef{Node: here}}}, Fenced: []admin.StoreRef{{}}, Slow: down,
					Stores: admin.StoreCounts{Up: up}, Groups: admin.GroupCounts{Refusing: true}, Audit: &admin.RegistryAudit{},
				})
			}
		}
	}
	return append(all, admin.Status{Voters: make([]admin.NodeRef, 5), Absentees: []admin.NodeRef{other}, Down: []admin.NodeRef{here}, Setting: &layout.Scheme{}, Audit: &admin.RegistryAudit{}})
}

func TestDestructiveCommandsComeLateAndWithAWarning(t *testing.T) {
	warned := map[string]bool{}
	for _, f := range findings {
		if strings.Contains(f.do, "--override") {
			t.Errorf("%s has an override in its text, which alerts repeat: %s", f.code, f.do)
		}
		if f.code == admin.ReasonDamaged {
			continue
		}
		for _, s := range outages() {
			var early, late admin.Reason
			advise(&s, &early, f, false)
			advise(&s, &late, f, true)
			for _, command := range slices.Concat(early.Commands, late.Commands) {
				if !harmless.MatchString(strings.Join(command, " ")) {
					t.Errorf("%s suggests %q without a warning", f.code, command)
				}
			}
			if early.LastResort != nil {
				t.Errorf("%s suggests %q right after a stop", f.code, early.LastResort.Commands)
			}
			if last := late.LastResort; last != nil {
				warned[last.Commands[0][1]+" "+last.Commands[0][2]] = true
				if !strings.Contains(early.Do, "--if-lost") || !strings.Contains(last.Warning, "never come back") || strings.Contains(fmt.Sprint(last.Commands), "--yes") {
					t.Errorf("%s: first %q, then %+v", f.code, early.Do, last)
				}
			}
		}
	}
	if len(warned) != len(destructive)-1 { // only a cause suggests "gc run"
		t.Errorf("of %d destructive commands, only these were suggested: %v", len(destructive), warned)
	}
}

func TestAnOutageIsAsLongAsItsNewestFailure(t *testing.T) {
	const long, short, unknown = time.Hour, time.Minute, 0
	now := time.Now()
	for name, tc := range map[string]struct {
		uptime, node, drive time.Duration
		want                bool
	}{
		"all is old":                  {long, long, long, true},
		"a node has just stopped":     {long, short, long, false},
		"a drive has just gone":       {long, long, short, false},
		"this node has just started":  {short, long, long, false},
		"the node was never seen":     {long, unknown, long, true},
		"an older node lacks a drive": {long, long, unknown, false},
	} {
		s := admin.Status{Down: []admin.NodeRef{{}}, Offline: []admin.OfflineNode{{}}, Lost: []admin.LostStore{{}}}
		if tc.node != unknown {
			s.Offline[0].LastSeen = now.Add(-tc.node)
		}
		MeasureOutage(&s, []admin.Node{{Alive: true, Stores: []admin.Store{{MissingSeconds: tc.drive.Seconds()}}}}, now, tc.uptime, 10*time.Minute)
		if s.LongOffline != tc.want {
			t.Errorf("%s: LongOffline = %t", name, s.LongOffline)
		}
	}
}

func TestAdviceInvitesNoNodeWhereNodesAreDeclared(t *testing.T) {
	for _, in := range []admin.Installation{{}, {Kubernetes: true}, {Compose: true}} {
		s := admin.Status{Evidence: admin.Evidence{Installation: in}}
		var r admin.Reason
		advise(&s, &r, finding{do: "add a node", cure: inviteNode}, false)
		if declared := in.Kubernetes || in.Compose; declared != (len(r.Commands) == 0) || declared != strings.Contains(r.Do, " your ") {
			t.Errorf("%+v: %q, %q", in, r.Do, r.Commands)
		}
	}
}
