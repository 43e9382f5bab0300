package health

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

// Any client can send a forwarding header, so it changes no verdict, marks no node and raises no alert.
func TestUntrustedProxyIsOnlyAHint(t *testing.T) {
	for address, want := range map[string]admin.Severity{"10.0.0.100": admin.SeverityWarning, "203.0.113.9": admin.SeverityInfo} {
		var s admin.Status
		s.Upkeep.Add(admin.Node{UntrustedProxies: []netip.Addr{netip.MustParseAddr(address)}})
		Assess(&s)
		i := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonProxyUntrusted })
		if i < 0 || s.Reasons[i].Severity != want || len(s.Reasons[i].Nodes) > 0 {
			t.Errorf("%s: %+v", address, s.Reasons)
		}
	}
	for _, f := range findings {
		if f.code == admin.ReasonProxyUntrusted && (f.health != admin.HealthOK || f.alertAfter != 0) {
			t.Errorf("%+v", f)
		}
	}
}
