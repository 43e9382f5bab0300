package metadata

import (
	"context"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// pitfalls lists the features of hashicorp/raft that this package must not use, and the reason for each.
var pitfalls = map[string]string{
	"VerifyLeader":         "counts non-voters, and answers to heartbeats sent before it was called",
	"Barrier":              "never reaches the rows: a wait for its index never ends",
	"AppliedIndex":         "is what was handed to the state machine, not what it has applied",
	"RestoreCommittedLogs": "loses the configuration, or hangs, when it starts from a long log",
	"LastContact":          "says nothing about what the leader has done since",
}

// mayUse lists the exceptions: the one file that may use a feature.
var mayUse = map[string]string{
	"LastContact":  "status.go",    // only for display
	"VerifyLeader": "elections.go", // only to wait for Raft's main loop and to learn that this node does not lead
}

// productFiles parses the files of this package, without its tests.
func productFiles(t *testing.T, set *token.FileSet) map[string]*ast.File {
	t.Helper()
	names, err := filepath.Glob("*.go")
	if len(names) == 0 {
		t.Fatalf("no source files: %v", err)
	}
	files := map[string]*ast.File{}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		if files[name], err = parser.ParseFile(set, name, nil, 0); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

func TestPitfallsAreNotUsed(t *testing.T) {
	set := token.NewFileSet()
	for name, file := range productFiles(t, set) {
		ast.Inspect(file, func(n ast.Node) bool {
			if s, ok := n.(*ast.SelectorExpr); ok && mayUse[s.Sel.Name] != name {
				if x, ok := s.X.(*ast.SelectorExpr); ok && x.Sel.Name == "raft" && pitfalls[s.Sel.Name] != "" {
					t.Errorf("%s: %s %s", set.Position(n.Pos()), s.Sel.Name, pitfalls[s.Sel.Name])
				}
				if s.Sel.Name == "FormatNewest" {
					t.Errorf("%s: FormatNewest is another format with the next Pebble, which older releases refuse", set.Position(n.Pos()))
				}
			}
			return true
		})
	}
}

// Every command must go through flushToLog, which checks that the cluster version supports it. The only exception
// is the command that raises the cluster version.
func TestCommandsHaveOneWayIntoTheLog(t *testing.T) {
	ways := map[string][]string{ // the allowed callers of each function
		"Apply":        {"proposeBatch"},
		"proposeBatch": {"RaiseVersion", "advanceTime", "becomeReady", "flushToLog"}, // advanceTime and becomeReady propose empty batches
	}
	set := token.NewFileSet()
	found := map[string][]string{}
	for _, file := range productFiles(t, set) {
		for _, d := range file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			ast.Inspect(f, func(n ast.Node) bool {
				s, ok := n.(*ast.SelectorExpr)
				if !ok {
					return true
				}
				x, of := s.X.(*ast.SelectorExpr)
				if s.Sel.Name == "proposeBatch" || strings.HasPrefix(s.Sel.Name, "Apply") && of && x.Sel.Name == "raft" {
					found[s.Sel.Name] = append(found[s.Sel.Name], f.Name.Name)
				}
				return true
			})
		}
	}
	for _, callers := range found {
		slices.Sort(callers)
	}
	if !maps.EqualFunc(found, ways, slices.Equal) {
		t.Errorf("into the log lead %v, want %v", found, ways)
	}
}

// A follower normally learns of a commit with the leader's next entries, but an idle cluster has none. A read
// after a write must cost only one extra message, not a timeout.
func TestPitfallIdleFollowerHearsOfACommitAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		const delay = time.Millisecond
		w.net.setWeather(weather{delay: delay})
		w.form(3)
		var reads []time.Duration
		for range 100 {
			time.Sleep(time.Second)
			lead := w.leaders()[0]
			ref := newUpload(t, lead, "b", "k")
			for _, p := range w.running() {
				begun := time.Now()
				if _, err := p.Upload(t.Context(), ref); err != nil {
					t.Errorf("Upload = %v", err)
				}
				reads = append(reads, time.Since(begun))
			}
		}
		slices.Sort(reads)
		// The request, the leader's round trip and the response; the commit notice travels in parallel.
		if usual := reads[len(reads)*9/10]; usual > 4*delay {
			t.Errorf("a tenth of the reads took %s or more, want at most %s", usual, 4*delay)
		}
		// A notice may also need a new connection, or wait for an earlier message.
		if longest, most := slices.Max(reads), w.theLeader().cfg.CommitTimeout/2; longest > most {
			t.Errorf("a read took %s, want at most %s", longest, most)
		}
		w.close()
	})
}

// The first write after an idle period may find that the leader's connections are broken.
func TestAnEntryThatWasLostIsSentAgainSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQuietWorld(t, 3)
		for range 10 {
			time.Sleep(7 * time.Second)
			lead, began := w.theLeader(), time.Now()
			for _, p := range w.running() {
				p.transport.HangUp()
			}
			newUpload(t, lead, "b", "k")
			if took := time.Since(began); took > 2*lead.cfg.HeartbeatTimeout {
				t.Errorf("a write took %s", took)
			}
		}
		w.close()
	})
}

// A leader that can reach only non-voters must not serve reads, whatever term those non-voters report.
func TestPitfallNonVotersConfirmNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		opened := 0
		w.tune = func(c *Config) {
			if opened++; opened == 2 { // this node will be deposed, and must not notice that through a timeout
				c.HeartbeatTimeout = time.Hour
			}
		}
		w.form(4)
		old := w.nodes[1].up()
		if lead := w.leaders()[0]; lead != old {
			transfer := lead.raft.LeadershipTransferToServer(old.self.ID(), old.self.Address())
			if err := lead.await(t.Context(), func() raft.Future { return transfer }); err != nil {
				t.Fatalf("transfer leadership: %v", err)
			}
			w.within(time.Minute, "leader that is slow to notice", func() bool { _, ok := old.leads(); return ok })
		}
		var with, without []*virtualNode
		var nonVoter *process
		for _, p := range w.running() {
			switch votes := slices.Contains(old.voterIDs(), p.node.id); {
			case p == old:
				with = append(with, p.node)
			case !votes:
				with, nonVoter = append(with, p.node), p
			default:
				without = append(without, p.node)
			}
		}
		if nonVoter == nil || len(without) != 2 {
			t.Fatalf("%d nodes without the leader, non-voter %v", len(without), nonVoter)
		}
		var links []direction
		for _, a := range with {
			for _, b := range without {
				links = append(links, direction{a.id, b.id}, direction{b.id, a.id})
			}
		}
		heal := w.net.block(links...)
		other := without[0].up()
		ref := newUpload(t, other, "b", "k") // committed by a new leader
		if _, ok := old.leads(); !ok {
			t.Fatal("the deposed leader has noticed; the test shows nothing")
		}
		for _, p := range []*process{old, nonVoter} {
			if _, err := p.Upload(t.Context(), ref); !errors.Is(err, ErrUnavailable) {
				t.Errorf("Upload on the wrong side = %v, want ErrUnavailable", err)
			}
		}
		heal()
		w.close()
	})
}

func (p *Raft) voterIDs() (ids []layout.NodeID) {
	for _, s := range p.servers() {
		if s.Suffrage == raft.Voter {
			ids = append(ids, codec.NodeOf(s.ID))
		}
	}
	return ids
}

// Raft may leave futures pending when it shuts down. All callers must still return, and the synctest bubble checks
// that no goroutine keeps waiting for such a future.
func TestPitfallShutdownLeavesNoCallerWaiting(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed, 1)
			w.net.setWeather(weather{delay: time.Millisecond})
			w.form(3)
			var callers sync.WaitGroup
			for _, p := range w.running() {
				for range 32 {
					callers.Go(func() {
						for {
							err := p.CreateUpload(t.Context(), Upload{UploadRef: UploadRef{Bucket: "b", Key: "k", ID: layout.NewUploadID()}})
							if err == nil {
								_, err = p.Bucket(t.Context(), "b")
							}
							if errors.Is(err, ErrUnavailable) {
								return
							}
							if err != nil {
								t.Errorf("in flight at Close: %v, want ErrUnavailable", err)
								return
							}
						}
					})
				}
			}
			time.Sleep(100*time.Millisecond + time.Duration(seed)*137*time.Microsecond)
			w.close()
			callers.Wait()
		})
	}
}

// A forwarded command that was delayed since an earlier term must not take effect, because its sender has since
// retried with another leader.
func TestCommandsOfAnotherTermAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(3)
		lead := w.leaders()[0]
		term := lead.raft.CurrentTerm()
		for _, of := range []uint64{term - 1, term, term + 1} {
			cmd, err := catalog.EncodeCommand(bucketCommand("late"))
			if err != nil {
				t.Fatal(err)
			}
			q := request{kind: messagePropose, cluster: w.id, to: lead.self, term: of, commands: [][]byte{cmd.Command}}
			b, err := codec.Encode(q.code)
			if err != nil {
				t.Fatal(err)
			}
			var a response
			if b, err = lead.HandlePropose(t.Context(), b); err != nil || codec.Decode(b, a.code) != nil {
				t.Fatalf("HandlePropose = %v", err)
			}
			if accepted := a.status == statusOK; accepted != (of == term) {
				t.Errorf("a command of term %d in term %d: status %d", of, term, a.status)
			}
		}
		w.close()
	})
}

// A caller that arrives during a round gets the result of the next round. The current round may have begun before
// a write that was acknowledged before the caller arrived.
func TestRoundsAnswerOnlyWhatWasAskedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		var asked atomic.Int64
		r := newRounds(ctx, &wg, func(context.Context) (int, error) {
			n := int(asked.Add(1))
			time.Sleep(time.Second)
			return n, nil
		})
		want := func(n int) {
			if got, err := r.join(ctx); err != nil || got != n {
				t.Errorf("join = %d, %v; want the answer of round %d", got, err, n)
			}
		}
		wg.Go(func() { want(1) })
		time.Sleep(lateRound / 2)
		for range 3 {
			wg.Go(func() { want(2) })
		}
		time.Sleep(time.Minute)
		want(3)
		cancel()
		wg.Wait()
	})
}

// If the leader's monotonic clock goes backwards, registry time stops until the clock has caught up. It must not
// wrap around.
func TestAClockThatGoesBackStopsRegistryTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(3)
		lead := w.leaders()[0]
		before := lead.Now()
		lead.node.jump.Add(-int64(time.Hour))
		time.Sleep(time.Minute)
		if now := lead.Now(); now < before || now > before+layout.RegistryTime(time.Minute.Milliseconds()) {
			t.Errorf("registry time went from %d to %d in a minute", before, now)
		}
		lead.node.jump.Add(int64(time.Hour))
		time.Sleep(time.Minute)
		if now := lead.Now(); now <= before {
			t.Errorf("registry time is still %d", now)
		}
		w.close()
	})
}
