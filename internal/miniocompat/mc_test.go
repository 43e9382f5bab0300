package miniocompat

import (
	"context"
	"io"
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
		err := RunMC(ctx, []string{"ready", "local"}, nil, func() string { return node.URL }, &out)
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
	env := []string{"MC_HOST_other=https://user:a/b@c@" + other.Listener.Addr().String()}
	must(t, RunMC(t.Context(), []string{"--insecure", "ready", "other"}, env, nil, io.Discard))
	if RunMC(t.Context(), []string{"ready", "other"}, env, nil, io.Discard) == nil {
		t.Error("an untrusted certificate was accepted")
	}
}

func TestOtherCommandsNameTheirEquivalent(t *testing.T) {
	for command, want := range map[string]string{
		"--json -C dir mb local/ready": "partctl bucket create", "admin user add a b c": "partctl user", "mirror a b": "S3 client",
		"": "mc ready", "ready": "one alias", "ready local --maintenance": "ok-to-stop",
	} {
		if err := RunMC(t.Context(), strings.Fields(command), nil, nil, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", command, err, want)
		}
	}
}
