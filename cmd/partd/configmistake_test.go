package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConfigSetRefusesSureMistakes(t *testing.T) {
	for assignment, says := range map[string]string{
		"advertise=0.0.0.0": "such as node1", "advertise=::": "such as node1", "advertise=10.0.0.300": "such as node1",
		"advertise=http://node1": "without a scheme", "advertise=node1:7071": "or port",
		"seeds=a:7072,10.0.0.2": "10.0.0.2:7072", "seeds=fd00::2": "[fd00::2]:7072", "seeds=a:99999": "host:port",
		"seeds=10.0.0.300:7072": "host:port", "seeds=http://a:7072": "host:port",
		"store_dirs=DATA/": "additional drives", "store_dirs=/a,DATA/store": "additional drives", "drive_dirs=DATA.link": "additional drives",
		"cors_origins=htps://a.example": "write https://", "cors_origins=https://a.example:99999": "1 to 65535",
	} {
		path := writeFile(t, "")
		data := filepath.Join(filepath.Dir(path), "data")
		if err := os.Mkdir(data, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(data, data+".link"); err != nil {
			t.Fatal(err)
		}
		status, out := change(t, path, "", "set", "--force", strings.ReplaceAll(assignment, "DATA", data))
		if status != exitError || !strings.Contains(out, says) || content(t, path) != "" {
			t.Errorf("%s: status %d, want %q in: %s", assignment, status, says, out)
		}
	}
	if status, out := change(t, writeFile(t, "store_dirs: [/a]\n"), "", "set", "data_dir=/a"); status != exitError {
		t.Errorf("data_dir on a drive: status %d: %s", status, out)
	}
}

func TestMistakesInTheFileBlockNoChangeAndNoStart(t *testing.T) {
	const old = "advertise: 0.0.0.0\nseeds: [10.0.0.2]\ncors_origins: [htps://a.example]\ntrusted_proxies: [0.0.0.0/0]\n"
	for _, command := range []string{
		"set zone=a", "unset advertise", "set advertise=node_1.example.", "set advertise=fd00::1", "set advertise=3f2a9c",
		"set seeds=a:7072,[fd00::2]:1,10.0.0.2:7072", "set trusted_proxies=10.0.0.0/8", "set cors_origins=tauri://localhost",
	} {
		path := writeFile(t, old+"cluster_secret: sixteen-bytes-or-more\n")
		if _, out := change(t, path, "", strings.Fields(command)...); strings.Contains(out, "not changed") || strings.Contains(out, "extreme") {
			t.Errorf("%s: %s", command, out)
		}
	}
	if _, err := configure(newServe(nil).Flags(), append(required(), "PARTSTORE_CONFIG="+writeFile(t, old))); err != nil {
		t.Error(err)
	}
}

func TestAPathOfOneLetterIsNoBoolean(t *testing.T) {
	c, err := configure(newServe(nil).Flags(), append(required(), "PARTSTORE_BACKUP_DIR=n", "PARTSTORE_ACCESS_LOG_PATH=y"))
	if err != nil || c.node.BackupDir != "n" {
		t.Errorf("backup_dir is %q, %v", c.node.BackupDir, err)
	}
}
