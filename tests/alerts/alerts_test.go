// Package alerts triggers every alert of deploy/prometheus with a fault, using a real Prometheus,
// and resolves it with the fix from the manual. "make alerts" runs that. Without its flags, the
// tests only check the list of scenarios.
package alerts

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprometheus"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	fire    = flag.Bool("fire", false, "run the scenarios")
	rest    = flag.Duration("rest", 0, "watch a cluster at rest for so long")
	project = flag.String("project", fmt.Sprint("alerts-", os.Getpid()), "how the names of the compose projects begin")
)

// A scenario starts a cluster, has it watched and hurts it.
type scenario struct {
	name  string
	fires string // alerts without "Partstore", and a "!" after those that are critical
	hurt  func(*trial) (cure func())
}

var scenarios = map[string][]scenario{"containers": inContainers, "process": inProcess, "build": inTestBuild}

func TestEveryAlertHasAScenario(t *testing.T) {
	testtier.Gate(t)
	var fired, known []string
	for _, list := range scenarios {
		for _, s := range list {
			fired = append(fired, strings.Fields(s.fires)...)
		}
	}
	for r := range readRules(t).all {
		name := alertName(r.Alert, r.Labels["severity"])
		if known = append(known, name); !slices.Contains(fired, name) {
			t.Errorf("no scenario fires %s", name)
		}
	}
	for _, name := range fired {
		if !slices.Contains(known, name) {
			t.Errorf("a scenario fires %s, and there is no such alert", name)
		}
	}
}

func TestFaultsFireAndCuresCure(t *testing.T) {
	testtier.Slow(t)
	if !*fire {
		t.Skip("opt-in: run it with make alerts")
	}
	partctl := testbin.Path(t, "partctl")
	for place, list := range scenarios {
		t.Run(place, func(t *testing.T) {
			if place == "build" { // it compiles partd again
				testtier.Soak(t)
			}
			t.Parallel()
			for i, s := range list {
				t.Run(s.name, func(t *testing.T) {
					if place != "containers" { // those share one Compose project, and would starve each other
						t.Parallel()
					} else if i >= containersBeforeARelease {
						testtier.Soak(t)
					}
					x := &trial{T: t, alerts: strings.Fields(s.fires), program: partctl, project: *project + "-hurt"}
					cure := s.hurt(x)
					x.awaitFiring()
					cure()
					x.awaitSilence(afterCure)
					t.Log("cured")
				})
			}
		})
	}
}

// The rules are as they are shipped. Since some wait for longer than any test, an alert that
// was pending for most of the time counts as one that fired.
func TestNothingFiresAtRest(t *testing.T) {
	testtier.Soak(t)
	if *rest == 0 {
		t.Skip("opt-in: run it with make alerts")
	}
	x := &trial{T: t, project: *project + "-rest"}
	c := x.startContainers()
	const interval = 15 * time.Second
	p := testprometheus.Start(t, testprometheus.Config{Targets: x.targets, Token: c.metricsToken(), Interval: interval, Rules: readRules(t).file(t)})
	for began := time.Now(); time.Since(began) < *rest; {
		time.Sleep(*rest / 12)
		t.Logf("%s of %s", time.Since(began).Round(time.Second), *rest)
	}
	window, half := fmt.Sprintf("[%.0fs]", rest.Seconds()), int(*rest/interval/2)
	x.must(p.Has(fmt.Sprintf("count(sum_over_time(up%s) > %d) == %d", window, half, len(x.targets))))
	pending, err := p.Series("count_over_time(ALERTS" + window + ")")
	x.must(err)
	t.Logf("pending at some time: %v", pending)
	fired, err := p.Series(fmt.Sprintf(`count_over_time(ALERTS{alertstate="firing"}%[1]s) or count_over_time(ALERTS%[1]s) > %d`, window, half))
	if err != nil || len(fired) > 0 {
		t.Errorf("at rest: %v (%v)", fired, err)
	}
}
