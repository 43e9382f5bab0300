// Package agent distributes a load test over processes on other machines. A Team starts each agent
// with a command and exchanges JSON lines over its standard input and output. Serve is the agent's
// side.
//
// No port is opened. An agent exits when its input ends, so it cannot outlive its team. The team
// keeps the only ledger, and an agent sends a write only after the team has recorded the intent.
package agent

import (
	"encoding/json"
	"errors"
	"io"
	"sync"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// protocol is the protocol version. Increase it when any message changes, including load.Config.
const protocol = 1

// Messages from a team to an agent. The agent replies to each of the first three with done.
const (
	prepare   = "prepare" // N is the protocol version
	measure   = "measure"
	cleanUp   = "clean-up"
	stop      = "stop" // Text is the reason
	interrupt = "interrupt"
	leader    = "leader" // N is the leader's endpoint
	noted     = "noted"  // N is the number of the oldest unconfirmed intent, or Text is an error
)

// Messages from an agent to its team.
const (
	done    = "done"  // Text is an error
	total   = "total" // N is the number of findings
	intent  = "intent"
	outcome = "outcome" // N is the number of the intent
)

type message struct {
	Is      string         `json:"is"`
	N       int64          `json:"n,omitempty"`
	Text    string         `json:"text,omitempty"`
	Config  *load.Config   `json:"config,omitempty"`
	Ledger  bool           `json:"ledger,omitempty"`
	Intent  ledger.Intent  `json:"intent,omitzero"`
	Outcome ledger.Outcome `json:"outcome,omitzero"`
	Total   report.Point   `json:"total,omitzero"`
	Report  *report.Report `json:"report,omitempty"`
}

func (m message) with(err error) message {
	if err != nil {
		m.Text = err.Error()
	}
	return m
}

func (m message) err() error {
	if m.Text == "" {
		return nil
	}
	return errors.New(m.Text)
}

// sender writes messages from any goroutine.
type sender struct {
	mu sync.Mutex
	w  io.Writer
}

// send ignores errors, because the reader of the other direction detects a broken pipe.
func (s *sender) send(m message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	json.NewEncoder(s.w).Encode(m)
}
