package link

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
)

// networkTransport lists the interfaces that Raft looks for in a transport. Without WithPreVote, Raft would
// silently hold elections without a pre-vote phase.
type networkTransport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// Transport wraps the network transport of hashicorp/raft, and works around problems of that library in these
// ways:
//
//   - When an append fails, Transport does not return the error yet. It waits until a heartbeat reaches the
//     member, and then retries the append. Heartbeats continue meanwhile, because Raft sends them from a separate
//     goroutine. This avoids the library's exponential backoff after a failed append, which lasts up to ten
//     seconds and cannot be interrupted. A member that comes back after an outage could otherwise go without
//     entries for that long. Transport also retries failed heartbeats itself, because the library backs off after
//     those too.
//   - Transport sends no heartbeats or entries while this node's disk is stuck. Without this rule, a leader that
//     cannot append would stay leader forever: its heartbeats need no disk, and its main loop, which could
//     transfer leadership, is blocked in the append.
//   - Transport does not send a voter the entry that makes it a non-voter (its demotion) until that entry is
//     committed; see delayDemotion.
//   - Transport passes heartbeats that could change the term to Raft's main loop, and rejects entries from a later
//     term than their sender's; see receive.go.
//   - Transport lets a server vote for a candidate that is not a voter in the server's own configuration; see
//     election.go.
type Transport struct {
	networkTransport
	cfg     Config
	ctx     context.Context // canceling it ends all waits
	streams *streams
	beats   *heartbeatSender
	lanes   *lanes
	commits *commitNotifier

	consumer   func() <-chan raft.RPC
	toRaft     chan raft.RPC
	done       chan struct{} // closed by Close
	close      func() error
	forwarding sync.WaitGroup

	mu      sync.Mutex
	reached map[raft.ServerID]chan struct{} // guarded by mu; each channel is closed by the next successful heartbeat to its member
}

// New returns the transport for one server. Canceling ctx ends all waits and retries.
func New(ctx context.Context, cfg Config) *Transport {
	s := newStreams(cfg)
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: s,
		// Keep up to two idle connections to each member, one for heartbeats and one for appends. Each further
		// connection would cost a 256 KiB buffer at each end.
		MaxPool: 2,
		Timeout: CallTimeout,
		Logger:  cfg.Logger,
	})
	network.TimeoutScale = snapshotTimeoutScale
	spares := make([]networkTransport, spareLanes)
	for i := range spares {
		spares[i] = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: dialOnly{s, make(chan struct{})}, MaxPool: 1, Timeout: CallTimeout, Logger: cfg.Logger,
		})
	}
	t := newTransport(ctx, network, cfg, spares...)
	t.streams = s
	return t
}

func newTransport(ctx context.Context, inner networkTransport, cfg Config, spares ...networkTransport) *Transport {
	t := &Transport{
		networkTransport: inner, cfg: cfg, ctx: ctx,
		beats:  &heartbeatSender{cfg: cfg, inFlight: map[raft.ServerID]*pendingHeartbeat{}},
		lanes:  &lanes{cfg: cfg, transports: append([]networkTransport{inner}, spares...), routes: map[raft.ServerID]*route{}},
		toRaft: make(chan raft.RPC), done: make(chan struct{}), reached: map[raft.ServerID]chan struct{}{},
	}
	t.commits = &commitNotifier{cfg: cfg, members: map[raft.ServerID]*memberProgress{}, send: t.tellCommit}
	t.consumer, t.close = sync.OnceValue(t.consume), sync.OnceValue(t.end)
	return t
}

// HangUp closes all incoming connections, which aborts stalled messages. The peers will reconnect.
func (t *Transport) HangUp() { t.streams.hangUp() }

// AppendEntries implements raft.Transport.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		return t.heartbeat(id, target, args, resp)
	}
	if err := t.waitWhileStuck(); err != nil {
		return err
	}
	trim(args)
	if err := t.delayDemotion(id, args); err != nil {
		return err
	}
	// If the append fails, it is retried once a successful heartbeat has closed the channel `reached`. Get the
	// channel before the append, so that a heartbeat that succeeds during the append counts too.
	reached := t.nextHeartbeat(id)
	err := t.networkTransport.AppendEntries(id, target, args, resp)
	if err != nil && t.awaitHeartbeat(reached, args.Term, id) {
		err = t.networkTransport.AppendEntries(id, target, args, resp)
	}
	if err != nil {
		return err
	}
	t.noteAck(id, args, resp)
	return nil
}

// TellCommit arranges for a member to learn soon that the entries up to index are committed, unless it knows
// already. It does not block.
func (t *Transport) TellCommit(id raft.ServerID, index uint64) { t.commits.tell(id, index) }

var errRefused = errors.New("the member refused the request")

func (t *Transport) tellCommit(id raft.ServerID, args *raft.AppendEntriesRequest) error {
	var resp raft.AppendEntriesResponse
	err := t.networkTransport.AppendEntries(id, raft.ServerAddress(id), args, &resp)
	if err == nil && !resp.Success {
		err = errRefused
	}
	return err
}

// noteAck records how much of the log a member has stored, if resp reports success.
func (t *Transport) noteAck(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	if resp.Success {
		t.commits.acknowledged(id, args)
		t.cfg.Stored(id, args.PrevLogEntry+uint64(len(args.Entries)), args.Term)
	}
}

// InstallSnapshot implements raft.Transport.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if args.LastLogTerm > args.Term {
		return ErrLaterTerm
	}
	reached := t.nextHeartbeat(id)
	end := func(bool) {}
	if t.cfg.Sending != nil {
		end = t.cfg.Sending()
	}
	err := t.networkTransport.InstallSnapshot(id, target, args, resp, data)
	end(err == nil && resp.Success)
	if err != nil {
		t.awaitHeartbeat(reached, args.Term, id)
	}
	return err
}

// RequestPreVote implements raft.WithPreVote.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := t.awaitAdmission(); err != nil {
		return err
	}
	if err := t.checkCandidate(args); err != nil {
		return err
	}
	if t.cfg.MayCampaign != nil {
		if err := t.cfg.MayCampaign(); err != nil {
			return err
		}
	}
	return t.networkTransport.RequestPreVote(id, target, args, resp)
}

// RequestVote implements raft.Transport.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.awaitAdmission(); err != nil {
		return err
	}
	if err := t.checkCandidate(args); err != nil {
		return err
	}
	return t.networkTransport.RequestVote(id, target, args, resp)
}

// awaitAdmission blocks until the channel Config.Admitted is closed, which allows this server to take part in
// Raft. It returns an error if the transport shuts down first.
func (t *Transport) awaitAdmission() error {
	select {
	case <-t.cfg.Admitted:
		return nil
	case <-t.done:
	case <-t.ctx.Done():
	}
	return raft.ErrTransportShutdown
}

// isHeartbeat reports whether a request is a heartbeat, by the same criteria as Raft's own transport.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.Term != 0 && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

func (t *Transport) nextHeartbeat(id raft.ServerID) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reached[id] == nil {
		t.reached[id] = make(chan struct{})
	}
	return t.reached[id]
}

func (t *Transport) markReached(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reached[id] != nil {
		close(t.reached[id])
		delete(t.reached, id)
	}
}

// pollInterval is how often a waiting call rechecks whether this server is still the leader, or whether its disk
// is still stuck.
const pollInterval = 50 * time.Millisecond

// awaitHeartbeat waits until a successful heartbeat closes the given channel, and then returns true. It returns
// false if this server stops being the member's leader in the given term, or shuts down.
func (t *Transport) awaitHeartbeat(reached <-chan struct{}, term uint64, id raft.ServerID) bool {
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for t.cfg.ReplicatesTo(term, id) {
		select {
		case <-reached:
			return true
		case <-poll.C:
		case <-t.ctx.Done():
			return false
		}
	}
	return false
}

// waitWhileStuck blocks while Config.Stuck reports true.
func (t *Transport) waitWhileStuck() error {
	for t.cfg.Stuck() {
		if err := tick.Sleep(t.ctx, pollInterval); err != nil {
			return err
		}
	}
	return nil
}

var errDemotionPending = errors.New("the demotion is not committed yet")

// delayDemotion blocks a request with a configuration entry in which the receiving member is a non-voter, until
// that entry is committed. The commit does not need the member's acknowledgement, because the member is not a
// voter in the new configuration.
//
// The delay matters if this leader fails before the commit. Servers that lack the entry still use the old
// configuration, and may need the member's vote to elect a leader. If the member had stored the entry, it would
// refuse to vote for those servers, because their logs are shorter. As a non-voter, it would not become a
// candidate either.
//
// As an exception, delayDemotion does not block if the entry is from an earlier term and a later configuration has
// made the member a voter again. Raft creates a configuration only after the previous one is committed, so the
// entry is committed, even if this leader does not know that yet. The leader may need this member's
// acknowledgement to advance its commit index, so waiting could deadlock.
//
// That exception must not apply to an entry of the current term. Raft may send a new configuration just before
// Config.Servers reports it, so the member could wrongly appear to be a voter still. An entry of the current term
// also needs no exception, because the leader knows whether its own entries are committed.
func (t *Transport) delayDemotion(id raft.ServerID, args *raft.AppendEntriesRequest) error {
	entry := lastDemotion(id, args.Entries)
	if entry == nil || entry.Term < args.Term && slices.ContainsFunc(t.cfg.Servers(), func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Voter }) {
		return nil
	}
	poll := time.NewTicker(commitPollInterval)
	defer poll.Stop()
	for t.cfg.Committed() < entry.Index {
		select {
		case <-poll.C:
		case <-t.ctx.Done():
			return errDemotionPending
		}
		if !t.cfg.ReplicatesTo(args.Term, id) {
			return errDemotionPending
		}
	}
	return nil
}

// commitPollInterval is how often delayDemotion checks the commit index. A commit takes a few milliseconds.
const commitPollInterval = time.Millisecond

// lastDemotion returns the last configuration entry in which the member is a non-voter, or nil if there is none.
func lastDemotion(id raft.ServerID, entries []*raft.Log) (last *raft.Log) {
	for _, e := range entries {
		if e.Type != raft.LogConfiguration {
			continue
		}
		if slices.ContainsFunc(raft.DecodeConfiguration(e.Data).Servers, func(s raft.Server) bool {
			return s.ID == id && s.Suffrage != raft.Voter
		}) {
			last = e
		}
	}
	return last
}
