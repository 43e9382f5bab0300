package compose

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// composeProject returns a function that runs Compose on a project of its own.
func composeProject(t *testing.T, file string) func(args ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "docker-compose.yml")
	must(t, os.WriteFile(path, []byte(file), 0o600))
	program := []string{"docker", "compose"}
	if exec.Command("docker", "compose", "version").Run() != nil {
		program = []string{"docker-compose"}
	}
	project := "partstore-guide-" + strings.ToLower(rand.Text())
	compose := func(args ...string) string {
		t.Helper()
		cmd := exec.Command(program[0], append(append(program[1:], "--project-name", project, "--file", path), args...)...)
		var stderr strings.Builder
		cmd.Dir, cmd.Stderr = filepath.Dir(path), &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, stderr.String())
		}
		return strings.TrimSpace(string(out))
	}
	t.Cleanup(func() { compose("down", "--volumes") })
	return compose
}

// The block runs as written, except that Docker chooses the host ports.
func TestTheGuideReplacesMinIO(t *testing.T) {
	testtier.Slow(t)
	if !*smoke {
		t.Skip("opt-in: needs the image; run it with scripts/smoke")
	}
	block := manual.Read(t, "reference/minio-server.md#use-the-standard-image").Blocks[0].Text
	compose := composeProject(t, strings.NewReplacer(":9000:9000", "::9000", ":9001:9001", "::9001").Replace(block))
	var endpoint string
	up := func(args ...string) {
		compose(append([]string{"up", "--detach"}, args...)...)
		waitHealthy(t, compose("ps", "-q", "minio"))
		endpoint = "http://" + compose("port", "minio", "9000")
	}
	const origin = "http://localhost:3000"
	signer := signature.Signer{AccessKeyID: "minio", Secret: "minio123", Region: "us-east-1"}
	presigned := func(method, path string) string {
		r, err := http.NewRequestWithContext(t.Context(), method, endpoint+path, nil)
		must(t, err)
		signer.Presign(r, time.Hour, time.Now())
		return r.URL.RequestURI()
	}
	// send makes a request as a page from origin would.
	send := func(method, target, body string, status int) (http.Header, string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, endpoint+target, strings.NewReader(body))
		must(t, err)
		r.Header.Set("Origin", origin)
		if method == http.MethodOptions {
			r.Header.Set("Access-Control-Request-Method", http.MethodPut)
		}
		resp, err := http.DefaultClient.Do(r)
		must(t, err)
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != status {
			t.Fatalf("%s %s: status %d, want %d: %s, %v", method, target, resp.StatusCode, status, b, err)
		}
		return resp.Header, string(b)
	}

	up()
	for _, check := range []string{"live", "ready", "cluster", "cluster/read"} {
		send(http.MethodGet, "/minio/health/"+check, "", http.StatusOK)
	}
	for _, path := range []string{"/uploads/a.txt", "/avatars/a.txt"} {
		target := presigned(http.MethodPut, path)
		preflight, _ := send(http.MethodOptions, target, "", http.StatusOK)
		upload, _ := send(http.MethodPut, target, "hello", http.StatusOK)
		if preflight.Get("Access-Control-Allow-Origin") != origin || upload.Get("Access-Control-Allow-Origin") != origin {
			t.Errorf("a browser could not upload %s: %v, then %v", path, preflight, upload)
		}
	}
	send(http.MethodGet, "/uploads/a.txt", "", http.StatusForbidden)

	up("--force-recreate")
	console := "http://" + compose("port", "minio", "9001")
	token := signIn(t, console, signer.AccessKeyID, signer.Secret)
	if buckets := fetch(t, http.MethodGet, console+"/api/s3", token, ""); !strings.Contains(string(buckets), "avatars") {
		t.Errorf("the console lists %s", buckets)
	}
	if _, got := send(http.MethodGet, "/avatars/a.txt", "", http.StatusOK); got != "hello" {
		t.Errorf("the recreated container serves %q", got)
	}
	want := fmt.Sprintf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s", signer.AccessKeyID, signer.Secret)
	showKeys := strings.Fields(strings.TrimPrefix(manual.Read(t, "reference/minio-server.md#show-the-keys").Commands()[0].Script, "docker compose exec "))
	if got := compose(append([]string{"exec", "-T"}, showKeys...)...); got != want {
		t.Errorf("partd config keys prints %q", got)
	}
	compose("exec", "-T", "minio", "partctl", "bucket", "create", "reports")
	compose("exec", "-T", "minio", "partctl", "bucket", "create", "reports", "--ignore-existing")
	send(http.MethodHead, presigned(http.MethodHead, "/reports"), "", http.StatusOK)
	compose("exec", "-T", "minio", "partctl", "bucket", "delete", "reports", "--yes")
	send(http.MethodHead, presigned(http.MethodHead, "/reports"), "", http.StatusNotFound)
}
