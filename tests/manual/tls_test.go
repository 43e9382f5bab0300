package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestEnableTLSAndRenewTheCertificate(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	need(t, "openssl")
	m := cluster(t, 1, 0)[0]
	m.follow("guides/tls.md#get-a-certificate")
	m.follow("guides/tls.md#turn-on-https")
	for url, want := range map[string]string{"http://10.0.0.1:9000/": "400", "http://10.0.0.1:7070/": "400", "http://127.0.0.1:7073/readyz": "200"} {
		if got := m.run("curl -sS -o /dev/null -w '%{http_code}' " + url); got != want {
			t.Errorf("GET %s: status %s, want %s", url, got, want)
		}
	}

	// The second certificate has a new key, so only a node that reloaded it passes verification.
	m.follow("guides/tls.md#get-a-certificate")
	m.follow("guides/tls.md#renew-the-certificate")
	m.until("curl -sS --cacert tls.crt https://10.0.0.1:9000/")
	if out := m.run("partctl health"); strings.Contains(out, "certificate_") {
		t.Errorf("health after the renewal:\n%s", out)
	}
}
