package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNoAdviceGivesASharedDirectoryToTheService(t *testing.T) {
	s := &service{properties: map[string]string{"LogsDirectory": "partstore"}, account: account{name: "svc", uid: os.Geteuid(), gid: 997}}
	if s.account.uid == 0 {
		s.account.uid = 65534
	}
	base := t.TempDir()
	for _, dir := range []string{"full/other", "empty", "drive/lost+found"} {
		if err := os.MkdirAll(filepath.Join(base, dir), 0o700); err != nil {
			t.Fatal(err)
		}
		top, _, _ := strings.Cut(dir, "/")
		if err := os.Chmod(filepath.Join(base, top), 0o500); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.Chmod(filepath.Join(base, top), 0o700) })
	}
	for _, tc := range []struct{ key, path, installs, says string }{
		{"access_log_path", "/full/x.log", "", "partd config set access_log_path /var/log/partstore/x.log"},
		{"access_log_path", "/empty/x.log", "", "/var/log/partstore/x.log"},
		{"access_log_path", "/full/new/x.log", "/full/new", "cannot write"},
		{"backup_dir", "/full", "/full/partstore", "dedicated directory"},
		{"store_dirs", "/full", "/full/partstore", "already holds this node's data"},
		{"store_dirs", "/empty", "/empty", "cannot write"},
		{"store_dirs", "/drive", "/drive", "cannot write"},
	} {
		named, _ := settingNamed(tc.key)
		got := strings.Join(s.accessProblems(value{setting: named, text: base + tc.path}), "\n")
		_, installs, _ := strings.Cut(got, "install -d -o svc -g 997 "+base)
		if installs, _, _ = strings.Cut(installs, ")"); installs != tc.installs || !strings.Contains(got, tc.says) {
			t.Errorf("%s %s: %s", tc.key, tc.path, got)
		}
	}
}
