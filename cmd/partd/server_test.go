package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

// startServer creates folders in dir, starts "partd minio server", and waits until it is ready.
func startServer(t *testing.T, dir, folders string, environ ...string) (endpoint string, stop func()) {
	t.Helper()
	for name := range strings.FieldsSeq(folders) {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	stdout, out := io.Pipe()
	var log sharedBuffer
	var running sync.WaitGroup
	running.Go(func() {
		defer out.Close()
		run(ctx, []string{"minio", "server", dir, "--address", miniocompat.FreePort}, stdio{out: out, err: &log},
			append(environ, "MINIO_BROWSER=off", "PARTSTORE_ADMIN_LISTEN="+miniocompat.FreePort, "GOGC=100", "GOMEMLIMIT=off"))
	})
	stop = func() { cancel(); stdout.Close(); running.Wait() }
	t.Cleanup(stop)
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if url, ok := strings.CutPrefix(lines.Text(), "API: "); ok {
			return url, stop
		}
	}
	t.Fatalf("the server did not start:\n%s", log.String())
	return "", nil
}

// expectS3 sends a request and returns the region header and the body. key is both the ID and the secret.
func expectS3(t *testing.T, key, method, url string, status int) (region, body string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	signature.Signer{AccessKeyID: key, Secret: key, Region: "us-east-1"}.Presign(r, time.Hour, time.Now())
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status {
		t.Fatalf("%s %s: %d, want %d: %s, %v", method, url, resp.StatusCode, status, b, err)
	}
	return resp.Header.Get("X-Amz-Bucket-Region"), string(b)
}

func awaitGreeted(t *testing.T, dir string) {
	t.Helper()
	testwait.Until(t, `"partd serve" would not announce a new cluster in this directory`, func() bool {
		stored, err := datadir.LoadSecrets(dir)
		return err == nil && stored.Told
	})
}

func TestServerAcrossRestarts(t *testing.T) {
	const byDefault, own, folders = "minioadmin", "minio123", "registry store backups"
	dir := filepath.Join(t.TempDir(), "data")
	url, stop := startServer(t, dir, folders+" once", "MINIO_DEFAULT_BUCKETS=listed", "MINIO_REGION_NAME=eu-west-1")
	for bucket := range strings.FieldsSeq(folders + " listed") {
		expectS3(t, byDefault, "PUT", url+"/"+bucket+"/a", 200)
	}
	for _, path := range []string{"/", "/once?location"} {
		if _, body := expectS3(t, byDefault, "GET", url+path, 200); !strings.Contains(body, ">eu-west-1<") {
			t.Errorf("GET %s: %s", path, body)
		}
	}
	if region, _ := expectS3(t, byDefault, "HEAD", url+"/once", 200); region != "eu-west-1" {
		t.Errorf("region %q", region)
	}
	expectS3(t, byDefault, "DELETE", url+"/once", 204)
	awaitGreeted(t, dir)
	stop()

	url, stop = startServer(t, dir, folders+" later")
	expectS3(t, byDefault, "HEAD", url+"/later", 200)
	expectS3(t, byDefault, "HEAD", url+"/once", 404)
	stop()

	url, stop = startServer(t, dir, folders, "MINIO_ROOT_USER="+own, "MINIO_ROOT_PASSWORD="+own)
	expectS3(t, own, "GET", url+"/registry/a", 200)
	expectS3(t, byDefault, "GET", url+"/registry/a", 403)
	stop()
	if status, _, stderr := partd(t, nil, "server", dir); status != exitError || !strings.Contains(stderr, "default key is not allowed") {
		t.Errorf("without the root key: %d, %q", status, stderr)
	}
	for _, command := range [][]string{{"serve"}, {"config", "keys"}} {
		status, _, stderr := partd(t, []string{"MINIO_ROOT_USER=" + own}, append(command, "--data-dir", dir)...)
		if status != exitError || !strings.Contains(stderr, "PARTSTORE_ACCESS_KEY_ID") {
			t.Errorf("%s with MinIO's key: %d, %q", command, status, stderr)
		}
	}

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	url, _ = startServer(t, dir, folders)
	expectS3(t, byDefault, "HEAD", url+"/registry", 200)
	expectS3(t, byDefault, "GET", url+"/registry/a", 404)
}

func TestServerHasMinIOsKMSKeyWithoutAVolume(t *testing.T) {
	url, _ := startServer(t, t.TempDir(), "photos", "MINIO_KMS_SECRET_KEY=my-key:"+strings.Repeat("A", 43)+"=")
	client := testnodes.S3{URL: url}.As("minioadmin", "minioadmin")
	r, err := client.OK(t.Context(), "PUT", "/photos/k", "text", "X-Amz-Server-Side-Encryption", "aws:kms")
	if id := r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"); err != nil || id != "my-key" {
		t.Errorf("key %q, %v", id, err)
	}
}

func TestServerMovesOnlyTheDefaultAdminPort(t *testing.T) {
	const free = miniocompat.FreePort
	taken, err := net.Listen("tcp", free)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, anyPort := range []bool{true, false} {
		n, err := openBesideOthers(t.Context(), node.Config{
			DataDir: t.TempDir(), AdminListen: taken.Addr().String(), ClientListen: free, PeerListen: free, GossipListen: free,
			S3Listen: "off", ConsoleListen: "off", Logger: slog.New(slog.DiscardHandler),
		}, anyPort)
		if (err == nil) != anyPort {
			t.Errorf("any port %t: %v", anyPort, err)
		}
		if err == nil {
			n.Close()
		}
	}
}

func TestServerCommandsThatStartNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("old/.minio.sys", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		command, variable, want string
		status                  int
	}{
		{"minio --version", "", "minio version Partstore", exitDone},
		{"minio server --help", "", "MINIO_ROOT_USER", exitDone},
		{"minio gateway s3", "", `"gateway"`, exitUsage},
		{"minio --quiet server old", "", "cannot start on the MinIO volume", exitError},
		{"minio minio server new", "MINIO_REGION=a/b", "invalid s3_region", exitError},
		{"mc admin info local", "", "partctl status", exitError},
	} {
		if status, stdout, stderr := partd(t, strings.Fields(tc.variable), strings.Fields(tc.command)...); status != tc.status || !strings.Contains(stdout+stderr, tc.want) {
			t.Errorf("%+v: %d, %q", tc, status, stdout+stderr)
		}
	}
	if entries, err := os.ReadDir("old"); len(entries) != 1 {
		t.Errorf("MinIO's directory now has %v, %v", entries, err)
	}
}

func TestKubernetesServiceVariablesAreIgnored(t *testing.T) {
	for variable, ignored := range map[string]bool{
		"PORT=tcp://10.0.0.1:9000": true, "SERVICE_HOST=10.0.0.1": true, "SERVICE_PORT=9000": true, "SERVICE_PORT_S3=9000": true,
		"PORT_7072_UDP=udp://10.0.0.1:7072": true, "PORT_9000_TCP_PROTO=tcp": true, "PORT_9000_TCP_PORT=9000": true,
		"CONSOLE_PORT=tcp://[fd00::1]:9001": true, "CONSOLE_PORT_9001_TCP_ADDR=fd00::1": true,
		"PORT=9000": false, "CONSOLE_PORT=9001": false,
	} {
		if _, err := fromEnviron([]string{envPrefix + variable}); (err == nil) != ignored {
			t.Errorf("%s: %v", variable, err)
		}
	}
}

func TestServerSharesItsOwnFoldersWithPlaceholders(t *testing.T) {
	const folders = "store registry backups photos"
	dir := filepath.Join(t.TempDir(), "data")
	for name := range strings.FieldsSeq(folders) {
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, name), 0o700), os.WriteFile(filepath.Join(dir, name, ".gitkeep"), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	url, _ := startServer(t, dir, "")
	for name := range strings.FieldsSeq(folders) {
		if expectS3(t, "minioadmin", "PUT", url+"/"+name+"/a", 200); !exists(filepath.Join(dir, name, ".gitkeep")) {
			t.Errorf("%s lost its placeholder", name)
		}
	}
}
