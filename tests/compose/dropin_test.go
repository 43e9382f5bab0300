package compose

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
)

const minioImage = "partstore:minio"

func needMinIOImage(t *testing.T) {
	t.Helper()
	if !*smoke {
		t.Skip("opt-in: needs the image; run it with scripts/smoke")
	}
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skip("SKIPPED: building " + minioImage + " needs apt-get")
	}
}

func withOurImage(file string) string {
	return regexp.MustCompile(`image: .*`).ReplaceAllString(file, "image: "+minioImage)
}

func TestOnlyTheImageNameChanges(t *testing.T) {
	testtier.Slow(t)
	needMinIOImage(t)
	ownKey := signature.Signer{AccessKeyID: "minio", Secret: "minio123", Region: "us-east-1"}
	defaultKey := signature.Signer{AccessKeyID: "minioadmin", Secret: "minioadmin", Region: "us-east-1"}
	password := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(password, []byte(ownKey.Secret+"\n"), 0o644))

	for _, tc := range []struct {
		name, port, dataDir string
		key                 signature.Signer
		hasBucket, volatile bool
	}{
		{name: "bind-mount", port: "9000", dataDir: "/data", key: ownKey},
		{name: "shell", port: "9000", dataDir: "/export", key: ownKey, hasBucket: true},
		{name: "other-port", port: "9100", dataDir: "/data", key: defaultKey},
		{name: "unprivileged", port: "9000", dataDir: "/data", key: ownKey},
		{name: "no-command", port: "9000", dataDir: "/bitnami/minio/data", key: ownKey, hasBucket: true},
		{name: "tmpfs", port: "9000", dataDir: "/data", key: defaultKey, hasBucket: true, volatile: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			file, err := os.ReadFile("testdata/minio/" + tc.name + ".yml")
			must(t, err)
			block := strings.ReplaceAll(string(file), "${PASSWORD_FILE}", password)
			compose := composeProject(t, withOurImage(block))
			compose("up", "--detach")
			id := compose("ps", "-q", "minio")
			if tc.name == "bind-mount" {
				t.Cleanup(func() { // the test's user may not be able to delete root's files
					docker(t, "stop", id)
					docker(t, "run", "--rm", "--network", "none", "--volumes-from", id, minioImage, "bash", "-O", "dotglob", "-c", "rm -rf /data/*")
				})
			}
			bucketURL := func() string {
				waitHealthy(t, id)
				if strings.Contains(block, "/dev/tcp") { // an open port does not mean that the node is ready
					docker(t, "exec", id, "timeout", "3m", "mc", "ready", "local")
				}
				return "http://" + docker(t, "port", id, tc.port) + "/uploads"
			}

			bucket := bucketURL()
			if !tc.hasBucket {
				sendSigned(t, tc.key, http.MethodPut, bucket, "")
			}
			sendSigned(t, tc.key, http.MethodPut, bucket+"/a.txt", "hello")
			docker(t, "exec", id, "test", "-f", tc.dataDir+"/node.json")

			docker(t, "restart", id)
			bucket = bucketURL()
			if tc.volatile {
				sendSigned(t, tc.key, http.MethodPut, bucket+"/a.txt", "hello")
			}
			if got := sendSigned(t, tc.key, http.MethodGet, bucket+"/a.txt", ""); got != "hello" {
				t.Errorf("after a restart, the object is %q", got)
			}
		})
	}
}

// Each set-up runs twice, as it does when its services restart.
func TestSetUpsWithMCNeedOnlyAnotherImageName(t *testing.T) {
	testtier.Slow(t)
	needMinIOImage(t)
	key := signature.Signer{AccessKeyID: "minio", Secret: "minio123", Region: "us-east-1"}
	files := t.TempDir()
	must(t, os.CopyFS(files, os.DirFS("testdata/mc")))
	must(t, exec.Command("chmod", "-R", "a+rX", files).Run()) // for a container of another user

	for _, tc := range []struct {
		name, port string
		want       map[string]string // a part of the response to GET
	}{
		{"retry-loop", "9000", map[string]string{"/uploads?policy": "s3:PutObject"}},
		{"command-only", "9000", map[string]string{"/uploads?versioning": "Enabled", "/reports?versioning": "Enabled"}},
		{"mounted-script", "9000", map[string]string{"/uploads/www/css/site.css": "teal", "/uploads?list-type=2": "<KeyCount>2<", "/uploads?policy": "uploads/www*"}},
		{"server-entrypoint", "9000", map[string]string{"/uploads?lifecycle": "<Days>7<"}},
		{"health-check", "9100", map[string]string{"/uploads?policy": "s3:PutObject"}},
		{"shared-network", "9000", map[string]string{"/uploads/copy/state.json": "seeded", "/archive?object-lock": "Enabled"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			file, err := os.ReadFile("testdata/mc/" + tc.name + ".yml")
			must(t, err)
			compose := composeProject(t, withOurImage(strings.ReplaceAll(string(file), "${FILES}", files)))
			for range 2 {
				compose("up", "--detach")
				server := compose("ps", "-q", "minio")
				if strings.Contains(string(file), "\n  init:") {
					awaitSuccess(t, compose("ps", "--all", "-q", "init"))
				} else {
					waitHealthy(t, server)
				}
				endpoint := "http://" + docker(t, "port", server, tc.port)
				for target, want := range tc.want {
					if got := sendSigned(t, key, http.MethodGet, endpoint+target, ""); !strings.Contains(got, want) {
						t.Errorf("%s is %s, want %q in it", target, got, want)
					}
				}
				if tc.name == "command-only" { // the built-in alias has the root key
					docker(t, "exec", server, "mc", "stat", "local/reports")
				}
				compose("stop", "--timeout", "1")
			}
		})
	}
}

func awaitSuccess(t *testing.T, container string) {
	t.Helper()
	state := func(field string) string { return docker(t, "inspect", "--format", "{{.State."+field+"}}", container) }
	awaitContainer(t, container, "finished", func() bool { return state("Status") == "exited" })
	if status := state("ExitCode"); status != "0" {
		t.Fatalf("the init container exited with %s:\n%s", status, docker(t, "logs", container))
	}
}

// sendSigned does not retry: an application starts as soon as the health check passes.
func sendSigned(t *testing.T, key signature.Signer, method, url, body string) string {
	t.Helper()
	r, err := testnodes.S3{URL: url, Key: key}.Do(t.Context(), method, "", body)
	if err != nil || r.Status != http.StatusOK {
		t.Fatalf("%s %s: status %d: %s, %v", method, url, r.Status, r.Body, err)
	}
	return r.Body
}

func TestTheMinIOImageHasToolsAndTheirLicences(t *testing.T) {
	testtier.Slow(t)
	needMinIOImage(t)
	docker(t, "run", "--rm", "--network", "none", minioImage, "sh", "-exc", `
		test "$(whoami)" = root
		test "$(echo a b | sed s/b/c/ | awk '{ print $2 }')" = c
		sleep 0.01
		partctl version
		grep -q 'BEGIN CERTIFICATE' /etc/ssl/certs/ca-certificates.crt
		ls /LICENSE /NOTICES /usr/share/common-licenses/GPL-3
		cd /var/lib/dpkg/status.d
		for package in *; do test -s "/usr/share/doc/$package/copyright"; done`)

	out, err := exec.Command("docker", "run", "--rm", "--network", "none", minioImage, "admin", "info", "local").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "partctl status") {
		t.Errorf("mc admin info must fail and name its equivalent: %v\n%s", err, out)
	}
}
