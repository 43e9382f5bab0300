// Package cluster tracks which nodes appear to be alive, using memberlist. Each node announces
// itself by gossip, and learns within about two seconds when another joins, leaves or stops
// responding. This is only a hint for choosing which node to try first. It never determines voters,
// placement records or data.
package cluster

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
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/partstore/partstore/internal/layout"
)

// Config says how to take part in gossip.
type Config struct {
	// Self is what the node announces first; Update changes it. ID and Name are
	// required. Without a Host, Run finds the address that leads to the seeds.
	Self Member

	// Listen is the host:port for gossip, over UDP and TCP. Port 0 picks one.
	Listen string

	// Seeds are host:port addresses of members to join, again and again: a
	// seed may start later or come back at another address.
	Seeds []string

	// Known returns the gossip addresses, ip:port, at which the other members were seen last,
	// and LastAddr is the node's own. They are joined like Seeds, and need no DNS. Both are
	// optional.
	Known    func() []string
	LastAddr string

	// Secret is shared by all nodes; gossip is encrypted with a key made of it.
	Secret string

	// ProbeTimeout is how long a probe waits before other members are asked to try. A member is
	// suspected after 2.5 times as long. Default: DefaultProbeTimeout.
	ProbeTimeout time.Duration

	// Reachable, if set, says whether a gossip address can be reached. Tests
	// cut the network with it. Default: everything can.
	Reachable func(addr string) bool

	// Logger receives the logs of memberlist. Default: discard.
	Logger *slog.Logger

	rejoin time.Duration                                          // default rejoinInterval
	lookup func(ctx context.Context, host string) (net.IP, error) // default that of the system
	names  resolver                                               // of seeds; default that of the system
}

// Cluster is one node's part in gossip.
type Cluster struct {
	seeds   []string
	known   func() []string
	names   resolver
	id      layout.NodeID
	rejoin  time.Duration
	port    int
	key     []byte
	timeout time.Duration // of a probe
	where   whereabouts
	log     *slog.Logger
	network *transport
	pings   *repeater                             // wraps network
	list    atomic.Pointer[memberlist.Memberlist] // nil until the node knows its address
	changed chan struct{}
	twins   chan Member
	lost    chan struct{} // has a token after a member went offline

	ending sync.Mutex  // serialises begin and end of list: Leave after Shutdown panics
	ended  atomic.Bool // Leave or Close was called; set with ending held

	updating sync.Mutex // concurrent calls of UpdateNode race, and the older announcement can win

	mu      sync.Mutex
	self    Member
	members map[layout.NodeID]Member // alive, self included
	gone    map[layout.NodeID]goneMember
	addrs   map[layout.NodeID]string // their gossip addresses
	hostIPs map[string]string        // the IP address in those, by Member.Host; of gone members too

	absent      map[layout.NodeID]absence
	stopNotices map[layout.NodeID]time.Time     // when each arrived
	exchanges   map[layout.NodeID]chan struct{} // of Refresh; each is closed at its end

	spread []byte // the announcement that memberlist has
}

// A node that crashed and came back at another address is accepted by the
// others only through a Join after they gave up the old address. So the first
// rounds join every seed again; later ones only seeds no member answers for.
const (
	rejoinInterval = 2 * time.Second
	eagerRounds    = 8
)

// Open starts to listen. The caller must Run the node, which announces it.
func Open(cfg Config) (*Cluster, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.rejoin == 0 {
		cfg.rejoin = rejoinInterval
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
		id:      cfg.Self.ID,
		rejoin:  cfg.rejoin,
		key:     key[:],
		timeout: cmp.Or(cfg.ProbeTimeout, DefaultProbeTimeout),
		where: whereabouts{
			host: cfg.Self.Host, bound: net.ParseIP(host), seeds: cfg.Seeds, known: cfg.known(), last: ipOf(cfg.LastAddr),
			lookup: cfg.lookup, route: route, own: own, has: has,
		},
		log:     cfg.Logger,
		changed: make(chan struct{}, 1),
		twins:   make(chan Member, 1),
		self:    cfg.Self,
		members: map[layout.NodeID]Member{cfg.Self.ID: cfg.Self},
		gone:    make(map[layout.NodeID]goneMember),
		addrs:   make(map[layout.NodeID]string),
		hostIPs: make(map[string]string),

		lost:        make(chan struct{}, 1),
		absent:      make(map[layout.NodeID]absence),
		stopNotices: make(map[layout.NodeID]time.Time),
		exchanges:   make(map[layout.NodeID]chan struct{}),
	}
	if c.network, err = newTransport(host, port, c.log, cfg.Reachable); err != nil {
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
	mc.Transport, mc.Ping = c.pings, c.pings
	mc.AdvertiseAddr, mc.AdvertisePort, mc.BindPort = advertise.String(), c.port, c.port
	mc.Logger = c.libraryLog()
	mc.Delegate, mc.Events, mc.Conflict = announcer{c}, listener{c}, listener{c}
	// By default a crash is seen in about 1.5 s, at 0.3 % of a core; much tighter timings
	// flap on a busy machine.
	mc.ProbeInterval, mc.ProbeTimeout = c.timeout*5/2, c.timeout
	mc.SuspicionMult, mc.GossipInterval = 3, min(mc.ProbeInterval, DefaultProbeTimeout*5/2) // by default one wake-up for both
	mc.PushPullInterval = 5 * time.Second
	mc.TCPTimeout = 2 * time.Second
	mc.EnableCompression = false // of packets that are small: it costs more than all else about them
	// Without this a node that crashed and returns at another address is never
	// accepted again, while its Join reports success.
	mc.DeadNodeReclaimTime = 500 * time.Millisecond
	return mc
}

// Port is the port gossip is bound to.
func (c *Cluster) Port() int { return c.port }

// Run announces the node, as soon as it knows where others reach it, and keeps it
// joined to its seeds until ctx ends. Then it says goodbye.
func (c *Cluster) Run(ctx context.Context) error {
	host, address, ok := c.findAddress(ctx)
	if !ok {
		return nil
	}
	if err := c.announce(host, address); err != nil {
		return fmt.Errorf("start gossip: %w", err)
	}
	var joining sync.WaitGroup // apart, so that a hanging name server delays no known address
	joining.Go(func() { c.keepJoined(ctx, c.missingSeeds, c.rejoin) })
	joining.Go(func() { c.keepJoined(ctx, c.missingKnown, c.rejoin/2) }) // a round is free while no member is missing
	c.watchAbsences(ctx)
	joining.Wait()
	c.Leave()
	return nil
}

// findAddress tries until the node knows where others reach it, or ctx ends.
func (c *Cluster) findAddress(ctx context.Context) (host string, address net.IP, ok bool) {
	for {
		host, address, err := c.where.find(ctx)
		if err == nil {
			c.log.Info("advertising this node", "host", host, "gossip", net.JoinHostPort(address.String(), strconv.Itoa(c.port)))
			return host, address, true
		}
		if ctx.Err() == nil {
			c.log.Warn("cannot determine the address to advertise; will retry", "err", err)
		}
		if !c.network.refuse(ctx, c.rejoin) || c.ended.Load() {
			return "", nil, false
		}
	}
}

// announce starts gossip.
func (c *Cluster) announce(host string, address net.IP) error {
	c.ending.Lock()
	defer c.ending.Unlock()
	if c.ended.Load() {
		return nil
	}
	c.mu.Lock()
	self := c.self
	self.Host = host
	c.self, c.members[c.id] = self, self
	c.addrs[c.id] = net.JoinHostPort(address.String(), strconv.Itoa(c.port))
	c.mu.Unlock()
	if _, err := self.encode(); err != nil {
		return err
	}
	list, err := memberlist.Create(c.memberlistConfig(address))
	if err != nil {
		return err
	}
	c.list.Store(list)
	return c.Update(func(*Member) {}) // what changed while the list was being made
}

// Leave says goodbye, so that the others need not find out that the node is
// gone. It may be called twice and after Close.
func (c *Cluster) Leave() {
	c.ending.Lock()
	defer c.ending.Unlock()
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

// Close stops gossip at once, without a goodbye. It may be called twice, and
// during Run.
func (c *Cluster) Close() error {
	c.ending.Lock()
	defer c.ending.Unlock()
	c.ended.Store(true)
	if list := c.list.Load(); list != nil {
		return list.Shutdown()
	}
	return c.network.Shutdown()
}

// Members returns the members that seem alive, self included, by ID.
func (c *Cluster) Members() []Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.members), func(a, b Member) int {
		return strings.Compare(string(a.ID[:]), string(b.ID[:]))
	})
}

// Member returns the member with the given ID if it seems alive.
func (c *Cluster) Member(id layout.NodeID) (Member, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m, ok := c.members[id]
	return m, ok
}

// Addr returns the gossip address of a member that seems alive.
func (c *Cluster) Addr(id layout.NodeID) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.addrs[id]
}

// Numeric replaces the host name in host:port with the IP address from which the member that
// announces this name gossips. It returns "" if the host is no such name.
func (c *Cluster) Numeric(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	c.mu.Lock()
	defer c.mu.Unlock()
	if ip, ok := c.hostIPs[host]; ok && err == nil && net.ParseIP(host) == nil {
		return net.JoinHostPort(ip, port)
	}
	return ""
}

// lateNews is for how long a member that does not seem alive may be so all the
// same: gossip was wrong about it, or has not told yet that it is back.
const lateNews = 30 * time.Second

// goneMember is a member as it was before it seemed to be gone.
type goneMember struct {
	Member
	since time.Time
}

// LastSeen returns the member with the given ID if it seems alive, or did until
// a while ago. Whoever can do without a node asks Member; whoever needs that very
// one asks it where it was last, for that it is gone is only a hint.
func (c *Cluster) LastSeen(id layout.NodeID) (Member, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m, ok := c.members[id]; ok {
		return m, true
	}
	m, ok := c.gone[id]
	return m.Member, ok && time.Since(m.since) < lateNews
}

// Changed yields a value after Members changed; changes in quick succession
// share one.
func (c *Cluster) Changed() <-chan struct{} { return c.changed }

// Twins yields somebody else who says to be this node, again and again while that
// lasts. It may be this node itself, at an address it had.
func (c *Cluster) Twins() <-chan Member { return c.twins }

// Update changes what this node announces and spreads it. It fails only if the
// announcement would be too long.
func (c *Cluster) Update(change func(self *Member)) error {
	c.mu.Lock()
	next := c.self
	next.Stores = slices.Clone(next.Stores)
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
	list := c.list.Load()
	if list == nil {
		return nil // announce will see to it
	}
	c.updating.Lock()
	defer c.updating.Unlock()
	// memberlist silently keeps the old announcement if UpdateNode races with the refutation
	// of a rumour, and a node refutes several after a restart.
	for again := true; again; again = c.spreadsOld() {
		if err := list.UpdateNode(time.Second); err != nil {
			// It has taken effect here and spreads with the next exchange.
			c.log.Info("gossip update is delayed", "err", err)
		}
	}
	return nil
}

// spreadsOld reports whether memberlist is running with an outdated announcement.
func (c *Cluster) spreadsOld() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	current, err := c.self.encode()
	return err == nil && !c.ended.Load() && !bytes.Equal(current, c.spread)
}

func (c *Cluster) signal() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// announcer gives memberlist this node's announcement.
type announcer struct{ c *Cluster }

func (a announcer) NodeMeta(limit int) []byte {
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	b, err := a.c.self.encode()
	if err != nil || len(b) > limit {
		return nil // cannot be: Open and Update check, and the limits keep it short
	}
	return b
}
func (announcer) GetBroadcasts(int, int) [][]byte { return nil }
func (announcer) LocalState(bool) []byte          { return nil }
func (announcer) MergeRemoteState([]byte, bool)   {}

// listener hears of others. memberlist calls it under its node lock, so it only
// notes and signals; and only here may a memberlist.Node be looked at.
type listener struct{ c *Cluster }

func (l listener) NotifyJoin(n *memberlist.Node)   { l.note(n) }
func (l listener) NotifyUpdate(n *memberlist.Node) { l.note(n) }

func (l listener) note(n *memberlist.Node) {
	id, err := layout.ParseNodeID(n.Name)
	if err != nil {
		return
	}
	if id == l.c.id {
		l.c.mu.Lock()
		l.c.spread = n.Meta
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
		l.lose(id)
		return
	}
	l.c.members[id], l.c.addrs[id] = m, n.Address()
	l.c.hostIPs[m.Host] = n.Addr.String()
	delete(l.c.gone, id)
	l.c.mu.Unlock()
	l.c.notePresent(m)
	l.c.signal()
}

func (l listener) NotifyLeave(n *memberlist.Node) {
	l.c.pings.forget(n.Address())
	id, err := layout.ParseNodeID(n.Name)
	if err == nil && id != l.c.id {
		l.lose(id)
	}
}

func (l listener) lose(id layout.NodeID) {
	l.c.mu.Lock()
	maps.DeleteFunc(l.c.gone, func(_ layout.NodeID, m goneMember) bool { return time.Since(m.since) >= lateNews })
	if m, ok := l.c.members[id]; ok {
		l.c.gone[id] = goneMember{m, time.Now()}
		l.c.noteAbsent(m)
	}
	delete(l.c.members, id)
	delete(l.c.addrs, id)
	l.c.mu.Unlock()
	l.c.signal()
}

func (l listener) NotifyConflict(existing, other *memberlist.Node) {
	if twin, err := decodeMember(l.c.id, other.Meta); err == nil && existing.Name == l.c.id.String() {
		select {
		case l.c.twins <- twin:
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
