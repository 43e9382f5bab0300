package main

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcert"
)

func TestANodeIsTrustedByItsAuthority(t *testing.T) {
	cert, key := testcert.New(t, time.Hour).Write(t, t.TempDir())
	other, _ := testcert.New(t, time.Hour).Write(t, t.TempDir())
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") }))
	node.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	node.StartTLS()
	defer node.Close()
	for _, tc := range []struct {
		flag, env, pin string
		status         int
		says           string
	}{
		{flag: cert, env: other},
		{env: cert},
		{pin: cert},
		{flag: cert, pin: other, status: 4, says: "not the pinned one"},
		{pin: key, status: 2, says: "does not begin with a PEM certificate"},
		{flag: other, status: 4, says: "pass the CA certificate with --ca-file"},
		{flag: key, status: 2, says: "contains no PEM certificate"},
		{flag: cert + ".absent", status: 2, says: "no such file"},
	} {
		var said strings.Builder
		getenv := func(name string) string { return map[string]string{caEnv: tc.env, pinEnv: tc.pin}[name] }
		status := run(t.Context(), []string{"user", "list", "--admin", node.URL, "--ca-file", tc.flag}, io.Discard, &said, getenv)
		if status != tc.status || !strings.Contains(said.String(), tc.says) {
			t.Errorf("%+v: exit status %d, %s", tc, status, &said)
		}
	}
}
