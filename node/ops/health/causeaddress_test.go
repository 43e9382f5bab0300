package health

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyALoneNodeWithANewAddressIsToldToSetSeeds(t *testing.T) {
	for _, tc := range []struct {
		former string
		up     int
		want   bool
	}{{"10.0.0.1:7072", 1, true}, {"", 1, false}, {"10.0.0.1:7072", 2, false}} {
		s := newScene()
		s.Leader, s.Nodes.Up, s.Evidence.FormerAddress = nil, tc.up, tc.former
		for i := range s.Evidence.Nodes {
			s.Evidence.Nodes[i].Alive = i < tc.up
		}
		s.assess()
		if steps := fmt.Sprint(s.Causes[0].Steps); strings.Contains(steps, "set seeds") != tc.want {
			t.Errorf("%+v: the first advice is %s", tc, steps)
		}
	}
}
