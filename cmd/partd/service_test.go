package main

import (
	"strings"
	"testing"
)

func TestTheServiceIsReadFromSystemctlShow(t *testing.T) {
	file := writeFile(t, "data_dir: /var/lib/partstore/data\nzone: file\n")
	s := parseService(`Type=exec
ExecStart={ path=/usr/bin/partd ; argv[]=/usr/bin/partd serve --config ` + file + ` --max-buckets 7 ; ignore_errors=no ; start_time=[n/a] ; pid=0 ; code=(null) ; status=0/0 }
Environment="PARTSTORE_ZONE=a b" GOGC=50
EnvironmentFiles=` + writeFile(t, "PARTSTORE_NAME='n'\n") + ` (ignore_errors=yes)
ReadWritePaths=/mnt/drive2 -/mnt/drive2.partstore
PrivateTmp=yes
ProtectHome=yes
ProtectSystem=strict
StateDirectory=partstore
LogsDirectory=partstore-never-started
ActiveState=activating
`)
	if !s.reads(file) || s.stopped() {
		t.Fatalf("%+v", s)
	}
	if c, err := readSettings(s.flags, s.environ); err != nil || c.node.Zone != "a b" || c.node.Name != "n" || c.node.MaxBuckets != 7 {
		t.Errorf("zone %q, name %q, max_buckets %d, %v", c.node.Zone, c.node.Name, c.node.MaxBuckets, err)
	}
	for path, want := range map[string]string{
		"/var/lib/partstore/data": "", "/mnt/drive2/a": "", "/mnt/drive22": "ReadWritePaths", "/home/a": "ProtectHome", "/tmp/a": "PrivateTmp",
	} {
		if got := s.sandboxProblem(path, true); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
	if !s.creates("/var/log/partstore-never-started/access.log") || s.creates("/var/log/other") {
		t.Error("systemd creates only the unit's directories")
	}
	for _, shown := range []string{"LoadState=not-found\nActiveState=inactive\n", "Running in chroot, ignoring command 'show'\n"} {
		if parseService(shown) != nil {
			t.Errorf("a service in %q", shown)
		}
	}
}

func TestConfigCommandsSeeWhatTheServiceSees(t *testing.T) {
	file, variables := writeFile(t, "access_key_id: FILE\n"), writeFile(t, "PARTSTORE_ACCESS_KEY_ID=UNIT\n")
	unit := "LoadState=loaded\nExecStart={ argv[]=/usr/bin/partd serve --config " + file + " --zone unit --name unit ; }\nEnvironmentFiles="
	for _, tc := range []struct{ shown, want, says string }{
		{unit + variables + " (ignore_errors=no)\n", "UNIT unit own", "PARTSTORE_ACCESS_KEY_ID of this shell is ignored"},
		{unit + variables + "* (ignore_errors=no)\n", "UNIT unit own", "ignored"},
		{unit + variables + ".missing (ignore_errors=yes)\n", "FILE unit own", "ignored"},
		{unit + t.TempDir() + " (ignore_errors=no)\n", "", "cannot read the service's EnvironmentFile"},
		{"LoadState=loaded\nExecStart={ argv[]=/usr/bin/wrapper ; }\n", "SHELL shell own", "may have other settings"},
		{"LoadState=not-found\n", "SHELL shell own", ""},
	} {
		var said strings.Builder
		cmd := newConfigKeys(nil)
		cmd.SetErr(&said)
		if err := cmd.ParseFlags([]string{"--config", file, "--name", "own"}); err != nil {
			t.Fatal(err)
		}
		var got string
		if environ, err := adoptService(cmd, []string{"PARTSTORE_ACCESS_KEY_ID=SHELL", "PARTSTORE_ZONE=shell"}, tc.shown); err != nil {
			said.WriteString(err.Error())
		} else if c, err := readSettings(cmd.Flags(), environ); err == nil {
			got = c.node.AccessKeyID + " " + c.node.Zone + " " + c.node.Name
		}
		if got != tc.want || !strings.Contains(said.String(), tc.says) || (said.Len() == 0) != (tc.says == "") {
			t.Errorf("%s: got %q and %q, want %q and %q", tc.shown, got, &said, tc.want, tc.says)
		}
	}
}
