package node

import (
	"testing"

	"github.com/partstore/partstore/node/datadir"
)

// A node generates secrets only if it bootstraps a cluster alone, because other nodes could not know them.
func TestOnlyAStandaloneNodeGeneratesSecrets(t *testing.T) {
	member, joining := t.TempDir(), t.TempDir()
	if err := datadir.Save(member, datadir.Identity{Version: 1, Node: [16]byte{1}, Formed: true}); err != nil {
		t.Fatal(err)
	}
	if err := datadir.SaveSecrets(joining, datadir.Secrets{ClusterSecret: "secret of the cluster to join", Seeds: []string{"a:1"}}); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name  string
		cfg   Config
		makes bool
	}{
		{"a node without settings", Config{}, true},
		{"one that bootstraps a cluster alone", Config{BootstrapExpect: 1}, true},
		{"one with a root key", Config{AccessKeyID: "me", SecretAccessKey: "mine"}, true},
		{"one with seeds", Config{Seeds: []string{"a:1"}}, false},
		{"one of several that bootstrap a cluster", Config{BootstrapExpect: 3}, false},
		{"one with a cluster secret, which others may have", Config{ClusterSecret: "0123456789abcdef"}, false},
		{"a member", Config{DataDir: member}, false},
		{"one that used a join token, and was killed before it had joined", Config{DataDir: joining, BootstrapExpect: 1}, false},
	} {
		if tc.cfg.DataDir == "" {
			tc.cfg.DataDir = t.TempDir()
		}
		full, unsaved, err := tc.cfg.withSecrets()
		if err != nil || (unsaved != nil) != tc.makes || tc.makes && (full.ClusterSecret == "" || full.Validate() != nil) {
			t.Errorf("%s: makes %+v, and has %+v, %v", tc.name, unsaved, full, err)
		}
		if tc.cfg.DataDir == joining && full.BootstrapExpect != 0 {
			t.Errorf("%s bootstraps its own cluster", tc.name)
		}
	}
}

// Only clusters that use peer TLS issue join tokens. A node that joined with a token must therefore use TLS, even
// if it listens on a loopback address.
func TestANodeThatJoinedWithATokenUsesPeerTLS(t *testing.T) {
	for _, setting := range []string{"", "auto"} {
		c := Config{DataDir: t.TempDir(), PeerListen: "127.0.0.1:7171", PeerTLS: setting, Invitation: &datadir.Secrets{ClusterSecret: "0123456789abcdef", Seeds: []string{"a:1"}}}
		first, unsaved, err := c.withSecrets()
		if err != nil || !first.peerTLS() {
			t.Errorf("peer_tls %q, after a join: TLS is off, %v", setting, err)
		}
		if err := datadir.SaveSecrets(c.DataDir, *unsaved); err != nil {
			t.Fatal(err)
		}
		c.Invitation = nil
		if later, _, err := c.withSecrets(); err != nil || !later.peerTLS() {
			t.Errorf("peer_tls %q, and started again: TLS is off, %v", setting, err)
		}
	}
}

func TestAJoinDoesNotSaveTheConfiguredPrimaryKey(t *testing.T) {
	primary, generated := datadir.NewSecrets().SealingKeys, datadir.NewSecrets().SealingKeys
	both := primary + "," + generated
	for setting, saved := range map[string]string{primary: generated, "": both} {
		c := Config{DataDir: t.TempDir(), PrimarySealingKey: setting, Invitation: &datadir.Secrets{SealingKeys: both}}
		if full, unsaved, err := c.withSecrets(); err != nil || full.SealingKeys != both || unsaved.SealingKeys != saved {
			t.Errorf("primary key %q: uses %q, saves %+v, %v", setting, full.SealingKeys, unsaved, err)
		}
	}
}

func TestSamePeerSecurity(t *testing.T) {
	const loopback, secret = "127.0.0.1:7071", "0123456789abcdef"
	joined := t.TempDir()
	if err := datadir.SaveSecrets(joined, datadir.Secrets{ClusterSecret: secret, Seeds: []string{"a:1"}}); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		was, now Config
		same     bool
	}{
		"auto to on":               {Config{}, Config{PeerTLS: "on"}, true},
		"auto to off":              {Config{}, Config{PeerTLS: "off"}, false},
		"loopback, auto to on":     {Config{PeerListen: loopback}, Config{PeerListen: loopback, PeerTLS: "on"}, false},
		"loopback, auto to off":    {Config{PeerListen: loopback}, Config{PeerListen: loopback, PeerTLS: "off"}, true},
		"leaving loopback":         {Config{PeerListen: loopback}, Config{}, false},
		"joined, leaving loopback": {Config{DataDir: joined, PeerListen: loopback}, Config{}, true},
		"the saved secret":         {Config{DataDir: joined}, Config{ClusterSecret: secret}, true},
		"another secret":           {Config{DataDir: joined}, Config{ClusterSecret: secret + "2"}, false},
	} {
		if got := tc.was.SamePeerSecurity(tc.now); got != tc.same {
			t.Errorf("%s: got %v, want %v", name, got, tc.same)
		}
	}
}
