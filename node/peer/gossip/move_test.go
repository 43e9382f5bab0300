package gossip

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
)

// dnsFunc resolves every name to the addresses that it returns.
type dnsFunc func() []string

func (f dnsFunc) LookupNetIP(context.Context, string, string) (ips []netip.Addr, _ error) {
	for _, ip := range f() {
		ips = append(ips, netip.MustParseAddr(ip))
	}
	return ips, nil
}

func TestWhenANodeChangesItsAddress(t *testing.T) {
	const saved, uplink, other = "10.0.0.1", "203.0.113.1", "10.0.0.9"
	reached := contacts{reached: time.Now().Add(time.Hour)}
	heardFor := func(d time.Duration) contacts {
		k := contacts{source: net.ParseIP(other)}
		now := time.Now()
		k.noteHeard(now.Add(-d), DefaultProbeTimeout)
		k.noteHeard(now, DefaultProbeTimeout)
		return k
	}
	for _, tc := range []struct {
		name, advertise, contacted string
		has, dns                   []string // the first address of the machine has all routes
		alone                      bool
		seen                       contacts
		from, to                   string
		confirmed                  bool
	}{
		{name: "silent peers", has: []string{uplink, saved}, from: saved, to: saved},
		{name: "the address is gone", has: []string{other}, from: saved, to: other},
		{name: "no network", from: saved, to: saved},
		{name: "no network and no peers", alone: true, from: saved, to: saved},
		{name: "an unreached candidate", has: []string{uplink}, from: uplink, to: uplink},
		{name: "a reached candidate", has: []string{uplink, other}, seen: reached, from: other, to: other, confirmed: true},
		{name: "a late network", has: []string{uplink, saved}, from: uplink, to: saved},
		{name: "a late network and a reachable uplink", has: []string{uplink, saved}, seen: reached, from: uplink, to: saved},
		{name: "a partition has just ended", has: []string{other, saved}, seen: heardFor(time.Second), from: saved, to: saved},
		{name: "one-way contact", has: []string{saved, other}, seen: heardFor(time.Minute), from: saved, to: other},
		{name: "one-way contact at both", has: []string{other, saved}, seen: heardFor(time.Minute), from: other, to: saved},
		{name: "a single node follows its route", alone: true, has: []string{uplink, saved}, from: saved, to: uplink},
		{name: "a contacted address", alone: true, contacted: other, has: []string{uplink, other}, from: uplink, to: other},
		{name: "a contacted address is gone", contacted: saved, has: []string{other}, from: saved, to: other},
		{name: "an advertised address", advertise: uplink, has: []string{saved, other}, seen: heardFor(time.Minute), from: uplink, to: uplink},
		{name: "an advertised name moves", advertise: "n", dns: []string{other}, has: []string{saved, other}, from: saved, to: other},
		{name: "DNS changes its order", advertise: "n", dns: []string{other, saved}, has: []string{saved, other}, from: saved, to: saved},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var m machine
			if len(tc.has) > 0 {
				m.routes = map[string]string{"": tc.has[0]}
			}
			if len(tc.dns) > 0 {
				m.hosts = map[string]string{"n": tc.dns[0]}
			}
			cfg := Config{
				Self: Member{ID: layout.NewNodeID(), Name: "n", Host: tc.advertise}, Listen: "127.0.0.1:0", LastAddr: saved + ":7072",
				ContactedHost: tc.contacted, lookup: m.lookup, names: dnsFunc(func() []string { return tc.dns }),
			}
			if !tc.alone {
				cfg.Known = func() []string { return []string{"10.0.0.2:7072"} }
			}
			c, err := Open(cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			c.contacts, c.finder.bound, c.finder.route = tc.seen, net.IPv4zero, m.route
			c.finder.own = func() net.IP { return nil }
			c.finder.has = func(ip net.IP) bool { return slices.Contains(tc.has, ip.String()) }
			next, move := c.checkAddress(t.Context(), address{cmp.Or(tc.advertise, tc.from), net.ParseIP(tc.from)})
			if next.host != cmp.Or(tc.advertise, tc.to) || next.gossip.String() != tc.to || move != (tc.from != tc.to) {
				t.Errorf("host %s, gossip %s, move %t; want %s", next.host, next.gossip, move, tc.to)
			}
			if c.contacts.confirmed != tc.confirmed {
				t.Errorf("confirmed = %t", c.contacts.confirmed)
			}
		})
	}
}

func TestAnAddressIsConfirmedOnlyWhenAMemberReachesIt(t *testing.T) {
	var open atomic.Bool
	var blocked atomic.Int32
	a := run(t, Config{
		Self: Member{ID: layout.NewNodeID(), Name: "a", Host: "127.0.0.1"}, Listen: "127.0.0.1:0",
		Reachable: func(string) bool { blocked.Add(1); return open.Load() },
	})
	b := run(t, Config{
		Self: Member{ID: layout.NewNodeID(), Name: "b", Host: "127.0.0.1"}, Listen: "127.0.0.1:0", rejoin: 20 * time.Millisecond,
	}, a)
	addr := "127.0.0.1:" + strconv.Itoa(b.Port())
	testwait.Until(t, "a has tried to reach b", func() bool { return blocked.Load() > 2*maxRepeats })
	if b.Confirmed(b.id, addr) || a.Confirmed(b.id, addr) {
		t.Error("an address that nobody has reached is confirmed")
	}
	open.Store(true)
	testwait.Until(t, "both confirm the address", func() bool { return b.Confirmed(b.id, addr) && a.Confirmed(b.id, addr) })
}

func TestGossipContinuesWithANewMemberlist(t *testing.T) {
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	b := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0", a)
	testwait.Until(t, "both see both", func() bool { return sees(a, b.id) && sees(b, a.id) })
	if err := b.announce(address{"moved.example", net.IPv4(127, 0, 0, 1)}); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "a learns the new host", func() bool {
		m, _ := a.Member(b.id)
		return m.Host == "moved.example" && sees(b, a.id)
	})
	listener{c: b}.ifCurrent(func() { t.Error("an event of the retired memberlist was handled") })
}
