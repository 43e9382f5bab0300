package gossip

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// fixedResolver resolves every name to the addresses in the string, which are separated by spaces.
type fixedResolver string

func (l fixedResolver) LookupNetIP(context.Context, string, string) (ips []netip.Addr, _ error) {
	for text := range strings.FieldsSeq(string(l)) {
		ips = append(ips, netip.MustParseAddr(text))
	}
	return ips, nil
}

func TestEveryAddressOfASeedIsJoined(t *testing.T) {
	for name, want := range map[fixedResolver]string{
		"::1 ::ffff:127.0.0.1":                         "127.0.0.1:7",
		"fd00::1 fd00::2":                              "[fd00::1]:7 [fd00::2]:7",
		"10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4 10.0.0.5": "10.0.0.1:7 10.0.0.2:7 10.0.0.3:7 10.0.0.4:7 10.0.0.5:7",
	} {
		known := map[string]bool{}
		for round, most := range []int{joinsPerSeed, joinsPerSeed, 0} {
			missing, err := resolveSeed(t.Context(), name, "nodes:7", known)
			if err != nil || len(missing) > most {
				t.Errorf("%s, round %d: %v, %v", name, round, missing, err)
			}
			for _, addr := range missing {
				known[addr] = true
			}
		}
		if got := strings.Join(slices.Sorted(maps.Keys(known)), " "); got != want {
			t.Errorf("%s: joined %s, want %s", name, got, want)
		}
	}
}
