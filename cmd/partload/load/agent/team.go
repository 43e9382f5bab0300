package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/child"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// maxSilence is how long an agent may be silent before its command is killed.
const maxSilence = time.Minute

// Team is a group of agents that share one run. It has the same methods as load.Load.
type Team struct {
	members []*member
	wg      sync.WaitGroup
}

type member struct {
	sender
	input   io.Closer
	answers chan message // closed when the command has ended
	ended   error        // why the command ended; set before answers is closed
	total   atomic.Pointer[message]
}

// Start runs each command in a shell and sends it a share of the run to prepare. The ledger may be nil. Stderr must be
// safe for concurrent use. The caller must call Prepare next, and CleanUp last.
func Start(commands []string, cfg load.Config, book ledger.Recorder, stderr io.Writer) (*Team, error) {
	t := &Team{}
	for _, command := range commands {
		if err := t.start(command, book, stderr); err != nil {
			t.dismiss()
			return nil, err
		}
	}
	for i, m := range t.members {
		m.send(message{Is: prepare, N: protocol, Config: new(cfg.Split(i, len(commands))), Ledger: book != nil})
	}
	return t, nil
}

func (t *Team) start(command string, book ledger.Recorder, stderr io.Writer) error {
	cmd := child.Shell(command) // it does not get the terminal's interrupt, and can still report
	cmd.Stderr, cmd.WaitDelay = stderr, time.Second
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := cmp.Or(inErr, outErr); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	m := &member{sender: sender{w: in}, input: in, answers: make(chan message, 3)}
	t.members = append(t.members, m)
	t.wg.Go(func() {
		defer close(m.answers)
		var silent atomic.Bool
		watchdog := time.AfterFunc(maxSilence, func() {
			silent.Store(true)
			_ = child.Kill(cmd) // it may have ended
			out.Close()
		})
		defer watchdog.Stop()
		err := m.listen(newDecoder(out), book, watchdog)
		if silent.Load() {
			err = fmt.Errorf("it did not respond for %s", maxSilence)
		}
		in.Close()
		out.Close()
		m.ended = fmt.Errorf("%q ended early: %w", command, errors.Join(err, cmd.Wait()))
	})
	return nil
}

func (m *member) listen(messages *decoder, book ledger.Recorder, watchdog *time.Timer) error {
	for {
		var said message
		if err := messages.Decode(&said); err != nil {
			return err
		}
		watchdog.Reset(maxSilence)
		switch {
		case said.Is == done && len(m.answers) < cap(m.answers):
			m.answers <- said
		case said.Is == total:
			m.total.Store(&said)
		case said.Is == intent && book != nil:
			n, err := book.Begin(said.Intent)
			m.send(message{Is: noted, N: n}.with(err))
		case said.Is == outcome && book != nil:
			if err := book.End(said.N, said.Outcome); err != nil {
				return err
			}
		default:
			return errors.New("it is not a partload agent")
		}
	}
}

func (t *Team) tell(said message) {
	for _, m := range t.members {
		m.send(said)
	}
}

// await waits until all agents have finished a phase. If one fails, it stops the others.
func (t *Team) await(ctx context.Context) ([]*report.Report, error) {
	defer context.AfterFunc(ctx, func() { t.tell(message{Is: interrupt}) })()
	reports := make([]*report.Report, len(t.members))
	var g errgroup.Group
	for i, m := range t.members {
		g.Go(func() error {
			answer, alive := <-m.answers
			if !alive {
				answer = answer.with(m.ended)
			}
			if reports[i] = answer.Report; answer.err() == nil {
				return nil
			}
			t.Stop("error")
			return fmt.Errorf("agent %d: %w", i+1, answer.err())
		})
	}
	err := g.Wait()
	return slices.DeleteFunc(reports, func(r *report.Report) bool { return r == nil }), err
}

// Prepare returns when all agents are ready.
func (t *Team) Prepare(ctx context.Context) error {
	_, err := t.await(ctx)
	return err
}

// Measure starts all agents at once and merges their reports. The result is nil if no agent has a report.
func (t *Team) Measure(ctx context.Context) (*report.Report, error) {
	began := time.Now()
	t.tell(message{Is: measure})
	reports, err := t.await(ctx)
	if len(reports) == 0 {
		return nil, err
	}
	r := reports[0]
	for _, other := range reports[1:] {
		r.Add(other)
	}
	r.Began = began.Add(time.Duration(r.WarmUp.Seconds * float64(time.Second))) // use the local clock, as the times of faults do
	r.Sum()
	return r, err
}

// CleanUp tells the agents to clean up, and waits for them to exit.
func (t *Team) CleanUp(ctx context.Context) error {
	defer t.dismiss()
	t.tell(message{Is: cleanUp})
	_, err := t.await(ctx)
	return err
}

func (t *Team) dismiss() {
	for _, m := range t.members {
		m.input.Close()
	}
	t.wg.Wait()
}

// Stop ends the measurement.
func (t *Team) Stop(reason string) { t.tell(message{Is: stop, Text: reason}) }

// SetLeader tells the agents which endpoint is the leader.
func (t *Team) SetLeader(node int) { t.tell(message{Is: leader, N: int64(node)}) }

// Total returns the sum of the agents' latest totals.
func (t *Team) Total() (_ report.Point, findings int64) {
	var all report.Line
	for _, m := range t.members {
		if said := m.total.Load(); said != nil {
			all, findings = append(all, said.Total), findings+said.N
		}
	}
	return all.Sum(), findings
}
