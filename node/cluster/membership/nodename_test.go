package membership

import (
	"strings"
	"testing"
)

func TestNameOfHost(t *testing.T) {
	for host, want := range map[string]string{
		"node1": "node1", "Store-2.example.com": "store-2", "ip-10-0-0-1.ec2.internal": "ip-10-0-0-1",
		strings.Repeat("x", 63): strings.Repeat("x", 54),
		"":                      "", "localhost": "", "localhost.localdomain": "", "(none)": "", "10.0.0.1": "", "3f2a9c1b7d4e": "", "-x": "",
	} {
		if got := nameOfHost(host); got != want {
			t.Errorf("nameOfHost(%q) = %q, want %q", host, got, want)
		}
	}
}
