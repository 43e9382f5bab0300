package takeover

import (
	"slices"
	"testing"
)

func TestThePlanNamesTheKeysThatNeverFit(t *testing.T) {
	large, copiedKey := move{key: "large", need: 15}, move{gain: 10}
	many := slices.Repeat([]move{large}, maxWaiting+1)
	for name, c := range map[string]struct {
		moves []move
		want  string
	}{
		"a later key makes space":      {[]move{large, copiedKey}, ""},
		"it takes three passes":        {[]move{{key: "a", need: 25}, {key: "b", need: 15, gain: 5}, copiedKey}, ""},
		"its own files do not count":   {[]move{{key: "a", need: 15, gain: 100}}, "a"},
		"two keys wait for each other": {[]move{{key: "a", need: 15, gain: 10}, {key: "b", need: 15, gain: 10}}, "ab"},
		"compressed keys use it up":    {[]move{{key: "a", need: 8, gain: -7}, {key: "b", need: 8, gain: -7}}, "b"},
		"many keys wait, and fit":      {slices.Concat(many, []move{copiedKey}), ""},
		"one of many does not fit":     {slices.Concat(many, []move{{key: "a", need: 21}, large, copiedKey}), "a"},
	} {
		plan, got := spacePlan{available: 10}, ""
		for _, m := range c.moves {
			plan.add(m)
		}
		for _, m := range plan.finish() {
			got += m.key
		}
		if got != c.want {
			t.Errorf("%s: got %.40q, want %q", name, got, c.want)
		}
	}
}
