package membership

import (
	"strings"
	"testing"
)

func TestInviteOnLoopbackNamesTheListener(t *testing.T) {
	a := &Agent{cfg: Config{PeerOnLoopback: true}}
	if _, err := a.NewJoinToken(JoinTokenLifetime); err == nil || !strings.Contains(err.Error(), "peer_listen") {
		t.Errorf("invite: %v", err)
	}
}

func TestAddressesOfPeers(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1": "10.0.0.1:7071", "node1.example.com:8071": "node1.example.com:8071", "http://node1/": "node1:7071", "https://10.0.0.1:7071": "10.0.0.1:7071",
		"[fd00::1]": "[fd00::1]:7071", "[fd00::1]:1": "[fd00::1]:1",
		"": "", "http://": "", "node1:port": "", "node1/path": "", "node1:99999": "", "me@node1": "", "a b": "",
	} {
		if got, err := parsePeer(text); got != want || (err == nil) != (want != "") {
			t.Errorf("parsePeer(%q) = %q, %v, want %q", text, got, err, want)
		}
	}
}
