package faults

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestAPlanIsRead(t *testing.T) {
	got, err := parsePlan(strings.NewReader(`settle: 1m
faults:
- {at: 0s, do: kill, node: leader, for: 20s}
- {at: 5s, do: fill, node: [2, 3], for: 1m, percent: 85}
- {at: 2m, do: upgrade, node: 4, to: "partstore:next"}`))
	want := Plan{Settle: time.Minute, Faults: []Fault{
		{Do: Kill, Role: Leader, For: 20 * time.Second},
		{At: 5 * time.Second, Do: Fill, Nodes: []int{2, 3}, For: time.Minute, Percent: 85},
		{At: 2 * time.Minute, Do: Upgrade, Nodes: []int{4}, To: "partstore:next"},
	}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

const oneFault = "faults:\n- {at: 10s, do: kill, node: 1, for: 10s}\n"

var badPlans = map[string]string{
	"":           "no faults",
	"faults: []": "no faults",
	"fault: []":  `line 1: "fault" is not one of [faults settle]`,
	"- kill":     "line 1: expected the keys",

	oneFault + "---\n" + oneFault:                          "more than one document",
	oneFault + "- {do: kill, node: 1}":                     "line 3: at is missing",
	oneFault + "- {at: 30, do: kill, node: 1}":             `line 3: at: "30" is not a duration`,
	oneFault + "- {at: 1m, do: kill, node: 1, for: -1s}":   `for: "-1s" is not a duration`,
	oneFault + "- {at: 1m, at: 2m, do: kill, node: 1}":     "at appears twice",
	oneFault + "- {at: 1m, do: burn, node: 1}":             `line 3: do: "burn" is not one of`,
	oneFault + "- {at: 1m, do: kill}":                      "node is missing",
	oneFault + "- {at: 1m, do: kill, node: 0}":             "expected a number from 1",
	oneFault + "- {at: 1m, do: kill, node: [2, 2]}":        "different numbers",
	oneFault + "- {at: 1m, do: cut, node: 1}":              "cut needs a length",
	oneFault + "- {at: 1m, do: kill, node: 1, to: x}":      "only for upgrade",
	oneFault + "- {at: 1m, do: fill, node: 1, percent: 0}": "from 1 to 100",
	oneFault + "- {at: 5s, do: kill, node: 2}":             "in order",
	oneFault + "- {at: 15s, do: wipe, node: 1}":            "on the same node",
	oneFault + "- {at: 15s, do: restart, node: each}":      "runs alone",
}

func TestABadPlanIsRefusedWithItsLine(t *testing.T) {
	for text, want := range badPlans {
		if _, err := parsePlan(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func FuzzPlan(f *testing.F) {
	f.Add(oneFault)
	for text := range badPlans {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := parsePlan(strings.NewReader(text)); err == nil && (len(p.rounds()) == 0 || p.Length() > 2*longest) {
			t.Errorf("accepted %+v", p)
		}
	})
}

func TestTheProofHasEveryKindAndNeverHurtsThreeNodes(t *testing.T) {
	p, err := ReadPlan("../../../../tests/chaos/proof.yaml")
	if err != nil || len(p.Faults) != 20 || p.Length() > 30*time.Minute {
		t.Fatalf("%d faults in %s: %v", len(p.Faults), p.Length(), err)
	}
	for _, k := range kinds {
		if !p.has(k) {
			t.Errorf("no %s", k)
		}
	}
	for _, round := range p.rounds() {
		nodes := 0
		for _, f := range round {
			nodes += max(1, len(f.Nodes))
		}
		if nodes > 2 {
			t.Errorf("%d nodes at %s", nodes, round[0].At)
		}
	}
}
