package robustness

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

const adviceGrace = 20 * time.Second

var destructiveCommand = regexp.MustCompile(`--override|partctl (drive replace|member re|node decommission|registry recover|scheme set)`)

var bringBack = regexp.MustCompile(`start partd on node|mount it again`)

// swapCommand is refused until the operator has mounted an empty drive, so it is no last resort.
var swapCommand = regexp.MustCompile(`partctl drive replace \S+ --with`)

// checkAdvice causes an outage after the nodes have run for out_grace. Health must advise only
// harmless steps at first, and add the command named by later after another out_grace.
func (s *small) checkAdvice(outage func() error, later string) {
	s.T.Helper()
	health := func(args ...string) string {
		return s.partctl(3, append([]string{"health", "--admin", s.AdminURL(s.at)}, args...)...)
	}
	time.Sleep(adviceGrace)
	began := time.Now()
	s.Must(outage())
	s.AwaitStatus(s.at, "a drive is offline", func(st admin.Status) bool { return len(st.Lost) > 0 && (st.Leader != nil || len(st.Voters) == 1) })
	early := health()
	s.T.Log(early)
	if destructiveCommand.MatchString(early) || strings.Contains(early, later) || !bringBack.MatchString(early) {
		s.T.Errorf("right after the failure, health says:\n%s", early)
	}
	s.AwaitStatus(s.at, "a long outage", func(st admin.Status) bool { return st.LongOffline })
	if waited := time.Since(began); waited < adviceGrace-3*time.Second { // the last-seen time is saved periodically
		s.T.Errorf("the outage counts as long after %s", waited)
	}
	late := health()
	s.T.Log(late)
	if first, _, _ := strings.Cut(swapCommand.ReplaceAllString(late, ""), "last resort: Use this only if"); destructiveCommand.MatchString(first) || !strings.Contains(late, later) {
		s.T.Errorf("after out_grace, health says:\n%s", late)
	}
}

func TestHealthAdvisesHarmlessStepsFirst(t *testing.T) {
	testtier.Slow(t)
	// Not parallel: it compares the product with the clock, so no other test may run beside it.
	grace := fmt.Sprint("PARTSTORE_OUT_GRACE=", adviceGrace)
	for name, tc := range map[string]struct {
		nodes int
		voter bool
		later string
	}{
		"the voter of two": {2, true, "partctl registry recover"},
		"the other of two": {2, false, singleCopy},
		"one of three":     {3, true, "partctl node invite"}, // no drive is left to rebuild on
	} {
		t.Run(name, func(t *testing.T) {
			s := startSmall(t, tc.nodes, nil, grace)
			st := s.AwaitStatus(s.at, "all copies of the registry", func(st admin.Status) bool {
				return st.Health == admin.HealthOK && len(st.Voters)+len(st.Copies) == tc.nodes
			})
			stopped := 1
			if (st.Voters[0].Name == "node1") != tc.voter {
				stopped = 2
			}
			s.at = 3 - stopped
			s.checkAdvice(func() error { return s.Stop(stopped) }, tc.later)
		})
	}
	t.Run("a drive", func(t *testing.T) {
		s, drive := startTwoDrives(t, grace)
		s.checkAdvice(func() error { return os.RemoveAll(drive) }, singleCopy)
	})
}
