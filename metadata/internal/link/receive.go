package link

import (
	"errors"

	"github.com/hashicorp/raft"
)

// This file handles incoming Raft requests.
//
// hashicorp/raft handles heartbeats outside its main loop, so that they do not wait for the disk. But the handler
// of a heartbeat with a newer term also stores that term, and this races with the main loop. The heartbeat handler
// can decide to store term 5, the main loop can then store term 6, and the handler's write can land last. The
// server has then forgotten term 6. It would vote and acknowledge entries as if term 6 had never begun. If its log
// has entries of term 6, the next start would also find a stored term that is lower than the log's, and report
// corruption.
//
// A heartbeat is therefore handled outside the main loop only if its term equals the stored term. Config.InTerm
// checks that, and keeps the term from changing while the handler runs. All other heartbeats go to the main loop,
// which is thus the only place where the term changes.

// SetHeartbeatHandler implements raft.Transport.
func (t *Transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.networkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if err := t.awaitAdmission(); err != nil {
			rpc.Respond(nil, err)
			return
		}
		beat, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if ok {
			t.cfg.Heard(raft.ServerID(beat.ID), beat.Term)
		}
		if ok && t.cfg.InTerm(beat.Term, func() { handle(rpc) }) {
			return
		}
		t.toMainLoop(rpc)
	})
}

// Consumer implements raft.Transport. It returns the channel of requests for Raft's main loop.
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

// CallElection makes this server start an election immediately, as the target of a leadership transfer does. In
// such an election, the other servers grant their votes even if they are still in contact with a leader.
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

// ErrLaterTerm rejects entries whose term is later than the term of the leader that sends them.
//
// This can happen after a leader has been deposed, while its replication goroutines are still running. They keep
// reading the local log, which by now contains the new leader's entries, and send those entries under the old
// term. A follower that stored them would have entries in its log from a term later than its own current term.
var ErrLaterTerm = errors.New("entries of a later term than their sender's")

func isOfALaterTerm(a *raft.AppendEntriesRequest) bool {
	n := len(a.Entries)
	return n > 0 && a.Entries[n-1].Term > a.Term // the last entry has the highest term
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
