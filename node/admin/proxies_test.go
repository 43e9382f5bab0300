package admin

import (
	"net/netip"
	"slices"
	"testing"
)

// Any client can send a forwarding header, so it changes no verdict, marks no node and raises no alert.
func TestUntrustedProxyIsOnlyAHint(t *testing.T) {
	for address, want := range map[string]Severity{"10.0.0.100": SeverityWarning, "203.0.113.9": SeverityInfo} {
		var s Status
		s.Upkeep.Add(Node{UntrustedProxies: []netip.Addr{netip.MustParseAddr(address)}})
		s.Assess()
		i := slices.IndexFunc(s.Reasons, func(r Reason) bool { return r.Code == ReasonProxyUntrusted })
		if i < 0 || s.Reasons[i].Severity != want || len(s.Reasons[i].Nodes) > 0 {
			t.Errorf("%s: %+v", address, s.Reasons)
		}
	}
	for _, f := range findings {
		if f.code == ReasonProxyUntrusted && (f.health != HealthOK || f.alertAfter != 0) {
			t.Errorf("%+v", f)
		}
	}
}
