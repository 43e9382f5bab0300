package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
)

// join starts a member that listens on listen and joins the given seeds.
func join(t *testing.T, secret string, id layout.NodeID, listen string, seeds ...*Cluster) *Cluster {
	t.Helper()
	return run(t, Config{Self: Member{ID: id, Name: "n", Zone: "z", Host: "127.0.0.1"}, Listen: listen, Secret: secret}, seeds...)
}

func run(t *testing.T, cfg Config, seeds ...*Cluster) *Cluster {
	t.Helper()
	for _, s := range seeds {
		cfg.Seeds = append(cfg.Seeds, net.JoinHostPort("127.0.0.1", strconv.Itoa(s.Port())))
	}
	c, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := c.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		cancel()
		wg.Wait()
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

func sees(c *Cluster, id layout.NodeID) bool {
	return slices.ContainsFunc(c.Members(), func(m Member) bool { return m.ID == id })
}

func TestMembersSeeEachOtherAndTheirChanges(t *testing.T) {
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	b := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0", a)
	testwait.Until(t, "both see both", func() bool { return sees(a, b.id) && sees(b, a.id) })
	want := layout.NewClusterID()
	if err := b.Update(func(self *Member) { self.Cluster, self.Formed = want, true }); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "a hears of b's cluster", func() bool {
		m, ok := a.Member(b.id)
		return ok && m.Formed && m.Cluster == want
	})
}

// A caller that picks ports must be able to recognize that another process took the port first, so the error must
// match EADDRINUSE.
func TestAPortInUseIsReported(t *testing.T) {
	for _, network := range []string{"tcp", "udp"} {
		port := 0
		if network == "tcp" {
			l, err := net.Listen(network, "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			port = l.Addr().(*net.TCPAddr).Port
		} else {
			l, err := net.ListenPacket(network, "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			port = l.LocalAddr().(*net.UDPAddr).Port
		}
		if _, err := newTransport("127.0.0.1", port, slog.New(slog.DiscardHandler), nil, nil); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("%s port in use: %v", network, err)
		}
	}
}

func TestAWrongSecretStaysOutside(t *testing.T) {
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	stranger := join(t, "another", layout.NewNodeID(), "127.0.0.1:0", a)
	friend := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0", a)
	testwait.Until(t, "a friend gets in", func() bool { return sees(a, friend.id) })
	if sees(a, stranger.id) || sees(stranger, a.id) {
		t.Error("a node with another secret is a member")
	}
}

// Nodes with different TLS settings cannot communicate, so they ignore each other and log the reason.
func TestANodeThatDiffersInTLSIsNoMember(t *testing.T) {
	var log lockedBuffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	other := run(t, Config{
		Self:   Member{ID: layout.NewNodeID(), Name: "n", Zone: "z", Host: "127.0.0.1", TLS: true},
		Listen: "127.0.0.1:0", Secret: "secret", Logger: logger,
	}, a)
	testwait.Until(t, "the log says why", func() bool { return strings.Contains(log.String(), "peer_tls") })
	friend := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0", a)
	testwait.Until(t, "a friend gets in", func() bool { return sees(a, friend.id) })
	if sees(a, other.id) || sees(other, a.id) {
		t.Error("a node that differs in TLS is a member")
	}
}

func TestANodeThatCannotJoinLogsWhy(t *testing.T) {
	var log lockedBuffer
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	run(t, Config{
		Self:   Member{ID: layout.NewNodeID(), Name: "n", Zone: "z", Host: "127.0.0.1"},
		Listen: "127.0.0.1:0", Secret: "another", Logger: slog.New(slog.NewTextHandler(&log, nil)), rejoin: 10 * time.Millisecond,
	}, a)
	testwait.Until(t, "the log names the secret", func() bool { return strings.Contains(log.String(), "cluster_secret") })
}

type lockedBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func TestACrashedNodeReturnsAtAnotherAddress(t *testing.T) {
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	b := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0", a)
	testwait.Until(t, "b is in", func() bool { return sees(a, b.id) })
	if err := b.Close(); err != nil { // simulate a crash by not calling Leave
		t.Fatal(err)
	}
	// While the old port is taken, the node cannot get it again. If this fails, something else has taken it.
	if taken, err := net.ListenPacket("udp", fmt.Sprint("127.0.0.1:", b.Port())); err == nil {
		defer taken.Close()
	}
	back := join(t, "secret", b.id, "127.0.0.1:0", a)
	if err := back.Update(func(self *Member) { self.PeerPort = 4711 }); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "a knows b at its new address", func() bool {
		m, ok := a.Member(b.id)
		return ok && m.PeerPort == 4711
	})
}

// When a node starts, several goroutines update its announcement concurrently. memberlist must end up with the
// latest announcement.
func TestConcurrentUpdatesAllReachMemberlist(t *testing.T) {
	c := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	testwait.Until(t, "gossip starts", func() bool { return c.list.Load() != nil })
	for round := range 3000 {
		var updates sync.WaitGroup
		for range 8 {
			updates.Go(func() {
				if err := c.Update(func(self *Member) { self.Cluster = layout.NewClusterID() }); err != nil {
					t.Error(err)
				}
			})
		}
		updates.Wait()
		want, _ := c.Member(c.id)
		if got, err := decodeMember(c.id, c.list.Load().LocalNode().Meta); err != nil || got.Cluster != want.Cluster {
			t.Fatalf("round %d: memberlist spreads cluster %s (%v), want %s", round, got.Cluster, err, want.Cluster)
		}
	}
}
