package main

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/node"
)

func TestMinIOKeysAreNotIgnoredSilently(t *testing.T) {
	for _, tc := range []struct {
		variable, ours string
		warns          bool
	}{
		{"MINIO_ROOT_USER=minioadmin", "", true},
		{"MINIO_ACCESS_KEY=minioadmin", "", true},
		{"MINIO_ROOT_USER=minioadmin", "minioadmin", false},
		{"MINIO_ROOT_USER_FILE=user", "", true},
		{"MINIO_ROOT_USER=", "", false},
	} {
		var log strings.Builder
		serveConfig{node: node.Config{AccessKeyID: tc.ours}}.warnOfMinIOKeys(slog.New(slog.NewTextHandler(&log, nil)), []string{tc.variable})
		if strings.Contains(log.String(), "PARTSTORE_ACCESS_KEY_ID") != tc.warns {
			t.Errorf("%+v: log %q", tc, log.String())
		}
	}
}

func TestAMinIODirectoryIsRefused(t *testing.T) {
	old := t.TempDir()
	if err := os.Mkdir(filepath.Join(old, ".minio.sys"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"--data-dir", old}, {"--data-dir", t.TempDir(), "--store-dirs", old}} {
		if status, _, stderr := partd(t, nil, append([]string{"config", "check"}, args...)...); status != exitError || !strings.Contains(stderr, old+" holds MinIO data") {
			t.Errorf("%q: %d, %q", args, status, stderr)
		}
	}
}

func TestBucketsAreValidated(t *testing.T) {
	for list, want := range map[string]string{
		"one, two:download": "",
		"Photos":            `invalid bucket name "Photos"`,
		"one:public":        `unknown option "public"`,
		"one:":              `unknown option ""`,
		"one,one:download":  `"one" is listed twice`,
	} {
		status, _, stderr := partd(t, []string{"PARTSTORE_BUCKETS=" + list}, "config", "check", "--data-dir", t.TempDir())
		if (status == exitDone) != (want == "") || !strings.Contains(stderr, want) {
			t.Errorf("%q: %d, %q; want %q", list, status, stderr, want)
		}
	}
}

func TestMinIOConsoleVariablesAreNotIgnoredSilently(t *testing.T) {
	for _, tc := range []struct {
		variable string
		ours     node.Config
		advice   string
	}{
		{"MINIO_BROWSER=off", node.Config{ConsoleListen: ":9001"}, "PARTSTORE_CONSOLE_LISTEN"},
		{"MINIO_BROWSER=false", node.Config{ConsoleListen: ":9001"}, "PARTSTORE_CONSOLE_LISTEN"},
		{"MINIO_BROWSER=off", node.Config{ConsoleListen: "off"}, ""},
		{"MINIO_CONSOLE_ADDRESS=:9090", node.Config{}, "PARTSTORE_CONSOLE_LISTEN"},
		{"MINIO_BROWSER_REDIRECT_URL=https://console.example.com", node.Config{}, "PARTSTORE_CONSOLE_URL"},
		{"MINIO_SERVER_URL=https://s3.example.com", node.Config{}, "PARTSTORE_S3_URL"},
		{"MINIO_SERVER_URL=https://s3.example.com", node.Config{S3URL: "https://s3.example.com"}, ""},
	} {
		var log strings.Builder
		serveConfig{node: tc.ours}.warnOfMinIOConsole(slog.New(slog.NewTextHandler(&log, nil)), []string{tc.variable})
		if !strings.Contains(log.String(), tc.advice) || tc.advice == "" && log.Len() > 0 {
			t.Errorf("%s: log %q, want %q", tc.variable, log.String(), tc.advice)
		}
	}
}

func TestServeWarnsOfMinIOEncryption(t *testing.T) {
	environ := []string{"MINIO_KMS_SECRET_KEY=a:b", "MINIO_KMS_AUTO_ENCRYPTION=on"}
	for warnings, cfg := range map[int]node.Config{1: {}, 0: {PrimarySealingKey: "b"}} {
		var log strings.Builder
		serveConfig{node: cfg}.warnOfMinIOEncryption(slog.New(slog.NewTextHandler(&log, nil)), environ)
		if got := strings.Count(log.String(), "set PARTSTORE_PRIMARY"); got != warnings {
			t.Errorf("log %q, want %d warnings", log.String(), warnings)
		}
	}
}

func TestServeAppliesMinIOsAutoEncryption(t *testing.T) {
	for variables, want := range map[string]string{
		"MINIO_KMS_AUTO_ENCRYPTION=on":                                    "true MINIO_KMS_AUTO_ENCRYPTION",
		"MINIO_KMS_AUTO_ENCRYPTION=off":                                   "false default",
		"MINIO_KMS_AUTO_ENCRYPTION=on PARTSTORE_DEFAULT_ENCRYPTION=false": "false environment",
		"MINIO_KMS_AUTO_ENCRYPTION=maybe":                                 `MINIO_KMS_AUTO_ENCRYPTION must be on or off, not "maybe"`,
	} {
		c, err := readSettings(newServe(nil).Flags(), strings.Fields(variables))
		got := fmt.Sprint(c.node.DefaultEncryption, " ", c.node.SettingSources["default_encryption"])
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", variables, got, want)
		}
	}
}

func TestTheRootKeyOfAServerIsFound(t *testing.T) {
	c := serveConfig{node: node.Config{DataDir: filepath.Join(t.TempDir(), "data")}}
	environ := []string{"MINIO_ROOT_USER_FILE=access_key", "MINIO_CONFIG_ENV_FILE=" + writeFile(t, "MINIO_ROOT_USER=user\nMINIO_ROOT_PASSWORD=password")}
	_, stop := startServer(t, c.node.DataDir, "", environ...)
	stop()
	if keys, err := c.rootKeyOfAnyMode(environ); err != nil || keys.AccessKeyID != "user" || keys.SecretAccessKey != "password" {
		t.Errorf("with the server's variables: %+v, %v", keys, err)
	}
	if keys, err := c.rootKeyOfAnyMode(nil); err == nil {
		t.Errorf("without them: %+v", keys)
	}
}
