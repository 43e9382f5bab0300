package metadata

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/link"
)

const smallPacket = 1500

// hardware is the faults of one node, and the reasons for which the node has stepped down.
type hardware struct {
	slowDisk
	dropsIn, dropsOut atomic.Bool // messages above smallPacket are lost
	busy              atomic.Bool // see Config.DriveBusy
	overloaded        atomic.Bool // see Config.Busy
	reasons           chan string
}

// faultyWorld is a simulated cluster with default timeouts, whose disks and ports can half work.
type faultyWorld struct {
	*world
	hardware sync.Map // layout.NodeID to *hardware
	lead     *process // the initial leader
	term     uint64   // its term
	others   []*process
}

func (w *faultyWorld) of(node layout.NodeID) *hardware {
	h, _ := w.hardware.LoadOrStore(node, &hardware{reasons: make(chan string, 100)})
	return h.(*hardware)
}

func runFaultyWorld(t *testing.T, nodes int, test func(*testing.T, *faultyWorld)) {
	synctest.Test(t, func(t *testing.T) {
		w := &faultyWorld{world: newWorld(t, 1, 1)}
		versions := trackMinVersions(w.world)
		w.tune = func(c *Config) {
			h, port := w.of(c.Node), faultyPort{c.Raft, c.Peers, w, c.Node}
			c.Raft, c.Peers, c.MinimumVersions, c.openLog = port, port, nodeMinVersions{versions, c.Node}, h.slow(c.openLog)
			c.HeartbeatTimeout, c.MembersInterval = DefaultHeartbeatTimeout, time.Second
			c.Busy, c.DriveBusy = h.overloaded.Load, h.busy.Load
			c.SteppedDown = func(reason string) { h.reasons <- reason }
		}
		w.net.setWeather(weather{delay: time.Millisecond})
		w.form(nodes)
		defer w.close()
		w.within(time.Minute, "newest version", func() bool { return w.theLeader().RaiseVersion(t.Context(), Known) == nil })
		w.allHave(Known)
		w.lead = w.theLeader()
		w.term = w.lead.raft.CurrentTerm()
		w.others = slices.DeleteFunc(w.running(), func(p *process) bool { return p == w.lead })
		test(t, w)
	})
}

func eventsOfSize(size int) []Event {
	return slices.Repeat([]Event{{Kind: "test", Reason: strings.Repeat("x", 100)}}, size/100)
}

// serve starts a write of about the given size and a read four times a second for 12 seconds. None may fail.
func (w *faultyWorld) serve(through []*process, size int) {
	var requests sync.WaitGroup
	for i := range 48 {
		requests.Go(func() {
			p := through[i%len(through)]
			if err := p.RecordEvents(w.t.Context(), layout.NewRequestID(), eventsOfSize(size)); err != nil {
				w.t.Errorf("write %d: %v", i, err)
			}
			if _, err := p.Bucket(w.t.Context(), "b"); err != nil {
				w.t.Errorf("read %d: %v", i, err)
			}
		})
		time.Sleep(250 * time.Millisecond)
	}
	requests.Wait()
}

func (w *faultyWorld) wantReplaced(reason string) {
	w.t.Helper()
	if !slices.ContainsFunc(w.others, func(p *process) bool { return p.Leads() }) {
		w.t.Errorf("no other node leads\n%s", w.describe())
	}
	if reasons := w.of(w.lead.node.id).reasons; len(reasons) == 0 {
		w.t.Error("the leader reported no reason")
	} else if got := <-reasons; !strings.Contains(got, reason) {
		w.t.Errorf("reason = %q, want %q", got, reason)
	}
}

func (w *faultyWorld) wantNoElection() {
	w.t.Helper()
	if term, leads := w.lead.leads(); !leads || term != w.term {
		w.t.Errorf("the leader of term %d stepped down\n%s", w.term, w.describe())
	}
}

// faultyPort is one node's network in a faultyWorld.
type faultyPort struct {
	StreamLayer
	Peers
	world *faultyWorld
	self  layout.NodeID
}

func (p faultyPort) drops(to layout.NodeID, b []byte) bool {
	return len(b) > smallPacket && (p.world.of(p.self).dropsOut.Load() || p.world.of(to).dropsIn.Load())
}

func (p faultyPort) Propose(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	if p.drops(to, b) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return p.Peers.Propose(ctx, to, b)
}

func (p faultyPort) Term(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	if p.drops(to, b) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return p.Peers.Term(ctx, to, b)
}

func (p faultyPort) Dial(to layout.NodeID, timeout time.Duration) (net.Conn, error) {
	conn, err := p.StreamLayer.Dial(to, timeout)
	if err != nil {
		return nil, err
	}
	return &faultyConn{Conn: conn, port: p, to: to}, nil
}

// faultyConn delivers nothing after its first lost write, like TCP.
type faultyConn struct {
	net.Conn
	port  faultyPort
	to    layout.NodeID
	stuck bool
}

func (c *faultyConn) Write(b []byte) (int, error) {
	if c.stuck = c.stuck || c.port.drops(c.to, b); c.stuck {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestALeaderThatLosesLargePacketsResigns(t *testing.T) {
	for _, tc := range []struct {
		nodes   int
		in, out bool
	}{{3, true, true}, {3, true, false}, {3, false, true}, {6, true, true}} {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			runFaultyWorld(t, tc.nodes, func(_ *testing.T, w *faultyWorld) {
				w.of(w.lead.node.id).dropsIn.Store(tc.in)
				w.of(w.lead.node.id).dropsOut.Store(tc.out)
				w.serve(w.others, 2*smallPacket)
				w.wantReplaced("large messages")
			})
		})
	}
}

func TestAStuckTransferDoesNotHoldUpAResignation(t *testing.T) {
	runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
		w.lead.lead.plansTransfer.Store(true)
		w.of(w.lead.node.id).dropsOut.Store(true)
		w.serve(w.others, 2*smallPacket)
		w.wantReplaced("large messages")
	})
}

func TestALeaderWithAFailingDiskResigns(t *testing.T) {
	for takes, reason := range map[time.Duration]string{400 * time.Millisecond: "much longer", 1800 * time.Millisecond: "much longer", 15 * time.Second: "stuck"} {
		t.Run(takes.String(), func(t *testing.T) {
			runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
				w.of(w.lead.node.id).takes.Store(int64(takes))
				time.AfterFunc(8*time.Second, func() { w.wantReplaced(reason) })
				w.serve(w.others, 100)
				time.Sleep(time.Duration(w.of(w.lead.node.id).takes.Swap(0)))
			})
		})
	}
}

func TestALeaderThatReportsAStuckAppendDoesNotStayLeader(t *testing.T) {
	for pause := 2 * time.Second; pause <= 5*time.Second; pause += 250 * time.Millisecond {
		t.Run(pause.String(), func(t *testing.T) {
			runFaultyWorld(t, 3, func(t *testing.T, w *faultyWorld) {
				drive := w.of(w.lead.node.id)
				time.Sleep(pause % time.Second) // so that the leader's checks fall at different points
				drive.takes.Store(int64(pause))
				time.AfterFunc(200*time.Millisecond, func() { drive.takes.Store(0) })
				w.serve(w.others, 100)
				if term, leads := w.lead.leads(); leads && term == w.term && len(drive.reasons) > 0 {
					t.Errorf("it still leads after it reported: %s", <-drive.reasons)
				}
			})
		})
	}
}

// The first append raises the limit from which the second counts as stuck. A third would begin too late.
func TestALeaderResignsInTimeIfItsAppendsGetSlower(t *testing.T) {
	runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
		drive := w.of(w.lead.node.id)
		drive.takes.Store(int64(1990 * time.Millisecond))
		time.AfterFunc(time.Second, func() { drive.takes.Store(int64(7900 * time.Millisecond)) })
		time.AfterFunc(9*time.Second, func() { w.wantReplaced("much longer") })
		w.serve(w.others, 100)
		time.Sleep(time.Duration(drive.takes.Swap(0)))
	})
}

// Transfers pile up on a slow drive. That overloads only the leader, so the requests of other nodes get no extra time.
func TestAnOverloadedLeaderWithAFailingDiskResignsInTime(t *testing.T) {
	for _, takes := range []time.Duration{400 * time.Millisecond, 1900 * time.Millisecond} {
		t.Run(takes.String(), func(t *testing.T) {
			runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
				node := w.of(w.lead.node.id)
				node.overloaded.Store(true)
				node.takes.Store(int64(takes))
				time.AfterFunc(time.Second, func() { node.takes.Store(int64(3 * takes)) })
				time.AfterFunc(9*time.Second, func() { w.wantReplaced("much longer") })
				w.serve(w.others, 100)
				time.Sleep(time.Duration(node.takes.Swap(0)))
			})
		})
	}
}

func TestALeaderWithABusyDriveStaysUntilTheDriveHangs(t *testing.T) {
	runFaultyWorld(t, 3, func(t *testing.T, w *faultyWorld) {
		drive := w.of(w.lead.node.id)
		drive.busy.Store(true)
		drive.takes.Store(int64(4 * time.Second))
		w.serve([]*process{w.lead}, 100)
		w.wantNoElection()
		if !w.lead.Overloaded() {
			t.Error("the leader does not report its load")
		}

		drive.busy.Store(false)
		drive.takes.Store(int64(time.Minute))
		w.ending.Go(func() { w.lead.advanceTime() })
		time.Sleep(15 * time.Second)
		w.wantReplaced("check the drive")
		time.Sleep(time.Duration(drive.takes.Swap(0)))
	})
}

func TestWritesSucceedIfEveryAppendTakesLongerThanACall(t *testing.T) {
	runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
		setAll := func(takes time.Duration) {
			for _, p := range w.running() {
				w.of(p.node.id).busy.Store(true)
				w.of(p.node.id).takes.Store(int64(takes))
			}
		}
		setAll(link.CallTimeout + time.Second/10)
		w.of(w.lead.node.id).takes.Store(int64(callTimeout + time.Second/10))
		w.serve(w.others, 100)
		w.wantNoElection()
		setAll(0)
		time.Sleep(10 * time.Second)
	})
}

func TestAnOverloadedLeaderOutlastsLateResponses(t *testing.T) {
	runFaultyWorld(t, 3, func(t *testing.T, w *faultyWorld) {
		w.of(w.lead.node.id).busy.Store(true)
		time.Sleep(time.Second)
		for _, p := range w.others {
			w.crash(p, 0, 0, 0)
		}
		for _, want := range []bool{true, false} {
			time.Sleep(4 * time.Second)
			if _, leads := w.lead.leads(); leads != want {
				t.Errorf("leads = %t, want %t", leads, want)
			}
		}
	})
}

func TestALeaderOutlastsAShortSlowdown(t *testing.T) {
	runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
		w.serve(w.others, 100)
		drive := w.of(w.lead.node.id)
		drive.takes.Store(int64(700 * time.Millisecond))
		time.AfterFunc(3*time.Second, func() { drive.takes.Store(0) })
		w.serve(w.others, 100)
		w.wantNoElection()
	})
}

func TestALeaderThatCannotApplyResigns(t *testing.T) {
	runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
		repaired := make(chan struct{})
		defer close(repaired)
		synctest.Sleep(time.Second)
		note := w.lead.fsm.note
		w.lead.fsm.note = func(index, term uint64) {
			<-repaired
			note(index, term)
		}
		w.serve(w.others, 100)
		w.wantReplaced("cannot apply")
	})
}

func TestALeaderDoesNotResignForTheFaultsOfOthers(t *testing.T) {
	slow := func(w *faultyWorld, nodes []*process, takes time.Duration) {
		for _, p := range nodes {
			w.of(p.node.id).takes.Store(int64(takes))
		}
	}
	for name, inject := range map[string]func(*faultyWorld){
		"all disks are slow":     func(w *faultyWorld) { slow(w, w.running(), 1200*time.Millisecond) },
		"all followers are slow": func(w *faultyWorld) { slow(w, w.others, time.Second) },
		"one follower hangs":     func(w *faultyWorld) { slow(w, w.others[:1], 15*time.Second) },
		"one follower's port":    func(w *faultyWorld) { w.of(w.others[0].node.id).dropsIn.Store(true) },
		"a slow network":         func(w *faultyWorld) { w.net.setWeather(weather{delay: 80 * time.Millisecond}) },
	} {
		t.Run(name, func(t *testing.T) {
			runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
				inject(w)
				w.serve([]*process{w.lead}, 2*smallPacket)
				w.wantNoElection()
				slow(w, w.running(), 0)
				time.Sleep(5 * time.Second)
			})
		})
	}
}

func TestALeaderDoesNotResignIfNoOtherCanBeElected(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		runFaultyWorld(t, nodes, func(_ *testing.T, w *faultyWorld) {
			for _, p := range w.others[1:] {
				w.stop(p)
			}
			w.of(w.lead.node.id).dropsIn.Store(true)
			if nodes == 2 { // with a second voter, a slow disk causes a transfer
				w.of(w.lead.node.id).takes.Store(int64(500 * time.Millisecond))
			}
			w.serve([]*process{w.lead}, 100)
			w.wantNoElection()
		})
	}
}

func TestALeaderThatResignedVotesAndLaterCampaigns(t *testing.T) {
	runFaultyWorld(t, 3, func(_ *testing.T, w *faultyWorld) {
		w.stop(w.others[1])
		time.Sleep(time.Second)
		w.lead.resign(w.term, "test")
		w.within(5*time.Second, "new leader", w.others[0].Leads)
	})
	runFaultyWorld(t, 3, func(t *testing.T, w *faultyWorld) {
		w.stop(w.others[1])
		w.lead.resign(w.term, "test")
		w.ending.Go(func() { w.lead.advanceTime() }) // with this entry, the old leader alone can win
		time.Sleep((abstainTimeouts - 1) * DefaultHeartbeatTimeout)
		if len(w.leaders()) > 0 {
			t.Errorf("elected too early\n%s", w.describe())
		}
		w.serve(w.running(), 100)
	})
}

func TestRepeatedResignationsBecomeRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s resignation
		var got []uint64
		for second := range uint64(1000) {
			if s.begin(second + 1) {
				got = append(got, second)
			}
			time.Sleep(time.Second)
		}
		if want := []uint64{0, 10, 30, 70, 150, 310, 610, 910}; !slices.Equal(got, want) {
			t.Errorf("resigned at seconds %v, want %v", got, want)
		}
	})
}

func TestANodeWithoutFreeSpaceAsksForNoVotes(t *testing.T) {
	runFaultyWorld(t, 3, func(t *testing.T, w *faultyWorld) {
		full, voter := w.others[0], w.others[1].self.ID()
		synctest.Wait()
		full.space.level.Store(int32(spaceNone))
		err := full.transport.RequestPreVote(voter, raft.ServerAddress(voter), &raft.RequestPreVoteRequest{}, &raft.RequestPreVoteResponse{})
		if !errors.Is(err, ErrFull) {
			t.Errorf("RequestPreVote = %v, want ErrFull", err)
		}
	})
}

func TestARequestGetsASecondTimeoutOnlyWithALeader(t *testing.T) {
	runFaultyWorld(t, 3, func(t *testing.T, w *faultyWorld) {
		p := w.others[0]
		failsAfter := func(want time.Duration) {
			t.Helper()
			began := time.Now() // virtual time
			err := p.RecordEvents(t.Context(), layout.NewRequestID(), eventsOfSize(2*smallPacket))
			if took := time.Since(began); !errors.Is(err, ErrUnavailable) || took.Round(time.Second) != want {
				t.Errorf("got %v after %s, want ErrUnavailable after %s", err, took, want)
			}
		}
		w.of(p.node.id).dropsOut.Store(true)
		failsAfter(2 * DefaultTimeout)
		w.net.block(direction{w.lead.node.id, p.node.id})
		w.stop(w.others[1])
		failsAfter(DefaultTimeout)
	})
}
