package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/node/datadir"
)

func TestConfigKeys(t *testing.T) {
	dir := t.TempDir()
	if status, out, stderr := partd(t, nil, "config", "keys", "--data-dir", dir); status != exitError || out != "" || !strings.Contains(stderr, "start the node first") {
		t.Errorf("before the first start: %d, %q, %q", status, out, stderr)
	}
	if err := datadir.SaveSecrets(dir, datadir.Secrets{AccessKeyID: "STORED", SecretAccessKey: "SECRET", ClusterSecret: "not shown"}); err != nil {
		t.Fatal(err)
	}
	for want, environ := range map[string][]string{
		"AWS_ACCESS_KEY_ID=STORED\nAWS_SECRET_ACCESS_KEY=SECRET\n": nil,
		"AWS_ACCESS_KEY_ID=STORED\nAWS_SECRET_ACCESS_KEY='a;b'\n":  {"PARTSTORE_SECRET_ACCESS_KEY=a;b"},
		"AWS_ACCESS_KEY_ID=STORED\nAWS_SECRET_ACCESS_KEY=a+/b==\n": {"PARTSTORE_SECRET_ACCESS_KEY=a+/b=="},
	} {
		if status, out, stderr := partd(t, environ, "config", "keys", "--data-dir", dir); status != exitDone || out != want {
			t.Errorf("with %q: %d, %q, %q; want %q", environ, status, out, stderr, want)
		}
	}
}

func TestConfigKeysExport(t *testing.T) {
	const want = "export AWS_ACCESS_KEY_ID='ID'\nexport AWS_SECRET_ACCESS_KEY='it'\\''s #1 & more!'\n"
	environ := []string{"PARTSTORE_ACCESS_KEY_ID=ID", "PARTSTORE_SECRET_ACCESS_KEY=it's #1 & more!"}
	if status, out, stderr := partd(t, environ, "config", "keys", "--export"); status != exitDone || out != want {
		t.Errorf("%d, %q, %q; want %q", status, out, stderr, want)
	}
}

func TestConfigKeysExportAll(t *testing.T) {
	environ := []string{"PARTSTORE_ACCESS_KEY_ID=ID", "PARTSTORE_SECRET_ACCESS_KEY=SECRET"}
	cert, key := testcert.New(t, time.Hour).Write(t, t.TempDir())
	for _, tc := range []struct {
		flags            []string
		region, endpoint string
	}{
		{nil, "us-east-1", "http://127.0.0.1:9000"},
		{[]string{"--export", "--s3-listen", "0.0.0.0:9100", "--s3-region", "eu-1"}, "eu-1", "http://127.0.0.1:9100"},
		{[]string{"--s3-listen", "[::1]:9100"}, "us-east-1", "http://[::1]:9100"},
		{[]string{"--s3-url", "https://s3.example.com"}, "us-east-1", "https://s3.example.com"},
		{[]string{"--s3-url", "http://a'b", "--s3-region", "c'; d"}, `c'\''; d`, `http://a'\''b`},
		{[]string{"--client-tls-cert", cert, "--client-tls-key", key}, "us-east-1", "https://127.0.0.1:9000"},
		{[]string{"--client-tls-cert", cert, "--client-tls-key", key, "--s3-listen", "[::1]:9100"}, "us-east-1", "https://localhost:9100"},
	} {
		want := "export AWS_ACCESS_KEY_ID='ID'\nexport AWS_SECRET_ACCESS_KEY='SECRET'\n" +
			"export AWS_DEFAULT_REGION='" + tc.region + "'\nexport AWS_ENDPOINT_URL='" + tc.endpoint + "'\n" +
			"unset AWS_SESSION_TOKEN AWS_ENDPOINT_URL_S3\n"
		status, out, stderr := partd(t, environ, append([]string{"config", "keys", "--export-all"}, tc.flags...)...)
		if status != exitDone || out != want {
			t.Errorf("with %q: %d, %q, %q; want %q", tc.flags, status, out, stderr, want)
		}
	}
	// A client that got only the key would send its requests to AWS.
	for _, listen := range []string{"off", "no-port"} {
		status, out, stderr := partd(t, environ, "config", "keys", "--export-all", "--s3-listen", listen)
		if status != exitError || out != "" || !strings.Contains(stderr, "s3_listen") {
			t.Errorf("with s3_listen %s: %d, %q, %q; want only an error", listen, status, out, stderr)
		}
	}
}

func TestShellsReadExportedKeys(t *testing.T) {
	const script = `eval "$(cat)" && sh -c 'printf "%s|%s" "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"'`
	secrets := []string{"plain", "a!b#c&d", `'a' "b" \c`, "$(echo a) `echo b` $HOME ~ *; ", "a+/b==", "é%s", "a\r\nb\x1b[2J\xff\tx\n\n"}
	for _, shell := range []string{"sh", "bash", "zsh"} {
		if _, err := exec.LookPath(shell); err != nil && shell == "zsh" {
			continue
		}
		for _, secret := range secrets {
			keys := datadir.Secrets{AccessKeyID: "my id", SecretAccessKey: secret}
			for _, text := range []string{exportKeys(keys, false), strings.ReplaceAll(exportKeys(keys, true), "\n", "\r\n")} {
				cmd := exec.CommandContext(t.Context(), shell, "-c", script)
				cmd.Stdin = strings.NewReader(text)
				if got, err := cmd.CombinedOutput(); err != nil || string(got) != "my id|"+secret {
					t.Errorf("%s reads %q as %q, %v; want the secret %q", shell, text, got, err, secret)
				}
			}
		}
	}
}

func TestConfigKeysExportsTheClustersRegion(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"settings":[{"key":"s3_region","value":"shared","source":"cluster"}]}`)
	}))
	defer server.Close()
	environ := []string{"PARTSTORE_ACCESS_KEY_ID=ID", "PARTSTORE_SECRET_ACCESS_KEY=SECRET", "PARTSTORE_ADMIN_TOKEN=0123456789abcdef"}
	for want, flag := range map[string]string{"shared": "--export", "own": "--s3-region=own"} {
		_, out, stderr := partd(t, environ, "config", "keys", "--export-all", "--admin-listen", server.Listener.Addr().String(), flag)
		if !strings.Contains(out, "REGION='"+want+"'") {
			t.Errorf("got %q, %q; want the region %s", out, stderr, want)
		}
	}
}
