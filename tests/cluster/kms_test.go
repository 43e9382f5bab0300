package cluster

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/transit/transittest"
)

// encryptions has the request headers for each kind of key that createKMSKeys prepares.
var encryptions = map[string][]string{
	"s3":    {sse.AlgorithmHeader, "AES256"},
	"local": {sse.AlgorithmHeader, "aws:kms", sse.KeyIDHeader, "local"},
	"vault": {sse.AlgorithmHeader, "aws:kms", sse.KeyIDHeader, "vault"},
}

func createKMSKeys(t testing.TB, c *testcluster.Cluster, vault *transittest.Server) {
	for name, transit := range map[string]string{"local": "", "vault": vault.CreateKey("outside").String()} {
		_, err := admin.CreateKMSKey.Call(t.Context(), c.Admin(1), admin.KMSKeyRequest{Name: name, Transit: transit})
		c.Must(err)
	}
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
}

func TestAnExternalKeyStaysOutsideAndItsOutageCostsOnlyItsObjects(t *testing.T) {
	testtier.Gate(t)
	vault := transittest.New(t)
	login := vault.AppRoleConfig()
	c := startNodes(t, 3, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) { cfg.Vault = login })
	createKMSKeys(t, c, vault)
	text := func(key string) string { return strings.Repeat("text of "+key+". ", 10_000) }
	for _, key := range []string{"plain", "s3", "local", "vault"} {
		_, err := c.S3(2).OK(t.Context(), http.MethodPut, "/"+bucket+"/"+key, text(key), encryptions[key]...)
		c.Must(err)
	}
	reads := func(i int, key string) bool {
		r, err := c.S3(i).Do(t.Context(), http.MethodGet, "/"+bucket+"/"+key, "")
		return err == nil && r.Body == text(key)
	}
	var backup bytes.Buffer
	c.Must(c.Admin(1).RegistryBackup(t.Context(), &backup))

	for i := 1; i <= 3; i++ {
		c.Must(c.Kill(i))
	}
	files := map[string][]byte{"the registry backup": backup.Bytes()}
	c.Must(filepath.WalkDir(filepath.Dir(c.Dir(1)), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files[path], err = os.ReadFile(path)
		}
		return err
	}))
	holder := func(secret []byte) string {
		for name, content := range files {
			for _, form := range []string{string(secret), hex.EncodeToString(secret), base64.StdEncoding.EncodeToString(secret)} {
				if bytes.Contains(content, []byte(form)) {
					return name
				}
			}
		}
		return ""
	}
	if holder([]byte("text of plain")) == "" {
		t.Error("the search does not find unencrypted data")
	}
	for i, secret := range append(vault.Secrets(), []byte("text of vault"), []byte("text of local")) {
		if name := holder(secret); name != "" {
			t.Errorf("%s holds secret %d", name, i)
		}
	}

	vault.SetDown(true)
	for i := 1; i <= 3; i++ {
		c.Must(c.Start(i))
	}
	c.WaitReady()
	c.AwaitStatus(1, "a finding before any read", func(s admin.Status) bool { return len(s.Upkeep.KMSUnavailable) == 3 && s.Health != admin.HealthOK })
	for i := 1; i <= 3; i++ {
		c.Eventually("the other objects", func() bool { return reads(i, "s3") && reads(i, "local") })
		for _, request := range [][]string{{http.MethodGet}, append([]string{http.MethodPut}, encryptions["vault"]...)} {
			r, err := c.S3(i).Do(t.Context(), request[0], "/"+bucket+"/vault", "", request[1:]...)
			if err != nil || r.Status != http.StatusServiceUnavailable || !strings.Contains(r.Body, "key service") || strings.Contains(r.Body, "outside") {
				t.Errorf("%s on node%d: %d %.300s, %v", request[0], i, r.Status, r.Body, err)
			}
		}
	}
	vault.SetDown(false)
	c.AwaitStatus(1, "the end of the finding", func(s admin.Status) bool { return len(s.Upkeep.KMSUnavailable) == 0 })
	for i := 1; i <= 3; i++ {
		c.Eventually("the object after the outage", func() bool { return reads(i, "vault") })
	}
}

// discardBodies reads each response without keeping it, because collecting that garbage would dominate a download.
type discardBodies struct{}

func (discardBodies) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return nil, err
	}
	resp.Body = http.NoBody
	return resp, nil
}

// BenchmarkSSEKMS compares SSE-KMS with SSE-S3 on one node. Each iteration sends one request of each kind, in random
// order, so that all see the same noise. The ratios are of the total time, which includes calls to the key service.
func BenchmarkSSEKMS(b *testing.B) {
	vault := transittest.New(b)
	login := vault.Config()
	c := testcluster.Start(b, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.Vault = login })
	createKMSKeys(b, c, vault)
	client := c.S3(1)
	client.HTTP = &http.Client{Transport: discardBodies{}}
	kinds := []string{"s3", "local", "vault"}
	for _, size := range []int{4 << 10, 16 << 20} {
		for _, method := range []string{http.MethodPut, http.MethodGet} {
			b.Run(fmt.Sprintf("%s/%dKiB", method, size>>10), func(b *testing.B) {
				payload, total, order := strings.Repeat("x", size), map[string]time.Duration{}, slices.Clone(kinds)
				send := func(method, kind string) {
					body, header := payload, encryptions[kind]
					if method == http.MethodGet {
						body, header = "", nil
					}
					_, err := client.OK(b.Context(), method, "/"+bucket+"/"+kind, body, header...)
					c.Must(err)
				}
				for _, kind := range kinds {
					send(http.MethodPut, kind)
				}
				for b.Loop() {
					rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
					for _, kind := range order {
						began := time.Now()
						send(method, kind)
						total[kind] += time.Since(began)
					}
				}
				for _, kind := range kinds[1:] {
					b.ReportMetric(float64(total[kind])/float64(total["s3"]), kind+"/s3")
				}
			})
		}
	}
}
