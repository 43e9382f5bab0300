package cluster

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

const provisionedTargets = `
targets:
  hook: {type: webhook, url: "%s/hook", secret_env: TOKEN, ca_file: ca.pem}
  site: {type: s3, url: "%[1]s", bucket: copy, access_key_id: test-key, secret_env: SECRET, ca_file: ca.pem}
buckets:
  - copy
  - {name: media, encryption: true, lifecycle: {expire: 1y}, notifications: hook, replication: site}
`

func TestProvisionedTargetsCanStartLater(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for nodes, scheme := range map[int]layout.Scheme{1: {}, 3: smallScheme} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			provisionBeforeTargets(t, nodes, scheme)
		})
	}
}

func provisionBeforeTargets(t *testing.T, nodes int, scheme layout.Scheme) {
	var site atomic.Pointer[string] // nil while the targets are down
	var missed, notified atomic.Bool
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", *site.Load() }}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case site.Load() == nil:
			missed.CompareAndSwap(false, r.URL.Path == "/hook")
			panic(http.ErrAbortHandler)
		case r.URL.Path == "/hook":
			body, _ := io.ReadAll(r.Body)
			notified.Store(r.Header.Get("Authorization") == "Bearer token" && strings.Contains(string(body), "media/a.jpg"))
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	p := admin.Provisioning{Document: fmt.Sprintf(provisionedTargets, server.URL), Env: map[string]string{"TOKEN": "token", "SECRET": "test-secret"}}
	p.Files = map[string]string{"ca.pem": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))}
	document, err := manifest.Parse(p.Document, manifest.Attachments{Files: p.Files, Variables: p.Env})
	if err != nil {
		t.Fatal(err)
	}
	c := testcluster.Start(t, nodes, scheme, func(cfg *node.Config) { cfg.Provision = document })
	send := func(method, path string) (ok bool, _ http.Header) {
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+c.Addrs(nodes).S3+path, nil)
		c.Must(err)
		signer := signature.Signer{AccessKeyID: "test-key", Secret: "test-secret", Region: "us-east-1"}
		signer.Presign(r, time.Hour, time.Now())
		resp, err := http.DefaultClient.Do(r)
		c.Must(err)
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK, resp.Header
	}
	if ok, h := send(http.MethodPut, "/media/a.jpg"); !ok || h.Get("X-Amz-Server-Side-Encryption") != "AES256" || h.Get("X-Amz-Expiration") == "" {
		t.Fatalf("the first upload: %t, %v", ok, h)
	}
	for _, setting := range []string{"encryption", "lifecycle", "notification", "replication"} {
		if ok, _ := send(http.MethodGet, "/media?"+setting); !ok {
			t.Errorf("the S3 API cannot read %s", setting)
		}
	}
	c.Eventually("a failed delivery", missed.Load)
	site.Store(new(c.Addrs(1).S3))
	c.Eventually("the notification", notified.Load)
	c.Eventually("the copy", func() bool {
		ok, _ := send(http.MethodHead, "/copy/a.jpg")
		return ok
	})
	if result, err := c.Admin(1).Provision(t.Context(), p); err != nil || len(result.Names(admin.ProvisionUnchanged)) != 8 {
		t.Errorf("applying it again: %+v, %v", result, err)
	}
}
