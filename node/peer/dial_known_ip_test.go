package peer

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
)

func TestANameIsDialledOnlyIfItsKnownAddressFails(t *testing.T) {
	for known, want := range map[string][]string{"": {"name:1"}, "10.0.0.1:1": {"10.0.0.1:1"}, "10.0.0.9:1": {"10.0.0.9:1", "name:1"}} {
		var dialled []string
		dial := numericFirst(func(_ context.Context, _, addr string) (net.Conn, error) {
			if dialled = append(dialled, addr); addr == "10.0.0.9:1" {
				return nil, errors.New("refused")
			}
			return nil, nil
		}, func(string) string { return known })
		if _, err := dial(t.Context(), "tcp", "name:1"); err != nil || !slices.Equal(dialled, want) {
			t.Errorf("known address %q: dialled %q, %v; want %q", known, dialled, err, want)
		}
	}
}
