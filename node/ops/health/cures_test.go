package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// Whatever the cause of refused uploads, health says that they are refused, and names a command.
func TestRefusedUploadsAreReportedWithACommand(t *testing.T) {
	const single, invite = "scheme set 1+0 --override allow-data-loss", "node invite"
	other := admin.NodeRef{Name: "other"}
	for name, tc := range map[string]struct {
		change func(*admin.Status)
		want   string
	}{
		"a drive is missing":  {func(s *admin.Status) { s.Stores.Missing = 1 }, single},
		"a drive is fenced":   {func(s *admin.Status) { s.Stores.Fenced = 1 }, single},
		"one drive is full":   {func(s *admin.Status) { s.Stores.Up, s.Stores.Full = 2, 1 }, single},
		"all drives are full": {func(s *admin.Status) { s.Stores.Up, s.Stores.Full = 2, 2 }, invite},
		"a node is down":      {func(s *admin.Status) { s.Alone, s.Down = true, []admin.NodeRef{other} }, single},
		"a node is down, and two drives are left": {func(s *admin.Status) {
			s.Alone, s.Down, s.Stores.Up, s.Lost = true, []admin.NodeRef{other}, 2, []admin.LostStore{{}}
		}, "drive replace"},
		"half of a wide scheme is down": {func(s *admin.Status) {
			s.Scheme, s.Stores.Up, s.Groups.Unreadable = layout.Scheme{Data: 4, Parity: 2}, 3, 32
		}, invite},
		"the voter is down": {func(s *admin.Status) {
			s.Leader, s.Voters, s.Down, s.DataDir = nil, []admin.NodeRef{other}, []admin.NodeRef{other}, "/data"
		}, "registry recover --data-dir /data"},
	} {
		s := admin.Status{Leader: &admin.NodeRef{}, Scheme: layout.Scheme{Data: 1, Parity: 1}, Groups: admin.GroupCounts{Total: 32, Refusing: true}, Stores: admin.StoreCounts{Up: 1}}
		tc.change(&s)
		Assess(&s)
		AssumeLost(&s)
		r := s.Reasons[0]
		commands := fmt.Sprint(r.Commands, r.LastResort)
		if s.Health != admin.HealthUnavailable || !strings.Contains(r.Message+r.Risk, "are refused") || !strings.Contains(commands, tc.want) {
			t.Errorf("%s: %s, %+v; want %q", name, s.Health, r, tc.want)
		}
		if tc.want != single && strings.Contains(commands, single) {
			t.Errorf("%s: health suggests to give up redundancy: %s", name, commands)
		}
	}
}
