package link

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// spareLanes is the number of extra connections that a leader keeps to each member for heartbeats.
const spareLanes = 4

// lanes sends copies of a late heartbeat on other connections. A saturated network link drops packets, and TCP
// takes longer to retransmit a lone packet than the leader's lease allows.
//
// A lane is a transport that carries one heartbeat to each member at a time. The first lane is the transport that
// Raft uses for all other requests. The spare lanes have their own connection pools, so that a vote or append
// request never picks up one of their stale connections.
type lanes struct {
	cfg        Config
	transports []networkTransport

	mu      sync.Mutex
	closed  bool
	routes  map[raft.ServerID]*route
	running sync.WaitGroup
}

// route is the state of the lanes to one member in one term. It is guarded by lanes.mu.
type route struct {
	term    uint64
	busy    [1 + spareLanes]bool
	open    [1 + spareLanes]bool // the lane's last heartbeat succeeded
	fastest time.Duration        // the shortest round trip so far
}

// flight is one heartbeat together with all its copies.
type flight struct {
	*route
	id      raft.ServerID
	target  raft.ServerAddress
	args    *raft.AppendEntriesRequest
	results chan laneResult // holds the first result
	sent    bool
	used    [1 + spareLanes]bool
}

type laneResult struct {
	resp raft.AppendEntriesResponse
	err  error
}

// send sends a heartbeat, and further copies while it is late. It returns the first response to any copy. If the
// original fails before a response arrives, send returns that error.
func (l *lanes) send(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	l.mu.Lock()
	r := l.routes[id]
	if r == nil || r.term != args.Term {
		r = &route{term: args.Term}
		l.routes[id] = r
	}
	online := slices.Contains(r.open[:], true)
	late := time.NewTicker(max(l.cfg.Interval/2, r.fastest*3/2, firstRetry))
	l.mu.Unlock()
	defer late.Stop()

	f := &flight{route: r, id: id, target: target, args: args, results: make(chan laneResult, 1)}
	l.sendCopy(f)
	for {
		select {
		case result := <-f.results:
			l.finish(f, result.err)
			*resp = result.resp
			return result.err
		case <-late.C:
		}
		if !f.sent || online && !l.cfg.Stuck() && l.cfg.ReplicatesTo(args.Term, id) {
			l.sendCopy(f)
		} else {
			late.Stop()
		}
	}
}

// sendCopy sends the heartbeat on the first idle lane that has not carried it yet, if there is one.
func (l *lanes) sendCopy(f *flight) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for lane := range l.transports {
		if !f.busy[lane] && !f.used[lane] {
			l.start(f, lane)
			return
		}
	}
}

// finish runs when a heartbeat has a result. If a voter responded, finish connects one more lane to it by sending
// a copy there. Lanes are connected in advance because a handshake on a saturated link would take too long. After
// an error the member may have restarted, so all lanes are marked as not connected.
func (l *lanes) finish(f *flight, err error) {
	votes := slices.ContainsFunc(l.cfg.Servers(), func(s raft.Server) bool { return s.ID == f.id && s.Suffrage == raft.Voter })
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		clear(f.open[:])
		return
	}
	for lane := range l.transports {
		if votes && !f.open[lane] && !f.busy[lane] {
			l.start(f, lane)
			return
		}
	}
}

// start sends a copy on an idle lane. The caller must hold l.mu.
func (l *lanes) start(f *flight, lane int) {
	if l.closed {
		f.report(laneResult{err: raft.ErrTransportShutdown})
		return
	}
	first := !f.sent
	f.sent, f.used[lane], f.busy[lane] = true, true, true
	l.running.Go(func() {
		var result laneResult
		began := time.Now()
		result.err = l.transports[lane].AppendEntries(f.id, f.target, f.args, &result.resp)
		l.mu.Lock()
		f.busy[lane], f.open[lane] = false, result.err == nil
		if took := time.Since(began); result.err == nil && (f.fastest == 0 || took < f.fastest) {
			f.fastest = max(took, 1)
		}
		l.mu.Unlock()
		if first || result.err == nil {
			f.report(result)
		}
	})
}

func (f *flight) report(result laneResult) {
	select {
	case f.results <- result:
	default:
	}
}

// close closes the spare lanes and waits for all copies in flight. The caller must close the first lane's
// transport beforehand, which closes the connections of all lanes.
func (l *lanes) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	for _, spare := range l.transports[1:] {
		_ = spare.Close() // never fails
	}
	l.running.Wait()
}

// dialOnly is the stream layer of a spare lane. It accepts no connections.
type dialOnly struct {
	*streams
	done chan struct{}
}

func (d dialOnly) Accept() (net.Conn, error) {
	<-d.done
	return nil, net.ErrClosed
}

func (d dialOnly) Close() error {
	close(d.done)
	return nil
}
