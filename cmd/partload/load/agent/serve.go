package agent

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
)

var errTeamGone = errors.New("the run that started this agent is gone")

// server is an agent's end of the pipe, and the ledger of its run.
type server struct {
	sender
	run    *load.Load
	phases chan string   // closed at the end of the input
	gone   chan struct{} // closed at the end of the input

	order   sync.Mutex // keeps the waiting queue in the order in which the intents are sent
	waiting chan chan message
}

// maxWaiting limits the intents that the team has not confirmed yet.
const maxWaiting = 4096

// Serve runs the share of a load test that a team sends. It returns at the end of the input.
func Serve(ctx context.Context, in io.Reader, out io.Writer) (err error) {
	s := &server{sender: sender{w: out}, phases: make(chan string, 2), gone: make(chan struct{}), waiting: make(chan chan message, maxWaiting)}
	messages := newDecoder(in)
	var first message
	if err := messages.Decode(&first); err != nil || first.Is != prepare || first.N != protocol || first.Config == nil {
		return errors.New("an agent is started by --agent of a partload of the same release")
	}
	var book ledger.Recorder
	if first.Ledger {
		book = s
	}
	if s.run, err = load.New(*first.Config, book); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.listen(messages, cancel) })
	wg.Go(s.tellTotals)
	s.send(message{Is: done}.with(s.run.Prepare(ctx)))
	if <-s.phases == measure {
		r, err := s.run.Measure(ctx)
		s.send(message{Is: done, Report: r}.with(err))
		<-s.phases
	}
	s.send(message{Is: done}.with(s.run.CleanUp(ctx)))
	return nil
}

func (s *server) listen(messages *decoder, cancel func()) {
	defer close(s.phases)
	defer close(s.gone)
	defer cancel()
	for {
		var m message
		if messages.Decode(&m) != nil {
			return
		}
		switch m.Is {
		case measure, cleanUp:
			s.phases <- m.Is
		case stop:
			s.run.Stop(m.Text)
		case interrupt:
			cancel()
		case leader:
			s.run.SetLeader(int(m.N))
		case noted:
			<-s.waiting <- m
		}
	}
}

// tellTotals sends the current totals, which also serve as the agent's heartbeat.
func (s *server) tellTotals() {
	for tick := time.Tick(time.Second / 2); ; {
		select {
		case <-s.gone:
			return
		case <-tick:
			sum, findings := s.run.Total()
			s.send(message{Is: total, Total: sum, N: findings})
		}
	}
}

// Begin implements ledger.Recorder.
func (s *server) Begin(i ledger.Intent) (int64, error) {
	answer := make(chan message, 1)
	s.order.Lock()
	select {
	case s.waiting <- answer:
		s.send(message{Is: intent, Intent: i})
	case <-s.gone:
	}
	s.order.Unlock()
	select {
	case m := <-answer:
		return m.N, m.err()
	case <-s.gone:
		return 0, errTeamGone
	}
}

// End implements ledger.Recorder. It does not wait for the team: a lost outcome only leaves a write ambiguous, and
// messages arrive in order.
func (s *server) End(n int64, o ledger.Outcome) error {
	s.send(message{Is: outcome, N: n, Outcome: o})
	return nil
}
