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

// networkTransport is what a transport must be for Raft to use it in full:
// without WithPreVote it would silently hold elections the old way.
type networkTransport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// Transport is a network transport with patience. Raft pauses after each failed
// attempt to bring a member up to date, twice as long every time, up to ten
// seconds, and nothing ends such a pause: a member that was away for half a
// minute would be left without entries for as long as that after its return.
// So a failed attempt ends only once a heartbeat has reached the member again.
// Raft sends those from elsewhere, and hears of no failure there either.
//
// It keeps silent while this node's disk is stuck: a leader that cannot append
// would otherwise be followed for ever, for its heartbeats need no disk, and
// its main loop, which might hand over, waits in the append.
//
// It also keeps from a voter that it loses its vote until that is certain (see
// hold), keeps heartbeats from changing the term and entries from coming in
// another than theirs (see heartbeat.go), and lets voters elect whom they do not
// know (see ballot.go).
type Transport struct {
	networkTransport
	cfg     Config
	ctx     context.Context // of the registry; ends all waiting
	streams *streams
	beats   *leaderBeats
	lanes   *lanes
	commits *commits

	consumer   func() <-chan raft.RPC
	toRaft     chan raft.RPC
	done       chan struct{} // closed by Close
	close      func() error
	forwarding sync.WaitGroup

	mu      sync.Mutex
	reached map[raft.ServerID]chan struct{} // closed by the next heartbeat that arrives
}

// New returns the transport of one server. Its waiting ends with ctx.
func New(ctx context.Context, cfg Config) *Transport {
	s := newStreams(cfg)
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  s,
		MaxPool: 2, // for a heartbeat and an append; each has 256 KiB of buffer at both ends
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
		beats:  &leaderBeats{cfg: cfg, way: map[raft.ServerID]*leaderBeat{}},
		lanes:  &lanes{cfg: cfg, transports: append([]networkTransport{inner}, spares...), routes: map[raft.ServerID]*route{}},
		toRaft: make(chan raft.RPC), done: make(chan struct{}), reached: map[raft.ServerID]chan struct{}{},
	}
	t.commits = &commits{cfg: cfg, of: map[raft.ServerID]*knowledge{}, send: t.tellCommit}
	t.consumer, t.close = sync.OnceValue(t.consume), sync.OnceValue(t.end)
	return t
}

// HangUp closes the connections that others opened; they open new ones.
func (t *Transport) HangUp() { t.streams.hangUp() }

// AppendEntries implements raft.Transport.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		return t.heartbeat(id, target, args, resp)
	}
	if err := t.silence(); err != nil {
		return err
	}
	trim(args)
	if err := t.hold(id, args); err != nil {
		return err
	}
	reached := t.nextReach(id) // one that arrives while we fail counts
	err := t.networkTransport.AppendEntries(id, target, args, resp)
	if err != nil && t.await(reached, args.Term, id) {
		err = t.networkTransport.AppendEntries(id, target, args, resp)
	}
	if err != nil {
		return err
	}
	t.noteAck(id, args, resp)
	return nil
}

// TellCommit has a member hear soon that entries up to index are committed, unless it knows.
// It returns at once.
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

// noteAck tells what a member has, if it took entries, or has those before them.
func (t *Transport) noteAck(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	if resp.Success {
		t.commits.took(id, args)
		t.cfg.Stored(id, args.PrevLogEntry+uint64(len(args.Entries)), args.Term)
	}
}

// InstallSnapshot implements raft.Transport.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if args.LastLogTerm > args.Term {
		return ErrLaterTerm
	}
	reached := t.nextReach(id)
	end := func(bool) {}
	if t.cfg.Sending != nil {
		end = t.cfg.Sending()
	}
	err := t.networkTransport.InstallSnapshot(id, target, args, resp, data)
	end(err == nil && resp.Success)
	if err != nil {
		t.await(reached, args.Term, id)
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

// awaitAdmission returns nil once this server may take part.
func (t *Transport) awaitAdmission() error {
	select {
	case <-t.cfg.Admitted:
		return nil
	case <-t.done:
	case <-t.ctx.Done():
	}
	return raft.ErrTransportShutdown
}

// isHeartbeat tells heartbeats as Raft's own transport does.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.Term != 0 && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

func (t *Transport) nextReach(id raft.ServerID) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reached[id] == nil {
		t.reached[id] = make(chan struct{})
	}
	return t.reached[id]
}

func (t *Transport) reach(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reached[id] != nil {
		close(t.reached[id])
		delete(t.reached, id)
	}
}

// patienceLook is how often a failed attempt looks whether it is still worth
// while to be patient.
const patienceLook = 50 * time.Millisecond

// await waits until a member is reached. It returns false if there is no use in it any more.
func (t *Transport) await(reached <-chan struct{}, term uint64, id raft.ServerID) bool {
	look := time.NewTicker(patienceLook)
	defer look.Stop()
	for t.cfg.BringsUp(term, id) {
		select {
		case <-reached:
			return true
		case <-look.C:
		case <-t.ctx.Done():
			return false
		}
	}
	return false
}

// silence waits for as long as the disk is stuck.
func (t *Transport) silence() error {
	for t.cfg.Stuck() {
		if err := tick.Sleep(t.ctx, patienceLook); err != nil {
			return err
		}
	}
	return nil
}

var errHeld = errors.New("the demotion is not committed yet")

// hold waits until a configuration in which the member has no vote is
// committed. The member's vote is not needed for that, but it may be needed
// to elect the next leader, should this one be lost before: a member that had
// the configuration would neither vote for a voter whose log lacks it, nor, not
// being a voter in it, stand itself.
//
// One that has a vote in the latest configuration loses none by an entry of an earlier
// leader: that is older, and so committed, whether this one knows that yet or not. It may
// need this very member to find out. Of its own entries a leader knows; and for a moment
// Raft sends a configuration that it does not call its latest yet.
func (t *Transport) hold(id raft.ServerID, args *raft.AppendEntriesRequest) error {
	entry := unseats(id, args.Entries)
	if entry == nil || entry.Term < args.Term && slices.ContainsFunc(t.cfg.Servers(), func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Voter }) {
		return nil
	}
	look := time.NewTicker(holdLook)
	defer look.Stop()
	for t.cfg.Committed() < entry.Index {
		select {
		case <-look.C:
		case <-t.ctx.Done():
			return errHeld
		}
		if !t.cfg.BringsUp(args.Term, id) {
			return errHeld
		}
	}
	return nil
}

// holdLook is how often hold looks: a commit takes a few milliseconds.
const holdLook = time.Millisecond

// unseats is the last configuration among the entries that has the member without a
// vote, or nil.
func unseats(id raft.ServerID, entries []*raft.Log) (last *raft.Log) {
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
