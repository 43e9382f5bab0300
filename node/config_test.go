package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/peer/gossip"
)

func TestPeersEncryptUnlessOnLoopback(t *testing.T) {
	for _, tc := range []struct {
		setting, listen string
		want            bool
	}{
		{"", "", true},
		{"auto", ":7071", true},
		{"auto", "10.0.0.1:7071", true},
		{"auto", "127.0.0.1:7071", false},
		{"auto", "[::1]:7071", false},
		{"on", "127.0.0.1:7071", true},
		{"off", "10.0.0.1:7071", false},
	} {
		c := Config{PeerTLS: tc.setting, PeerListen: tc.listen}.WithDefaults()
		if got := c.peerTLS(); got != tc.want {
			t.Errorf("peer_tls %q at %q = %v", tc.setting, tc.listen, got)
		}
	}
	if err := (Config{PeerTLS: "of"}).Validate(); err == nil || !strings.Contains(err.Error(), "peer-tls") {
		t.Errorf("Validate of peer_tls %q = %v", "of", err)
	}
}

func TestTheNumberOfDrivesIsLimited(t *testing.T) {
	c := Config{StoreDirs: make([]string, gossip.MaxCompactDrives-1)}
	if err := c.Validate(); strings.Contains(err.Error(), "store_dirs lists") {
		t.Errorf("Validate with %d stores = %v", gossip.MaxCompactDrives, err)
	}
	c.StoreDirs = append(c.StoreDirs, "one more")
	if err := c.Validate(); !strings.Contains(err.Error(), "lists 64 directories") {
		t.Errorf("Validate with one too many = %v", err)
	}
}

func TestTheRegistryCacheFollowsMemoryUnlessItIsSet(t *testing.T) {
	for memory, want := range map[int64]int64{128 << 20: 16 << 20, 512 << 20: 32 << 20, 1 << 30: 64 << 20, 32 << 30: 1 << 30, 1 << 40: 4 << 30, 1<<63 - 1: 64 << 20} {
		if got := (Config{}).registryCache(memory); got != want {
			t.Errorf("the default with %d bytes of memory is %d, want %d", memory, got, want)
		}
		if got := (Config{RegistryCache: 20 << 20}).registryCache(memory); got != 20<<20 {
			t.Errorf("a cache of 20 MiB became %d bytes", got)
		}
	}
	for size, valid := range map[int]bool{-1: false, 0: true, 512: false, 16 << 20: true} {
		if err := (Config{RegistryCache: size}).Validate(); strings.Contains(err.Error(), "registry_cache") == valid {
			t.Errorf("Validate with a cache of %d bytes = %v", size, err)
		}
	}
}

func TestTheSmallPartLimitHasBounds(t *testing.T) {
	for limit, valid := range map[int]bool{-1: false, 0: true, 16: false, 1 << 10: true, 64 << 10: true, 64<<10 + 1: false} {
		if err := (Config{SmallPartLimit: limit}).Validate(); strings.Contains(err.Error(), "small_part_limit") == valid {
			t.Errorf("Validate with a limit of %d = %v", limit, err)
		}
	}
}

func TestShortSecretsAreNamed(t *testing.T) {
	c := Config{SecretAccessKey: strings.Repeat("s", 15), AdminToken: strings.Repeat("t", 16)}
	if got := c.shortSecrets(); !slices.Equal(got, []string{"secret access key"}) {
		t.Errorf("%q", got)
	}
}

func TestPayloadMemoryFollowsMemory(t *testing.T) {
	for memory, want := range map[int64]int{32 << 20: 16, 256 << 20: 64, 512 << 20: 128, 4 << 30: 512, 24 << 30: 768, 128 << 30: 4096, 1 << 40: 8192, 1<<63 - 1: 128} {
		if got := defaultPayloadMemory(memory); got != want {
			t.Errorf("the default with %d bytes of memory is %d MiB, want %d", memory, got, want)
		}
	}
}

func TestNoNodeStartsWithoutTheCertificateItWasGiven(t *testing.T) {
	for want, cfg := range map[string]Config{
		"set both or neither": {ClientTLSKey: "tls.key"},
		"open absent.crt":     {ClientTLSCert: "absent.crt", ClientTLSKey: "tls.key"},
	} {
		cfg.DataDir = t.TempDir()
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestPublicURLs(t *testing.T) {
	for text, want := range map[string]string{
		"HTTPS://Console.Example.com:443/": "https://console.example.com", "http://[::1]:9001": "http://[::1]:9001", "http://nas:443": "http://nas:443",
		"example.com": "", "ftp://example.com": "", "https://": "", "https://example.com?a": "",
		"https://Example.com/My/ui/": "https://example.com/My/ui", "https://example.com/a/../b": "", "https://example.com//a": "",
		"https://example.com/a%2Fb": "", "https://example.com/a#b": "", "https://s3.example.com/console": "",
		"https://user@example.com": "", "https://example.com:99999": "",
		"https://S3.example.com:443/": "", // invalid, because the S3 API has the same origin
	} {
		got, _, err := Config{ConsoleURL: text, S3URL: "https://s3.example.com"}.publicURLs()
		if got != want || (err == nil) != (want != "") {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
}
