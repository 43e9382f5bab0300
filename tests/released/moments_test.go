package released

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Whoever does not read the manual loses nothing either: nodes get today's program, or
// that of any release since theirs, at any moment, many by SIGKILL, and up to two at the
// same time. Clients that go on trying find everything, always. It runs one round, and more for as
// long as -for says.
func TestUpgradesAtAnyMomentLoseNothing(t *testing.T) {
	testtier.Slow(t)
	more := testrand.More(t)
	rnd := testrand.New(t)
	starts, lives := 0, 0
	for ; lives == 0 || more(); lives++ {
		known := peerReleases(t)
		choices := len(known)
		if lives == 0 && known[choices-1].Version == int(today.knows) {
			choices-- // the cluster version must rise in at least one round
		}
		known = known[rnd.IntN(choices):]
		t.Run(fmt.Sprintf("life %d, of %s", lives, known[0]), func(t *testing.T) {
			var older []programs
			for _, r := range known {
				older = append(older, programsOf(t, r))
			}
			u := startUpgrade(t, older[0], 6)
			u.keepRetrying = true
			u.under(rnd, func() {
				for range 20 {
					starts += u.disturb(rnd, older)
				}
				for i := 1; i <= u.Count(); i++ {
					starts += u.restart(rnd, today, i)
				}
			})
		})
	}
	t.Logf("in all: %d clusters, %d starts of nodes", lives, starts)
}

// disturb restarts one or two nodes, with the current release or an older one.
func (u *upgrade) disturb(rnd *rand.Rand, older []programs) int {
	u.T.Helper()
	program := today
	if rnd.IntN(3) == 0 {
		program = older[rnd.IntN(len(older))]
	}
	nodes := rnd.Perm(u.Count())[:1+rnd.IntN(2)]
	for i := range nodes {
		nodes[i]++
	}
	return u.restart(rnd, program, nodes...)
}

// restart ends nodes somehow, starts them with a program, and waits until all are ready.
func (u *upgrade) restart(rnd *rand.Rand, p programs, nodes ...int) int {
	u.T.Helper()
	time.Sleep(time.Duration(rnd.IntN(3000)) * time.Millisecond) // any moment
	for _, i := range nodes {
		end := u.Stop
		if rnd.IntN(2) == 0 {
			end = u.Kill
		}
		u.Must(end(i))
		u.Use(i, p.partd)
	}
	time.Sleep(time.Duration(rnd.IntN(3000)) * time.Millisecond)
	since := map[int]int{}
	for _, i := range nodes {
		since[i] = len(u.log(i))
		u.Must(u.Start(i))
	}
	for _, i := range nodes {
		if p != today && !u.serves(i, since[i]) {
			u.T.Logf("node %d cannot go back", i)
			u.Use(i, today.partd)
			u.Must(u.Start(i))
		}
	}
	u.AwaitReady()
	return len(nodes)
}

// serves waits until a node of the release is ready, or refuses its directory, which is of
// a later version.
func (u *upgrade) serves(node, since int) (ready bool) {
	u.T.Helper()
	u.Await(fmt.Sprintf("node %d is ready or ends", node), func() error {
		err := u.Admin(node).Ready(u.T.Context())
		if err == nil {
			ready = true
			return nil
		}
		if u.outdated(node, since) {
			return nil
		}
		return err
	})
	return ready
}
