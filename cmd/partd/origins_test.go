package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTheConfigurationNamesWhatABackupNeeds(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for name, content := range map[string]string{
		"partstore.yaml": "zone: a\nmax_buckets: 5\nadmin_tokens_file: tokens\nprovision_file: doc.yaml\n",
		"tokens":         "scraper metrics sixteen-bytes-or-more\n",
		"token":          "another-sixteen-bytes",
		"doc.yaml":       "keys: {APPKEY: {user: app, secret_file: key}}\nusers: {app: }",
		"key":            "a secret of sixteen bytes",
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	flags := newServe(nil).Flags()
	if err := flags.Parse([]string{"--config=partstore.yaml", "--data-dir=data", "--zone=default", "--admin-token-file=token", "--backup-dir=off"}); err != nil {
		t.Fatal(err)
	}
	c, err := configure(flags, []string{"PARTSTORE_DRIVE_DIRS=/a", "PARTSTORE_CLIENT_LISTEN=:1", "PARTSTORE_ACCESS_LOG_PATH=log"})
	if err != nil {
		t.Fatal(err)
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	if c.node.SettingsFile != in("partstore.yaml") {
		t.Errorf("SettingsFile: %q", c.node.SettingsFile)
	}
	if want := []string{in("token"), in("tokens"), in("doc.yaml"), in("key")}; !slices.Equal(c.node.SettingFiles, want) {
		t.Errorf("SettingFiles: %q, want %q", c.node.SettingFiles, want)
	}
	want := map[string]string{
		"PARTSTORE_ZONE": "default", "PARTSTORE_ADMIN_TOKEN_FILE": in("token"), "PARTSTORE_BACKUP_DIR": "off",
		"PARTSTORE_QINGSTOR_LISTEN": ":1", "PARTSTORE_ACCESS_LOG_PATH": in("log"),
	}
	if !maps.Equal(c.node.OtherSettings, want) {
		t.Errorf("OtherSettings: %q, want %q", c.node.OtherSettings, want)
	}
}
