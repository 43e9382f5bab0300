package link

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Raft answers heartbeats beside its main loop, so that they wait for no disk.
// But one of a term that is new here begins that term, just as the main loop
// may be beginning another: it has decided on the higher one of two that come
// at once, and stores the lower one after it. A server that forgot a term votes
// and acknowledges as if it had never begun, for a leader that it had left, and
// after its log has gone on, its vote looks damaged.
//
// So only a heartbeat of the term that is stored already is answered beside the
// main loop, and the term stays while it is. The others wait for the main loop,
// which alone changes the term.

// SetHeartbeatHandler implements raft.Transport.
func (t *Transport) SetHeartbeatHandler(answer func(raft.RPC)) {
	t.networkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if err := t.awaitAdmission(); err != nil {
			rpc.Respond(nil, err)
			return
		}
		beat, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if ok {
			t.cfg.Heard(raft.ServerID(beat.ID), beat.Term)
		}
		if ok && t.cfg.InTerm(beat.Term, func() { answer(rpc) }) {
			return
		}
		t.toMainLoop(rpc)
	})
}

// Consumer implements raft.Transport: what Raft's main loop gets.
func (t *Transport) Consumer() <-chan raft.RPC { return t.consumer() }

func (t *Transport) consume() <-chan raft.RPC {
	received := t.networkTransport.Consumer()
	t.forwarding.Go(func() {
		for {
			select {
			case rpc := <-received:
				if a, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
					t.cfg.Heard(raft.ServerID(a.ID), a.Term)
				}
				t.toMainLoop(rpc)
			case <-t.done:
				return
			}
		}
	})
	return t.toRaft
}

// CallElection has Raft stand for election at once, as if its leader had handed over to
// it: the others vote though they may still follow somebody.
func (t *Transport) CallElection() {
	t.toMainLoop(raft.RPC{
		Command:  &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}},
		RespChan: make(chan raft.RPCResponse, 1),
	})
}

func (t *Transport) toMainLoop(rpc raft.RPC) {
	if err := t.awaitAdmission(); err != nil {
		rpc.Respond(nil, err)
		return
	}
	if a, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
		if err := t.refuse(a); err != nil {
			rpc.Respond(nil, err)
			return
		}
	}
	if err := t.checkCandidate(rpc.Command); err != nil {
		rpc.Respond(nil, err)
		return
	}
	t.hideCandidate(rpc.Command)
	select {
	case t.toRaft <- rpc:
	case <-t.done:
		rpc.Respond(nil, raft.ErrTransportShutdown)
	}
}

// ErrLaterTerm refuses entries of a later term than that of the leader who sends them.
//
// A leader that has lost its office may still be sending: it reads on in its log,
// where the next leader's entries are by now, and sends them in its own term. Who
// stored them would have a log of a term that it never began.
var ErrLaterTerm = errors.New("entries of a later term than their sender's")

func isOfALaterTerm(a *raft.AppendEntriesRequest) bool {
	n := len(a.Entries)
	return n > 0 && a.Entries[n-1].Term > a.Term // terms ascend
}

func (t *Transport) refuse(a *raft.AppendEntriesRequest) error {
	if isOfALaterTerm(a) {
		return ErrLaterTerm
	}
	return t.cfg.Check(a.Entries)
}

// Close implements raft.WithClose.
func (t *Transport) Close() error { return t.close() }

func (t *Transport) end() error {
	close(t.done)
	err := t.networkTransport.Close()
	t.forwarding.Wait()
	t.lanes.close()
	t.beats.close()
	t.commits.close()
	return err
}
