package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestConfigCheckReadsTheVaultFiles(t *testing.T) {
	const token = "hvs.made-up-token-in-place-of-a-path"
	environ := append(required(), "PARTSTORE_VAULT_ADDRESS=https://127.0.0.1:1", "PARTSTORE_VAULT_TOKEN_FILE="+token)
	status, stdout, stderr := partd(t, environ, "config", "check")
	if status != exitDone || !strings.Contains(stderr, "warning: vault_token_file") || strings.Contains(stdout+stderr, token) {
		t.Errorf("without a token file: %d\n%s%s", status, stdout, stderr)
	}
	for _, ca := range []string{filepath.Join(t.TempDir(), "missing"), writeFile(t, "no certificate")} {
		if status, _, stderr := partd(t, append(environ, "PARTSTORE_VAULT_CA_FILE="+ca), "config", "check"); status == exitDone || !strings.Contains(stderr, "vault_ca_file") {
			t.Errorf("with the CA file %s: %d\n%s", ca, status, stderr)
		}
	}
}

func TestBackupsLeaveOutVaultCredentials(t *testing.T) {
	ca := writeFile(t, "certificate")
	values, err := resolve(newServe(nil).Flags(), []string{
		"PARTSTORE_VAULT_CA_FILE=" + ca, "PARTSTORE_VAULT_TOKEN_FILE=/a", "PARTSTORE_VAULT_APPROLE_SECRET_FILE=/b", "PARTSTORE_VAULT_KUBERNETES_TOKEN_FILE=/c",
	})
	if err != nil {
		t.Fatal(err)
	}
	c, err := assemble(values)
	if err != nil || !slices.Equal(c.node.SettingFiles, []string{ca}) || c.node.OtherSettings["PARTSTORE_VAULT_TOKEN_FILE"] != "/a" {
		t.Errorf("files %q, settings %q, %v", c.node.SettingFiles, c.node.OtherSettings, err)
	}
}
