package gossip

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
)

// machine simulates a machine's name resolution and routing table. A name that is not in hosts does not resolve.
type machine struct {
	hosts  map[string]string
	routes map[string]string // the local address for each destination prefix; "" is the default route
	own    string            // the address of the machine's network interface, or "" if it has none
}

func (m machine) lookup(_ context.Context, host string) (net.IP, error) {
	if ip := net.ParseIP(host); ip != nil {
		return ip, nil
	}
	if ip, ok := m.hosts[host]; ok {
		return net.ParseIP(ip), nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func (m machine) route(to net.IP) (net.IP, error) {
	for begin, own := range m.routes {
		if begin != "" && strings.HasPrefix(to.String(), begin) {
			return net.ParseIP(own), nil
		}
	}
	if own, ok := m.routes[""]; ok && to.To4() != nil {
		return net.ParseIP(own), nil
	}
	return nil, errors.New("network is unreachable")
}

func TestTheAddressOthersReach(t *testing.T) {
	debian := machine{
		hosts:  map[string]string{"localhost": "127.0.0.1", "node1": "127.0.1.1", "node2": "10.0.0.2", "node3": "10.0.0.3"},
		routes: map[string]string{"10.0.0.": "10.0.0.1", "": "192.168.7.1"},
	}
	noDNS := machine{routes: debian.routes, own: "10.0.0.1"}
	tests := []struct {
		name         string
		on           machine
		host         string
		bound        string
		seeds        string
		known, last  string // addresses that the previous run stored
		want, gossip string
		unknown      string // if set, find must fail with an error that contains this name
	}{
		{name: "own name first, at 127.0.1.1", on: debian, seeds: "node1:7072 node2:7072", want: "10.0.0.1", gossip: "10.0.0.1"},
		{name: "own name last", on: debian, seeds: "node3:7072 node1:7072", want: "10.0.0.1", gossip: "10.0.0.1"},
		{name: "no seed but the own name", on: debian, seeds: "node1:7072", want: "192.168.7.1", gossip: "192.168.7.1"},
		{name: "own name, and one that does not resolve yet", on: debian, seeds: "node1:7072 node9:7072", unknown: "node9"},
		{name: "one that does not resolve yet, and one that does", on: debian, seeds: "node9:7072 node2:7072", want: "10.0.0.1", gossip: "10.0.0.1"},
		{name: "advertised name at 127.0.1.1", on: debian, host: "node1", seeds: "node1:7072 node2:7072", want: "node1", gossip: "10.0.0.1"},
		{name: "advertised name that does not resolve yet", on: debian, host: "node9", seeds: "node2:7072", unknown: "node9"},
		{name: "advertised address", on: debian, host: "203.0.113.5", seeds: "node2:7072", want: "203.0.113.5", gossip: "203.0.113.5"},
		{name: "a cluster on one machine", on: debian, seeds: "127.0.0.1:7072 localhost:8072", want: "127.0.0.1", gossip: "127.0.0.1"},
		{name: "a peer listener on loopback", on: debian, host: "127.0.0.1", seeds: "node2:7072", want: "127.0.0.1", gossip: "127.0.0.1"},
		{name: "no seeds", on: debian, want: "192.168.7.1", gossip: "192.168.7.1"},
		{name: "no seeds, no network", on: machine{}, want: "127.0.0.1", gossip: "127.0.0.1"},
		{name: "no seeds, and a network that leads nowhere else", on: machine{own: "10.0.0.1"}, want: "10.0.0.1", gossip: "10.0.0.1"},
		{name: "the network is not up yet", on: machine{hosts: debian.hosts}, seeds: "node2:7072", unknown: "node2"},
		{name: "gossip on one address", on: debian, bound: "10.1.0.1", seeds: "node2:7072", want: "10.0.0.1", gossip: "10.1.0.1"},
		{name: "a seed without a port", on: debian, seeds: "node2", unknown: "node2"},
		{name: "no DNS, and stored peers", on: noDNS, seeds: "node2:7072", known: "10.0.0.2:7072", want: "10.0.0.1", gossip: "10.0.0.1"},
		{name: "no DNS, and no peers", on: noDNS, seeds: "node1:7072", last: "10.0.0.1", want: "10.0.0.1", gossip: "10.0.0.1"},
		{name: "no DNS, and an advertised name", on: noDNS, host: "node1", seeds: "node2:7072", last: "10.0.0.1", want: "node1", gossip: "10.0.0.1"},
		{name: "no DNS, an advertised name and a new address", on: noDNS, host: "node1", known: "10.0.0.2:7072", last: "10.0.0.9", unknown: "node1"},
		{name: "seeds that resolve win over stored peers", on: debian, seeds: "node2:7072", known: "172.16.0.2:7072", want: "10.0.0.1", gossip: "10.0.0.1"},
		{name: "no seeds, and stored peers", on: debian, known: "10.0.0.2:7072", want: "10.0.0.1", gossip: "10.0.0.1"},
		{name: "IPv6", on: machine{hosts: map[string]string{"node1": "::1", "node2": "fd00::2"}, routes: map[string]string{"fd00::": "fd00::1"}},
			bound: "::", seeds: "node1:7072 node2:7072", want: "fd00::1", gossip: "fd00::1"},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			if tc.bound == "" {
				tc.bound = "0.0.0.0"
			}
			w := addressFinder{host: tc.host, bound: net.ParseIP(tc.bound), seeds: strings.Fields(tc.seeds), lookup: tc.on.lookup, route: tc.on.route, own: func() net.IP { return net.ParseIP(tc.on.own) }}
			w.known, w.last, w.has = strings.Fields(tc.known), net.ParseIP(tc.last), func(ip net.IP) bool { return ip.String() == tc.on.own }
			host, gossip, err := w.find(t.Context())
			switch {
			case tc.unknown != "":
				if err == nil || !strings.Contains(err.Error(), tc.unknown) {
					t.Errorf("find = %s, %v, %v; want an error that names %s", host, gossip, err, tc.unknown)
				}
			case err != nil || host != tc.want || gossip.String() != tc.gossip:
				t.Errorf("find = %s, %v, %v; want %s, %s", host, gossip, err, tc.want, tc.gossip)
			}
		})
	}
}

// While a node cannot resolve its advertised name, it closes incoming connections and logs the name. It joins the
// cluster once the name resolves.
func TestANodeWaitsForNames(t *testing.T) {
	var log lockedBuffer
	var mu sync.Mutex
	known := false
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	late := run(t, Config{
		Self:   Member{ID: layout.NewNodeID(), Name: "n", Zone: "z", Host: "late.example"},
		Listen: "127.0.0.1:0", Secret: "secret", Logger: slog.New(slog.NewTextHandler(&log, nil)), rejoin: 10 * time.Millisecond,
		lookup: func(_ context.Context, host string) (net.IP, error) {
			mu.Lock()
			defer mu.Unlock()
			if !known {
				return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
			}
			return net.IPv4(127, 0, 0, 1), nil
		},
	}, a)
	testwait.Until(t, "the log names the host", func() bool { return strings.Contains(log.String(), "late.example") })
	if err := late.Update(func(self *Member) { self.PeerPort = 4711 }); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(late.Port())))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(testwait.Timeout)); err != nil {
		t.Fatal(err)
	}
	if n, err := conn.Read(make([]byte, 1)); n != 0 || err == nil || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a node that is not there yet answers with %d bytes, %v", n, err)
	}
	mu.Lock()
	known = true
	mu.Unlock()
	testwait.Until(t, "it is a member, and told what changed meanwhile", func() bool {
		m, ok := a.Member(late.id)
		return ok && m.Host == "late.example" && m.PeerPort == 4711
	})
}

func TestANodeEndsWhileItWaitsForNames(t *testing.T) {
	c, err := Open(Config{Self: Member{ID: layout.NewNodeID(), Name: "n", Host: "never.example"}, Listen: "127.0.0.1:0", Secret: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(c.Port()))
	for range 3 { // open connections that the node never handles
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	c.Leave()
	for range 2 {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
	if err := c.Run(t.Context()); err != nil {
		t.Errorf("Run after the end: %v", err)
	}
}
