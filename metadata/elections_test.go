package metadata

import (
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
)

// newQuietWorld starts a simulated cluster with the production election timeout on a fast network.
func newQuietWorld(t *testing.T, nodes int) *world {
	w := newWorld(t, 1, 1)
	w.tune = func(c *Config) { c.HeartbeatTimeout = 400 * time.Millisecond }
	w.calm = weather{delay: time.Millisecond}
	w.net.setWeather(w.calm)
	w.form(nodes)
	return w
}

// Machines that repeatedly stall for up to two seconds cause only a few elections. With a fixed timeout, every
// stall of the leader would cause one.
func TestElectionsFollowBusyMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(1, 2))
		w := newQuietWorld(t, 3)
		before := w.leaders()[0].raft.CurrentTerm()
		stalls := 0
		for end := time.Now().Add(7 * time.Minute); time.Now().Before(end); stalls++ {
			time.Sleep(w.upTo(rng, 10*time.Second))
			one, others := w.split(rng, 1)
			w.blockFor(200*time.Millisecond+w.upTo(rng, 1800*time.Millisecond), one, others, true)
		}
		w.awaitRecovery()
		if terms := w.leaders()[0].raft.CurrentTerm() - before; terms > 10 {
			t.Errorf("%d terms after %d stalls", terms, stalls)
		}
		w.close()
	})
}

// Without message delays, the timeout stays at its configured value, so a crashed leader pauses writes only
// briefly.
func TestADeadLeaderCostsLittleOnQuietMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQuietWorld(t, 5)
		var pauses []time.Duration
		for range 30 {
			time.Sleep(3 * time.Second)
			lead := w.leaders()[0]
			begun := time.Now()
			w.crash(lead, 0, 0, 0)
			newUpload(t, w.running()[0], "b", "k")
			pauses = append(pauses, time.Since(begun))
			w.start(lead.node)
			w.within(time.Minute, "leader", func() bool { return len(w.leaders()) == 1 })
		}
		slices.Sort(pauses)
		if most := pauses[len(pauses)*9/10]; most > 1500*time.Millisecond {
			t.Errorf("writes paused for %s in one of ten cases", most)
		}
		w.close()
	})
}

// libraryTimeout shortens every election timeout, but not below the minimum that the library accepts.
func TestTheLibraryGetsAShorterTimeout(t *testing.T) {
	for configured, want := range map[time.Duration]time.Duration{
		DefaultHeartbeatTimeout: 350 * time.Millisecond,
		8 * time.Second:         7 * time.Second,
		minLibraryTimeout:       minLibraryTimeout,
	} {
		c := newRaft(Config{HeartbeatTimeout: configured}.withDefaults()).raftConfig()
		if err := raft.ValidateConfig(c); err != nil || c.HeartbeatTimeout != want {
			t.Errorf("%s becomes %s, want %s: %v", configured, c.HeartbeatTimeout, want, err)
		}
	}
}

// An idle leader sends heartbeats rarely enough to save CPU, but often enough that followers never count them as
// delayed.
func TestAnIdleLeaderPacesItsHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQuietWorld(t, 3)
		time.Sleep(3 * time.Minute) // let the delays measured during startup expire
		lead := w.theLeader()
		for _, p := range w.running() {
			if p == lead {
				continue
			}
			contacts := map[time.Time]bool{}
			for range 1000 {
				time.Sleep(10 * time.Millisecond)
				contacts[p.raft.LastContact()] = true
			}
			// Expect about 85 heartbeats and 65 empty appends. At the library's default rate there would be 190
			// heartbeats.
			if len(contacts) > 180 {
				t.Errorf("%d messages in 10 s", len(contacts))
			}
			if got := p.adaptive.now(); got != p.cfg.HeartbeatTimeout {
				t.Errorf("the timeout is %s on a quiet network", got)
			}
		}
		w.close()
	})
}

// The only voter becomes the leader without waiting for an election timeout, both after bootstrap and after a
// restart.
func TestTheOnlyVoterLeadsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		w := newQuietWorld(t, 1)
		for range 3 {
			newUpload(t, w.running()[0], "b", "k")
			if took := time.Since(begun); took >= 400*time.Millisecond {
				t.Errorf("the first command took %s, as long as an election", took)
			}
			only := w.leaders()[0]
			w.crash(only, 0, 0, 0)
			begun = time.Now()
			w.start(only.node)
		}
		w.close()
	})
}

// A leader steps down because it gets no responses, while the other voters still follow it. It starts an election
// immediately instead of waiting for a timeout.
func TestADeposedLeaderCampaignsAgainIfNotReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQuietWorld(t, 3)
		time.Sleep(10 * time.Second)
		lead := w.leaders()[0]
		term := lead.raft.CurrentTerm()
		var answers []direction
		for _, p := range w.running() {
			if p != lead {
				answers = append(answers, direction{p.node.id, lead.node.id})
			}
		}
		w.net.callsPass = true // term requests still succeed, as they would when a stalled leader resumes
		heal := w.net.block(answers...)
		// Unblock the responses at the moment that the leader steps down. It may request votes within a
		// millisecond, and a dial that begins while the connection is blocked would hang.
		deposed := make(chan raft.Observation, 1)
		lead.raft.RegisterObserver(raft.NewObserver(deposed, false, func(o *raft.Observation) bool {
			if state, ok := o.Data.(raft.RaftState); !ok || state != raft.Follower {
				return false
			}
			heal()
			return true
		}))
		<-deposed
		leads, down := false, time.Now()
		for ; !leads && time.Since(down) < lead.cfg.HeartbeatTimeout; time.Sleep(time.Millisecond) { // after this time, the other voters would start an election
			_, leads = lead.leads()
		}
		if !leads || lead.raft.CurrentTerm() != term+1 {
			t.Errorf("it leads: %t, in term %d after %d", leads, lead.raft.CurrentTerm(), term)
		}
		w.close()
	})
}

func TestAdaptiveTimeout(t *testing.T) {
	const least = 400 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		p := newAdaptiveTimeout(least)
		sleep := func(d time.Duration) { // sleeps without counting as a stall
			for end := time.Now().Add(d); time.Now().Before(end); p.beat() {
				time.Sleep(min(p.interval(), time.Until(end)))
			}
		}
		hear := func(after time.Duration, term uint64) {
			sleep(after)
			p.hear("a", term)
		}
		want := func(when string, want time.Duration) {
			t.Helper()
			if got := p.now(); got != want {
				t.Errorf("the timeout %s is %s, want %s", when, got, want)
			}
		}
		hear(0, 1)
		hear(100*time.Millisecond, 1)
		want("on a quiet network", least)
		hear(time.Second, 2)
		want("with the next leader", least)
		hear(300*time.Millisecond, 2)
		want("after a delay", 800*time.Millisecond)
		hear(maxTimeoutFactor*least, 2)
		want("after an outage", 800*time.Millisecond)
		time.Sleep(1500 * time.Millisecond) // no call of beat, so this is a local stall
		p.beat()
		hear(0, 2)
		want("after a stall", 800*time.Millisecond)
		hear(1500*time.Millisecond, 2)
		want("after a long delay", maxTimeoutFactor*least)
		for range 2 * time.Minute / p.interval() {
			hear(p.interval(), 2)
		}
		want("when messages are on time again", least)
		hear(time.Second, 2)
		sleep(3 * time.Minute)
		want("when all is quiet again", least)
	})
}

func TestRepeatedStallsMakeANodeSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newAdaptiveTimeout(400 * time.Millisecond)
		for i, took := range []time.Duration{1000, 700, 900, 1200, 2000} {
			time.Sleep(took * time.Millisecond)
			p.beat()
			want := [...]time.Duration{0, 0, 0, 900, 900}[i] * time.Millisecond
			if got := p.slow(); got != want {
				t.Errorf("after %d stalls: %s, want %s", i+1, got, want)
			}
		}
		time.Sleep(slowPeriod)
		if got := p.slow(); got != 0 {
			t.Errorf("when that is over: %s", got)
		}
	})
}

// A leader whose process stalls repeatedly transfers leadership to another node.
func TestASlowNodeDoesNotLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQuietWorld(t, 3)
		for range 2 * latencySamples {
			newUpload(t, w.running()[0], "b", "k") // collect enough samples of the append latency
		}
		slow := w.leaders()[0]
		p := slow.adaptive
		p.mu.Lock()
		for range slowStalls {
			p.stalls[p.stalled%slowStalls] = stall{time.Now(), time.Second}
			p.stalled++
		}
		p.mu.Unlock()
		w.within(time.Minute, "other leader", func() bool {
			l := w.leaders()
			return len(l) == 1 && l[0] != slow
		})
		if slow.Status().Slow != time.Second {
			t.Errorf("it says that it stands still for %s", slow.Status().Slow)
		}
		w.close()
	})
}

// delayedStreams calls delay before each write to a Raft connection that the node has opened.
type delayedStreams struct {
	StreamLayer
	delay func()
}

func (s delayedStreams) Dial(to layout.NodeID, timeout time.Duration) (net.Conn, error) {
	conn, err := s.StreamLayer.Dial(to, timeout)
	if err != nil {
		return nil, err
	}
	return delayedConn{conn, s.delay}, nil
}

type delayedConn struct {
	net.Conn
	delay func()
}

func (c delayedConn) Write(b []byte) (int, error) {
	c.delay()
	return c.Conn.Write(b)
}

// During a transfer, the old leader can learn of the new term from the response to a heartbeat, before the
// candidate has requested any vote. It then steps down and sees no leader, as after a stall. It must not start an
// election of its own.
func TestATransferIsNotUndoneByTheOldLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Pointer[process]
		w := newWorld(t, 1, 1)
		w.tune = func(c *Config) {
			self := c.Node
			c.HeartbeatTimeout = DefaultHeartbeatTimeout
			c.Raft = delayedStreams{c.Raft, func() {
				if p := slow.Load(); p != nil && p.node.id == self && p.raft.State() == raft.Candidate {
					time.Sleep(DefaultHeartbeatTimeout / 3)
				}
			}}
		}
		w.calm = weather{delay: time.Millisecond}
		w.net.setWeather(w.calm)
		w.form(3)
		for round := range 5 {
			time.Sleep(2 * campaignPause)
			old := w.theLeader()
			next := slices.DeleteFunc(w.running(), func(p *process) bool { return p == old })[0]
			slow.Store(next)
			err := old.HandOverTo(t.Context(), next.node.id)
			time.Sleep(2 * time.Second)
			if err != nil || w.theLeader() != next {
				t.Errorf("transfer %d: %v; the old leader leads: %t", round, err, w.theLeader() == old)
			}
		}
		w.close()
	})
}
