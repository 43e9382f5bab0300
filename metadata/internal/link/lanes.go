package link

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// spareLanes is how many extra connections a leader has to a member for heartbeats.
const spareLanes = 4

// lanes repeats a late heartbeat on other connections. A full link drops packets, and TCP takes
// longer to resend a lone packet than the leader's lease allows.
//
// A lane is a transport that carries one heartbeat to each member at a time. The first is Raft's
// own. The others have separate pools, so that no vote or append meets their stale connections.
type lanes struct {
	cfg        Config
	transports []networkTransport

	mu     sync.Mutex
	closed bool
	routes map[raft.ServerID]*route
	going  sync.WaitGroup
}

// route is the state of the lanes to one member in one term. lanes.mu guards it.
type route struct {
	term    uint64
	busy    [1 + spareLanes]bool
	open    [1 + spareLanes]bool // the lane's last heartbeat succeeded
	fastest time.Duration        // shortest round trip
}

// flight is one heartbeat with all its copies.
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

// send sends a heartbeat and returns the first response to any copy, or the error of the first copy.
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
		if !f.sent || online && !l.cfg.Stuck() && l.cfg.BringsUp(args.Term, id) {
			l.sendCopy(f)
		} else {
			late.Stop()
		}
	}
}

// sendCopy uses the first free lane that has not carried this heartbeat, if there is one.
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

// finish opens one more lane to a voter that responded, because a handshake on a full link would
// take too long. After an error the member may have restarted, so all lanes are opened again.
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

// start sends a copy on a free lane. It needs l.mu.
func (l *lanes) start(f *flight, lane int) {
	if l.closed {
		f.report(laneResult{err: raft.ErrTransportShutdown})
		return
	}
	first := !f.sent
	f.sent, f.used[lane], f.busy[lane] = true, true, true
	l.going.Go(func() {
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

// close waits for all copies. Close the first transport before, which closes every connection.
func (l *lanes) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	for _, spare := range l.transports[1:] {
		_ = spare.Close() // never fails
	}
	l.going.Wait()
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
