package fetch

import (
	"crypto/x509"
	"net/http"
	"os"
	"os/exec"
	"testing"
)

// The image has no file but the programs, and fetches from https all the same.
func TestAuthoritiesWhereTheSystemHasNone(t *testing.T) {
	const ask = "PARTSTORE_TEST_AUTHORITIES"
	if os.Getenv(ask) != "" {
		if pool := New(Config{Hosts: []string{"example.com"}}).client.Transport.(*http.Transport).TLSClientConfig.RootCAs; pool == nil || pool.Equal(x509.NewCertPool()) {
			t.Fatal("no authority is known")
		}
		return
	}
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), ask+"=1", "SSL_CERT_FILE=/dev/null", "SSL_CERT_DIR="+t.TempDir())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
