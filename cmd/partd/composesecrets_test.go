package main

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func failOn(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// composeSecrets runs the command on a checkout, and returns the secrets by the names of their files.
func composeSecrets(t *testing.T, checkout string, environ ...string) map[string]string {
	t.Helper()
	failOn(t, os.MkdirAll(checkout+"/.secrets", 0o755)) // as Docker does
	if status, _, stderr := partd(t, environ, "compose-secrets", checkout+"/.secrets", checkout, "--version"); status != exitDone {
		t.Fatalf("exit status %d: %s", status, stderr)
	}
	return readComposeSecrets(t, checkout)
}

func readComposeSecrets(t *testing.T, checkout string) map[string]string {
	t.Helper()
	paths, err := filepath.Glob(checkout + "/.secrets/compose/*")
	failOn(t, err)
	secrets := map[string]string{}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		failOn(t, err)
		secrets[filepath.Base(path)] = string(b)
	}
	return secrets
}

func TestComposeSecretsAreRandomAndGeneratedOnce(t *testing.T) {
	checkout := t.TempDir()
	first, other := composeSecrets(t, checkout), composeSecrets(t, t.TempDir())
	for name, secret := range first {
		if len(secret) < leastSecret || secret == other[name] {
			t.Errorf("%s is %q in one checkout and %q in another", name, secret, other[name])
		}
	}
	if !strings.Contains(first["admin_tokens"], " read "+first["read_token"]+"\n") {
		t.Errorf("admin_tokens lacks the read token: %q", first)
	}
	if again := composeSecrets(t, checkout, "PARTSTORE_SEALING_KEYS=other"); !maps.Equal(again, first) {
		t.Errorf("the secrets changed from %q to %q", first, again)
	}
}

func TestComposeSecretsAndMakeEnvKeepEachOthersFiles(t *testing.T) {
	byScript, byCommand := t.TempDir(), t.TempDir()
	generated := composeSecrets(t, byCommand)
	for _, checkout := range []string{byScript, byCommand} {
		failOn(t, exec.Command("../../scripts/make-env", checkout).Run())
	}
	if got := readComposeSecrets(t, byCommand); !maps.Equal(got, generated) {
		t.Errorf("make-env changed %q to %q", generated, got)
	}
	scripted := readComposeSecrets(t, byScript)
	if got := composeSecrets(t, byScript); !maps.Equal(got, scripted) {
		t.Errorf("the command changed %q to %q", scripted, got)
	}
	if got, want := slices.Sorted(maps.Keys(generated)), slices.Sorted(maps.Keys(scripted)); !slices.Equal(got, want) {
		t.Errorf("the command writes %q, and make-env %q", got, want)
	}
}

func TestComposeSecretsCompleteAnOlderCheckout(t *testing.T) {
	checkout := t.TempDir()
	failOn(t, os.MkdirAll(checkout+"/.secrets/compose/metrics_token", 0o755))
	got := composeSecrets(t, checkout, "PARTSTORE_CLUSTER_SECRET=that-of-the-volumes", "PARTSTORE_SEALING_KEYS=")
	if got["cluster_secret"] != "that-of-the-volumes" || got["sealing_keys"] == "" || got["metrics_token"] == "" {
		t.Errorf("the secrets are %q", got)
	}
}

func TestComposeSecretsAreNotReplacedWhileTheirClusterExists(t *testing.T) {
	checkout, data := t.TempDir(), t.TempDir()
	failOn(t, os.WriteFile(filepath.Join(data, "node.json"), []byte("any cluster"), 0o600))
	volume := "PARTSTORE_DATA_DIR=" + data
	status, _, stderr := partd(t, []string{volume}, "compose-secrets", checkout, checkout)
	if written, _ := os.ReadDir(checkout); status != exitError || !strings.Contains(stderr, "Restore the directory") || len(written) > 0 {
		t.Errorf("exit status %d, %q, and it wrote %v", status, stderr, written)
	}
	composeSecrets(t, checkout, volume, "PARTSTORE_CLUSTER_SECRET=that-of-an-older-env")
	composeSecrets(t, checkout, volume)
}

func TestComposeSecretsBelongToTheOwnerOfTheCheckout(t *testing.T) {
	checkout, owner := t.TempDir(), os.Geteuid()
	if owner == 0 {
		owner = 1234
		failOn(t, os.Chown(checkout, owner, owner))
	}
	composeSecrets(t, checkout)
	for path, mode := range map[string]fs.FileMode{".secrets": 0o700, ".secrets/compose": 0o755, ".secrets/compose/sealing_keys": 0o644} {
		info, err := os.Stat(filepath.Join(checkout, path))
		failOn(t, err)
		if uid := int(info.Sys().(*syscall.Stat_t).Uid); uid != owner || info.Mode().Perm() != mode {
			t.Errorf("%s has owner %d and mode %v, want %d and %v", path, uid, info.Mode().Perm(), owner, mode)
		}
	}
}
