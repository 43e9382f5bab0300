package mc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestReadyWaitsForTheNode(t *testing.T) {
	for _, becomesReady := range []bool{true, false} {
		ctx, cancel := context.WithCancel(t.Context())
		var requests atomic.Int32
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) > 1 {
				if becomesReady && r.URL.Path == "/readyz" {
					return
				}
				cancel()
			}
			http.Error(w, "still starting", http.StatusServiceUnavailable)
		}))
		var out strings.Builder
		err := Run(ctx, []string{"ready", "local"}, Config{Environ: newShell(t).environ, AdminURL: func() string { return node.URL }, Stdout: &out})
		if (err == nil) != becomesReady || (out.Len() > 0) != becomesReady || err != nil && !strings.Contains(err.Error(), "still starting") {
			t.Errorf("ready %t: %q, %v", becomesReady, out.String(), err)
		}
		cancel()
		node.Close()
	}
}

func TestReadyChecksTheHostOfAnAlias(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/minio/health/cluster", func(http.ResponseWriter, *http.Request) {})
	other := httptest.NewTLSServer(mux)
	defer other.Close()
	sh := newShell(t, "MC_HOST_other=https://user:a/b@c@"+other.Listener.Addr().String())
	sh.ok("alias set saved " + other.URL + " key secret --api S3v4")
	for _, name := range []string{"other", "saved"} {
		sh.ok("--insecure ready " + name)
		sh.fails("ready "+name, "certificate")
	}
}

func TestReadyCanAskOnlyForReads(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/minio/health/cluster/read", func(http.ResponseWriter, *http.Request) {})
	readOnly := httptest.NewServer(mux)
	defer readOnly.Close()
	newShell(t, "MC_HOST_other=http://user:secret@"+readOnly.Listener.Addr().String()).ok("ready --cluster-read other")
}
