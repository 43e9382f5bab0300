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

// lanes lets a Raft leader repeat a heartbeat on other connections if the response is late. A saturated network
// link drops packets. If a heartbeat is dropped, TCP retransmits it only after a timeout. That timeout can exceed
// the leader's lease, the time after which a leader without responses from a majority steps down.
//
// A lane is a transport that carries at most one heartbeat to each member at a time. The first lane is the
// transport that also carries all other Raft requests. The remaining lanes, called spare lanes, are idle most of
// the time, so one of their connections can break without being noticed. Each spare lane has its own connection
// pool, so that a vote or append request is never sent on such a broken connection.
type lanes struct {
	cfg        Config
	transports []networkTransport

	mu      sync.Mutex
	closed  bool
	routes  map[raft.ServerID]*route
	running sync.WaitGroup
}

// route is the state of the lanes to one member in one term. Its arrays are indexed by lane. It is guarded by
// lanes.mu.
type route struct {
	term    uint64
	busy    [1 + spareLanes]bool
	open    [1 + spareLanes]bool // the lane's last heartbeat succeeded, so the lane is assumed to be connected
	fastest time.Duration        // the shortest round trip so far
}

// flight is one heartbeat together with all its copies.
type flight struct {
	*route
	id      raft.ServerID
	target  raft.ServerAddress
	args    *raft.AppendEntriesRequest
	results chan laneResult // receives the result that send returns; later results are dropped
	sent    bool
	used    [1 + spareLanes]bool
}

type laneResult struct {
	resp raft.AppendEntriesResponse
	err  error
}

// send sends a heartbeat, and then sends a copy on another lane at intervals until there is a result. It returns
// the first response to the original or to any copy. If the original fails before a response arrives, send returns
// that error. Errors of copies are ignored.
//
// send sends no copies if no lane to the member is connected, if this server's disk is stuck, or if this server is
// no longer the member's leader.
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

// sendCopy sends the heartbeat on the first idle lane that has not carried it yet, if there is such a lane. It is
// used for the original heartbeat as well as for its copies.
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

// finish runs when a heartbeat has a result. If the member responded and is a voter, finish sends a copy of the
// heartbeat on one idle lane that is not connected to the member yet, which opens that lane's connection. Lanes
// are connected before they are needed, because setting up a connection on a saturated link would take too long.
// If the heartbeat failed, the member may have restarted, so finish marks all lanes to it as not connected.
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

// start sends the heartbeat on the given lane, which must be idle. The caller must hold l.mu.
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

// close closes the spare lanes and waits for all copies in flight. The caller must first close the transport of
// the first lane. That closes the connections of all lanes, because the lanes share one stream layer, and so makes
// the copies fail.
func (l *lanes) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	for _, spare := range l.transports[1:] {
		_ = spare.Close() // never fails
	}
	l.running.Wait()
}

// dialOnly is the raft.StreamLayer of a spare lane. It dials through the stream layer of the first lane, and
// accepts no connections.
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
