package gossip

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
)

// hangingDNS is a resolver that blocks until the context ends.
type hangingDNS struct{}

func (hangingDNS) LookupNetIP(ctx context.Context, _, _ string) ([]netip.Addr, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (h hangingDNS) lookup(ctx context.Context, host string) (net.IP, error) {
	_, err := h.LookupNetIP(ctx, "ip", host)
	return nil, err
}

func TestStoredAddressesAreJoinedWhileDNSHangs(t *testing.T) {
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	b := run(t, Config{
		Self: Member{ID: layout.NewNodeID(), Name: "n", Zone: "z", Host: "b.example"}, Listen: "127.0.0.1:0", Secret: "secret",
		Seeds: []string{"a.example:7072"}, names: hangingDNS{}, lookup: hangingDNS{}.lookup,
		Known: func() []string { return []string{"127.0.0.1:" + strconv.Itoa(a.Port())} }, LastAddr: "127.0.0.1:" + strconv.Itoa(a.Port()),
	})
	testwait.Until(t, "both see both", func() bool { return sees(a, b.id) && sees(b, a.id) })
	if got := a.Numeric("b.example:7071"); got != "127.0.0.1:7071" {
		t.Errorf("the advertised name leads to %q", got)
	}
}
