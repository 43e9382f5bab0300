// Package gossip tracks which nodes appear to be alive, using the gossip library hashicorp/memberlist. Each node
// gossips an announcement, a Member value with its ID, addresses and drives. A node learns within about two
// seconds when another node joins, leaves or stops responding. This information is only a hint for choosing which
// node to try first. It never determines the Raft voters, the recorded placement of data, or the data itself.
package gossip

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/partstore/partstore/internal/layout"
)

// Config configures a node's gossip.
type Config struct {
	// Self is the node's initial announcement, which Cluster.Update can change. ID and Name are required. If Host
	// is empty, Run detects the address, and follows its changes.
	Self Member

	// Listen is the host:port for gossip, over both UDP and TCP. Port 0 picks a free port.
	Listen string

	// Seeds are the host:port addresses of members to join. They are retried periodically, because a seed may
	// start later or return at another address.
	Seeds []string

	// Known returns the gossip addresses (ip:port) at which the other members were last seen. The node contacts
	// these addresses in addition to Seeds, so that it can join even if DNS is down.
	//
	// LastAddr is this node's own gossip address that last worked (see Cluster.Confirmed). A node with known
	// members prefers it to a detected address, and any node falls back on it if DNS fails. Both fields are optional.
	Known    func() []string
	LastAddr string

	// ContactedHost, if set, is an IP address at which a joining machine has reached this node. While the machine
	// has it, it is the next choice after LastAddr.
	ContactedHost string

	// Vacated, if set, is called with the former IP address when this node or a member has moved. It must not block.
	Vacated func(net.IP)

	// Secret is shared by all nodes. Gossip is encrypted with a key derived from it.
	Secret string

	// ProbeTimeout is how long the node waits for a member to acknowledge a ping before it asks other members to
	// ping that member. If there is still no acknowledgement 2.5 times ProbeTimeout after the ping, the node
	// suspects that the member has failed. The default is DefaultProbeTimeout.
	ProbeTimeout time.Duration

	// Reachable, if set, reports whether a gossip address can be reached. Tests use it to simulate network
	// partitions. By default, all addresses can be reached.
	Reachable func(addr string) bool

	// Logger receives the logs of this package and of memberlist. By default, they are discarded.
	Logger *slog.Logger

	rejoin time.Duration                                          // for tests; defaults to rejoinInterval
	lookup func(ctx context.Context, host string) (net.IP, error) // for tests; defaults to the system resolver
	names  resolver                                               // for tests; resolves seeds, and defaults to the system resolver
}

// Cluster runs gossip for one node, and holds that node's view of the other members.
type Cluster struct {
	seeds      []string
	known      func() []string
	names      resolver
	vacated    func(net.IP)
	id         layout.NodeID
	rejoin     time.Duration
	port       int
	key        []byte
	timeout    time.Duration // the probe timeout
	finder     addressFinder // used only by the goroutine of Run
	log        *slog.Logger
	network    *transport
	pings      *repeater                             // wraps network, and resends pings that are not acknowledged
	list       atomic.Pointer[memberlist.Memberlist] // nil until the node has determined its address, and while it changes it
	changed    chan struct{}
	duplicates chan Member
	lost       chan struct{} // wakes watchAbsences, which logs the members that go offline

	lifecycle sync.Mutex  // serializes creating, leaving and shutting down list; memberlist panics on Leave after Shutdown
	ended     atomic.Bool // true once Leave or Close has been called; set while lifecycle is held

	// serializes calls of memberlist's UpdateNode, so that an older announcement cannot overwrite a newer one
	updating sync.Mutex

	events  sync.Mutex // held while an event of memberlist is handled; acquired before mu
	retired int        // how many memberlists were replaced because the address changed; written under lifecycle and events

	mu      sync.Mutex
	self    Member
	members map[layout.NodeID]Member // the members that appear to be alive, including this node
	gone    map[layout.NodeID]goneMember
	addrs   map[layout.NodeID]string // the gossip address of each entry of members
	// maps each announced Member.Host to that member's gossip IP address; entries are kept when members go offline
	hostIPs map[string]string

	absent      map[layout.NodeID]absence
	stopNotices map[layout.NodeID]time.Time // when each member announced its shutdown
	// the direct requests for a member's state that Refresh has started; each channel is closed when its request
	// ends
	exchanges map[layout.NodeID]chan struct{}

	announced []byte // the encoded announcement of this node that memberlist currently gossips

	contacts      contacts
	lastConfirmed string          // this node's latest confirmed gossip address in this run, or ""
	responded     map[string]bool // the gossip addresses of other nodes that this node has reached
}

// A node tries to join its seeds again every rejoinInterval, and each attempt is called a round. eagerRounds is
// the number of initial rounds in which the node contacts every seed, even a seed that is already a live member.
// Later rounds contact only the seeds that are not live members.
//
// The initial rounds help a node that has crashed and returned at another address. The other members ignore its
// new address until they have declared the old address dead. Its first join may therefore appear to succeed but
// have no effect, and must be repeated.
const (
	rejoinInterval = 2 * time.Second
	eagerRounds    = 8
)

// Open starts listening for gossip. The node is not announced until the caller calls Run.
func Open(cfg Config) (*Cluster, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.rejoin == 0 {
		cfg.rejoin = rejoinInterval
	}
	if cfg.Vacated == nil {
		cfg.Vacated = func(net.IP) {}
	}
	if cfg.lookup == nil {
		cfg.lookup = lookup
	}
	if cfg.names == nil {
		cfg.names = net.DefaultResolver
	}
	if _, err := cfg.Self.encode(); err != nil {
		return nil, err
	}
	host, port, err := splitListen(cfg.Listen)
	if err != nil {
		return nil, err
	}
	key := sha256.Sum256([]byte("partstore gossip\x00" + cfg.Secret))
	c := &Cluster{
		seeds:   cfg.Seeds,
		known:   cfg.known,
		names:   cfg.names,
		vacated: cfg.Vacated,
		id:      cfg.Self.ID,
		rejoin:  cfg.rejoin,
		key:     key[:],
		timeout: cmp.Or(cfg.ProbeTimeout, DefaultProbeTimeout),
		finder: addressFinder{
			host: cfg.Self.Host, bound: net.ParseIP(host), seeds: cfg.Seeds, known: cfg.known(), last: ipOf(cfg.LastAddr),
			contacted: net.ParseIP(cfg.ContactedHost), lookup: cfg.lookup, route: route, own: interfaceAddress, has: hasAddress,
		},
		log:        cfg.Logger,
		changed:    make(chan struct{}, 1),
		duplicates: make(chan Member, 1),
		self:       cfg.Self,
		members:    map[layout.NodeID]Member{cfg.Self.ID: cfg.Self},
		gone:       make(map[layout.NodeID]goneMember),
		addrs:      make(map[layout.NodeID]string),
		hostIPs:    make(map[string]string),
		responded:  make(map[string]bool),

		lost:        make(chan struct{}, 1),
		absent:      make(map[layout.NodeID]absence),
		stopNotices: make(map[layout.NodeID]time.Time),
		exchanges:   make(map[layout.NodeID]chan struct{}),
	}
	if c.network, err = newTransport(host, port, c.log, cfg.Reachable, c.noteStream); err != nil {
		return nil, fmt.Errorf("listen for gossip on %s: %w", cfg.Listen, err)
	}
	if c.pings, err = newRepeater(c.network, c.key, c.timeout); err != nil {
		return nil, errors.Join(err, c.network.Shutdown())
	}
	c.port = c.network.port()
	return c, nil
}

func (c *Cluster) libraryLog() *log.Logger {
	return slog.NewLogLogger(levelByPrefix{c.log.Handler()}, slog.LevelInfo)
}

func (c *Cluster) memberlistConfig(advertise net.IP) *memberlist.Config {
	mc := memberlist.DefaultLANConfig()
	mc.Name = c.id.String()
	mc.Label = "partstore"
	mc.SecretKey = c.key
	events := listener{c, c.retired}
	mc.Transport, mc.Ping = sharedTransport{c.pings}, events
	mc.AdvertiseAddr, mc.AdvertisePort, mc.BindPort = advertise.String(), c.port, c.port
	mc.Logger = c.libraryLog()
	mc.Delegate, mc.Events, mc.Conflict, mc.Alive = announcer{c}, events, events, events
	// With the default timeout, a crash is detected in about 1.5 s, at a cost of 0.3% of a CPU core. Much shorter
	// timeouts cause false suspicions on a busy machine.
	mc.ProbeInterval, mc.ProbeTimeout = c.timeout*5/2, c.timeout
	// With the default timeout, GossipInterval equals ProbeInterval, so that one wakeup of the process serves both
	// timers.
	mc.SuspicionMult, mc.GossipInterval = 3, min(mc.ProbeInterval, DefaultProbeTimeout*5/2)
	mc.PushPullInterval = 5 * time.Second
	mc.TCPTimeout = 2 * time.Second
	mc.EnableCompression = false // the packets are small, and compression would dominate their cost
	// This setting lets a node that was declared dead return at another address. Without it, the other members
	// would never accept the new address, even though the node's call of Join reports success.
	mc.DeadNodeReclaimTime = 500 * time.Millisecond
	return mc
}

// Port returns the port on which gossip listens.
func (c *Cluster) Port() int { return c.port }

// Run determines the address at which other nodes can reach this node, announces the node, and keeps it joined to
// its seeds. It announces another address if the first stops working. When ctx ends, Run calls Leave and returns.
func (c *Cluster) Run(ctx context.Context) error {
	current, ok := c.findAddress(ctx)
	if !ok {
		return nil
	}
	defer c.Leave()
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	workers.Go(func() { c.watchAbsences(ctx) })
	for {
		if err := c.announce(current); err != nil {
			return fmt.Errorf("start gossip: %w", err)
		}
		// Two separate loops, so that a hanging DNS server does not delay joining the known addresses. They start
		// again for each address, because it needs their eager rounds.
		joining, stopJoining := context.WithCancel(ctx)
		workers.Go(func() { c.keepJoined(joining, c.missingSeeds, c.rejoin) })
		// this loop can run twice as often as the first, because it needs no DNS lookups and contacts only addresses
		// without a live member
		workers.Go(func() { c.keepJoined(joining, c.missingKnown, c.rejoin/2) })
		next, moved := c.awaitMove(ctx, current)
		stopJoining()
		if !moved {
			return nil
		}
		c.log.Warn("advertising another address", "host", next.host, "gossip", c.gossipAddr(next), "before", c.gossipAddr(current))
		c.vacated(current.gossip)
		current = next
	}
}

// findAddress determines the node's advertised host and gossip address, and retries on failure. ok is false if ctx
// ends or the Cluster is stopped first.
func (c *Cluster) findAddress(ctx context.Context) (_ address, ok bool) {
	for {
		host, gossip, err := c.finder.find(ctx)
		if err == nil {
			found := address{host, gossip}
			c.log.Info("advertising this node", "host", host, "gossip", c.gossipAddr(found))
			return found, true
		}
		if ctx.Err() == nil {
			c.log.Warn("cannot determine the address to advertise; will retry", "err", err)
		}
		if !c.network.rejectTraffic(ctx, c.rejoin) || c.ended.Load() {
			return address{}, false
		}
	}
}

// announce starts to announce the node at the given address, in place of any earlier one.
func (c *Cluster) announce(at address) error {
	c.lifecycle.Lock()
	defer c.lifecycle.Unlock()
	if c.ended.Load() {
		return nil
	}
	if err := c.replaceList(at); err != nil {
		return err
	}
	return c.Update(func(*Member) {}) // publish any updates that were made while memberlist was starting
}

// replaceList starts a memberlist for the given address. The caller must hold c.lifecycle.
func (c *Cluster) replaceList(at address) error {
	c.updating.Lock()
	defer c.updating.Unlock()
	if old := c.list.Swap(nil); old != nil {
		if err := c.retire(old); err != nil {
			return err
		}
	}
	c.mu.Lock()
	self := c.self
	self.Host = at.host
	c.self, c.members[c.id] = self, self
	c.addrs[c.id], c.contacts = c.gossipAddr(at), contacts{}
	c.mu.Unlock()
	if _, err := self.encode(); err != nil {
		return err
	}
	list, err := memberlist.Create(c.memberlistConfig(at.gossip))
	if err != nil {
		return err
	}
	c.list.Store(list)
	return nil
}

// Leave tells the other members that this node is leaving, so that they do not have to detect its absence. It may
// be called more than once, and after Close.
func (c *Cluster) Leave() {
	c.lifecycle.Lock()
	defer c.lifecycle.Unlock()
	if c.ended.Swap(true) {
		return
	}
	list := c.list.Load()
	if list == nil {
		return
	}
	if err := list.Leave(time.Second); err != nil {
		c.log.Info("not all nodes were told of the shutdown in time", "err", err)
	}
}

// Close stops gossip immediately, without notifying the other members. It may be called more than once, and while
// Run is running.
func (c *Cluster) Close() error {
	c.lifecycle.Lock()
	defer c.lifecycle.Unlock()
	c.ended.Store(true)
	err := c.network.Shutdown()
	if list := c.list.Load(); list != nil {
		err = errors.Join(err, list.Shutdown())
	}
	return err
}

// Members returns the members that appear to be alive, including this node, sorted by ID.
func (c *Cluster) Members() []Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.members), func(a, b Member) int {
		return strings.Compare(string(a.ID[:]), string(b.ID[:]))
	})
}

// Member returns the member with the given ID if it appears to be alive.
func (c *Cluster) Member(id layout.NodeID) (Member, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m, ok := c.members[id]
	return m, ok
}

// Addr returns the gossip address of a member that appears to be alive, or "" for any other member.
func (c *Cluster) Addr(id layout.NodeID) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.addrs[id]
}

// Numeric replaces the host name in addr, a host:port, with the gossip IP address of the member that announces
// this name. The result can be dialed without DNS. Numeric returns "" if the host is already an IP address, or if
// no member has announced the name.
func (c *Cluster) Numeric(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	c.mu.Lock()
	defer c.mu.Unlock()
	if ip, ok := c.hostIPs[host]; ok && err == nil && net.ParseIP(host) == nil {
		return net.JoinHostPort(ip, port)
	}
	return ""
}

// lastSeenWindow is how long LastSeen still returns a member that appears to be offline. The member may in fact be
// alive: gossip may be wrong, or may not yet have reported that the member is back.
const lastSeenWindow = 30 * time.Second

// goneMember is the last announcement of a member that appears to be offline, and the time when the member went
// offline.
type goneMember struct {
	Member
	since time.Time
}

// LastSeen returns the member with the given ID if it appears to be alive, or did so within the last 30 seconds. A
// caller that can choose another node should use Member. A caller that needs this particular node should use
// LastSeen and try the last known address, because gossip is only a hint.
func (c *Cluster) LastSeen(id layout.NodeID) (Member, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m, ok := c.members[id]; ok {
		return m, true
	}
	m, ok := c.gone[id]
	return m.Member, ok && time.Since(m.since) < lastSeenWindow
}

// Changed returns a channel that receives a value after the result of Members has changed. Changes in quick
// succession may be coalesced into one value.
func (c *Cluster) Changed() <-chan struct{} { return c.changed }

// Twins returns a channel that receives an announcement whenever a node at another address claims this node's ID.
// That happens repeatedly while the conflict lasts. Such an announcement comes either from a duplicate of this
// node, for example one that runs on a copy of its data directory, or from this node's own earlier run at a
// previous address.
func (c *Cluster) Twins() <-chan Member { return c.duplicates }

// Update applies change to this node's announcement and gossips the result. It fails only if the announcement
// cannot be encoded, for example because it is too long.
func (c *Cluster) Update(change func(self *Member)) error {
	c.mu.Lock()
	next := c.self
	next.Drives = slices.Clone(next.Drives)
	change(&next)
	_, err := next.encode()
	if err == nil {
		c.self = next
		c.members[next.ID] = next
	}
	c.mu.Unlock()
	if err != nil {
		return err
	}
	c.signal()
	c.updating.Lock()
	defer c.updating.Unlock()
	list := c.list.Load()
	if list == nil {
		return nil // Cluster.announce publishes the change when it starts memberlist
	}
	// Repeat UpdateNode until memberlist has the new announcement, because an update can be lost. When memberlist
	// receives an outdated message about this node, it refutes the message by gossiping the announcement that it
	// already has. If that happens during UpdateNode, memberlist silently drops the update. This is likely just
	// after a restart, when the node receives several such messages.
	for again := true; again; again = c.announcementIsStale() {
		if err := list.UpdateNode(time.Second); err != nil {
			// The update has taken effect locally, and spreads the next time that memberlist exchanges its full
			// state with another member.
			c.log.Info("gossip update is delayed", "err", err)
		}
	}
	return nil
}

// announcementIsStale reports whether memberlist is running with an outdated announcement of this node.
func (c *Cluster) announcementIsStale() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	current, err := c.self.encode()
	return err == nil && !c.ended.Load() && !bytes.Equal(current, c.announced)
}

func (c *Cluster) signal() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// announcer implements memberlist.Delegate. It supplies this node's announcement.
type announcer struct{ c *Cluster }

func (a announcer) NodeMeta(limit int) []byte {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	b, err := a.c.self.encode()
	if err != nil || len(b) > limit {
		// unreachable: Open and Update validate the announcement, and the limits on its fields keep it within
		// memberlist's size limit
		return nil
	}
	return b
}
func (announcer) GetBroadcasts(int, int) [][]byte { return nil }
func (announcer) LocalState(bool) []byte          { return nil }
func (announcer) MergeRemoteState([]byte, bool)   {}

// listener receives memberlist's events about members. memberlist calls its methods while holding an internal
// lock, so they only record the event and signal it, without blocking. That lock also guards each memberlist.Node,
// so a Node must not be accessed after the method returns.
type listener struct {
	c      *Cluster
	number int // the value of c.retired when its memberlist was created
}

func (l listener) NotifyJoin(n *memberlist.Node)   { l.ifCurrent(func() { l.markAlive(n) }) }
func (l listener) NotifyUpdate(n *memberlist.Node) { l.ifCurrent(func() { l.markAlive(n) }) }

func (l listener) markAlive(n *memberlist.Node) {
	id, err := layout.ParseNodeID(n.Name)
	if err != nil {
		return
	}
	if id == l.c.id {
		l.c.mu.Lock()
		l.c.announced = n.Meta
		l.c.mu.Unlock()
		return
	}
	m, err := decodeMember(id, n.Meta)
	if err != nil {
		l.c.log.Warn("ignoring a node with an invalid gossip announcement", "peer", n.Name, "err", err)
		return
	}
	l.c.mu.Lock()
	if m.TLS != l.c.self.TLS {
		l.c.mu.Unlock()
		l.c.log.Warn("ignoring a node with a different peer_tls setting; use the same value on all nodes", "peer", m.Name, "its_tls", m.TLS, "own_tls", !m.TLS)
		l.c.markGone(id)
		return
	}
	l.c.members[id], l.c.addrs[id] = m, n.Address()
	l.c.hostIPs[m.Host] = n.Addr.String()
	delete(l.c.gone, id)
	l.c.mu.Unlock()
	if ip := l.c.vacatedBy(id); ip != nil {
		l.c.vacated(ip)
	}
	l.c.notePresent(m)
	l.c.signal()
}

func (l listener) NotifyLeave(n *memberlist.Node) {
	l.c.pings.forget(n.Address())
	id, err := layout.ParseNodeID(n.Name)
	if err == nil && id != l.c.id {
		l.ifCurrent(func() { l.c.markGone(id) })
	}
}

func (c *Cluster) markGone(id layout.NodeID) {
	c.mu.Lock()
	maps.DeleteFunc(c.gone, func(_ layout.NodeID, m goneMember) bool { return time.Since(m.since) >= lastSeenWindow })
	if m, ok := c.members[id]; ok {
		c.gone[id] = goneMember{m, time.Now()}
		c.noteAbsent(m)
	}
	delete(c.members, id)
	delete(c.responded, c.addrs[id])
	delete(c.addrs, id)
	c.mu.Unlock()
	c.signal()
}

func (l listener) NotifyConflict(existing, other *memberlist.Node) {
	if duplicate, err := decodeMember(l.c.id, other.Meta); err == nil && existing.Name == l.c.id.String() {
		select {
		case l.c.duplicates <- duplicate:
		default:
		}
		return
	}
	l.c.log.Warn("a node ID is claimed at two addresses: the node has moved, or its data directory was copied",
		"peer", existing.Name, "first", existing.Address(), "second", other.Address())
}

func splitListen(listen string) (host string, port int, err error) {
	addr, err := net.ResolveUDPAddr("udp", listen)
	if err != nil {
		return "", 0, fmt.Errorf("gossip address %q: %w", listen, err)
	}
	if addr.IP == nil {
		return "0.0.0.0", addr.Port, nil
	}
	return addr.IP.String(), addr.Port, nil
}
