package clients

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

// servicesModule is the module that pins services which keep their data in a store.
const servicesModule = "services"

// Services that keep their data in an object store are set up as the manual says. They are expensive to build.
func TestS3Services(t *testing.T) {
	soakTier(t)
	download := exec.CommandContext(t.Context(), "go", "mod", "download")
	download.Dir = servicesModule
	if out, err := download.CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: the sources of the services cannot be had here: %v\n%s", err, lastLines(string(out)))
	}
	c := startCluster(t)
	t.Run("Thanos", func(t *testing.T) {
		home := setUp(t, c, "guides/clients.md#thanos", "thanos", "")
		suite{dir: servicesModule, pkg: "thanos", env: []string{"OBJSTORE=" + filepath.Join(home, "bucket.yml")}, least: 1}.run(t)
	})
	t.Run("registry", func(t *testing.T) { containerRegistry(t, c) })
	t.Run("driver of the registry", func(t *testing.T) {
		makeBucket(t, c, "driver")
		suite{
			dir: sources(t, servicesModule, "github.com/distribution/distribution/v3"), pkg: "registry/storage/driver/s3-aws", least: 75,
			args: []string{"-test.short"},           // else it writes 5 GiB
			skip: []string{"^TestClientTransport$"}, // is about the client alone
			env: []string{
				"AWS_ACCESS_KEY=" + c.AccessKeyID, "AWS_SECRET_KEY=" + c.SecretAccessKey, "AWS_REGION=us-east-1", "S3_BUCKET=driver", "S3_ENCRYPT=false",
				"REGION_ENDPOINT=http://" + spread(t, c.S3Endpoints()), "S3_SECURE=false", "S3_ACCELERATE=false", "AWS_S3_FORCE_PATH_STYLE=true",
			},
		}.run(t)
	})
}

// setUp puts the files of the manual into a home directory, for a new bucket and a service
// that listens on addr.
func setUp(t *testing.T, c *devcluster.Cluster, section, bucket, addr string) (home string) {
	t.Helper()
	makeBucket(t, c, bucket)
	nodes := spread(t, c.S3Endpoints())
	home = t.TempDir()
	follow(t, home, manual(t, section, map[string]string{
		"http://node1:9000": "http://" + nodes, "node1:9000": nodes, "localhost:5000": addr,
		"KEY": c.AccessKeyID, "SECRET": c.SecretAccessKey, "demo": bucket,
	}))
	return home
}

// containerRegistry pushes a blob in pieces and pulls it, for which the registry leads to
// the store.
func containerRegistry(t *testing.T, c *devcluster.Cluster) {
	addr := freeAddress(t)
	home := setUp(t, c, "guides/clients.md#container-registry", "registry", addr.String())
	cmd := exec.Command(built(t, servicesModule, "./registry"), "serve", filepath.Join(home, "config.yml"))
	cmd.Env = append(os.Environ(), "OTEL_TRACES_EXPORTER=none")
	serve(t, addr, cmd)

	blob := make([]byte, 23<<20)
	_, _ = rand.Read(blob) // never fails
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(blob))
	call := func(method, url string, body []byte, want int) (header http.Header, text []byte) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/octet-stream")
		answer, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if text, err = io.ReadAll(answer.Body); err != nil || answer.StatusCode != want {
			t.Fatalf("%s %s: %s, %v, %.300q", method, url, answer.Status, err, text)
		}
		return answer.Header, text
	}
	at, _ := call("POST", "http://"+addr.String()+"/v2/image/blobs/uploads/", nil, http.StatusAccepted)
	for _, piece := range [][]byte{blob[:7<<20], blob[7<<20:]} {
		at, _ = call("PATCH", at.Get("Location"), piece, http.StatusAccepted)
	}
	at, _ = call("PUT", at.Get("Location")+"&digest="+digest, nil, http.StatusCreated)
	location := at.Get("Location")
	if strings.HasPrefix(location, "/") {
		location = "http://" + addr.String() + location
	}
	if _, text := call("GET", location, nil, http.StatusOK); !bytes.Equal(text, blob) {
		t.Errorf("%d other bytes came back of %d", len(text), len(blob))
	}
}
