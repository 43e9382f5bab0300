package main

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// change runs "partd config" on a file. The data directory comes from the environment.
func change(t *testing.T, path, stdin string, args ...string) (status int, output string) {
	t.Helper()
	var out bytes.Buffer
	environ := []string{"PARTSTORE_DATA_DIR=" + filepath.Join(filepath.Dir(path), "data")}
	status = run(t.Context(), append([]string{"config", args[0], "--config", path}, args[1:]...), stdio{in: strings.NewReader(stdin), out: &out, err: &out}, environ)
	return status, out.String()
}

func content(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestConfigSetChangesOnlyItsSetting(t *testing.T) {
	for _, tc := range []struct{ name, before, command, after string }{
		{"an empty file", "", "set zone a", "zone: a\n"},
		{"comments", "# top\n\nzone: a  # rack\n\n# end\n", "set zone b", "# top\n\nzone: b  # rack\n\n# end\n"},
		{"below its example", "#zone: x\n\nname: n\n", "set zone a", "#zone: x\nzone: a\n\nname: n\n"},
		{"no last line end", "name: n", "set zone a", "name: n\nzone: a\n"},
		{"Windows", "\ufeffname: n\r\n", "set zone a", "name: n\r\nzone: a\r\n"},
		{"UTF-16", "\xff\xfe#\x00\n\x00", "set zone a", "#\nzone: a\n"},
		{"indented", "---\n  name: n\n...\n", "set zone a", "---\n  name: n\n  zone: a\n...\n"},
		{"a key that was appended twice", "backup_dir: /a\nzone: z\nbackup_dir: /b\n", "set backup_dir off", "backup_dir: off\nzone: z\n"},
		{"an alias", "client_listen: 127.0.0.1:1\n", "set qingstor_listen 127.0.0.1:2", "qingstor_listen: 127.0.0.1:2\n"},
		{"the name of a variable", "", "set PARTSTORE_GC_GRACE 1h", "gc_grace: 1h\n"},
		{"several", "zone: a\n", "set zone=b name=n", "zone: b\nname: n\n"},
		{"a list", "", "set cors_origins *,https://a.example", "cors_origins: [\"*\", https://a.example]\n"},
		{"a list in lines", "buckets:\n  - one # first\n  - two\nzone: a\n", "set buckets one,six", "buckets:\n  - one # first\n  - six\nzone: a\n"},
		{"YAML syntax in a value", "", "set name=null zone=#a:", "name: \"null\"\nzone: \"#a:\"\n"},
		{"unset", "# why\nzone: a\nname: n\n", "unset zone", "# why\nname: n\n"},
		{"unset what is not set", "name: n", "unset zone", "name: n"},
		{"unset a misspelled key", "zoen: a\nname: n\n", "unset zoen", "name: n\n"},
		{"unset a secret in lines", "provision: |\n  # part of it\n  buckets: {abc: }\nname: n\n", "unset provision", "name: n\n"},
	} {
		path := writeFile(t, tc.before)
		for range 2 { // repeating it changes nothing
			status, out := change(t, path, "", strings.Fields(tc.command)...)
			if got := content(t, path); status != exitDone || got != tc.after {
				t.Errorf("%s: status %d, %s\nfile: %q\nwant: %q", tc.name, status, out, got, tc.after)
			}
			if strings.Contains(tc.command, "zoen") { // an unknown key that is absent is an error
				break
			}
		}
	}
}

func TestConfigSetRefusesAndKeepsTheFile(t *testing.T) {
	for _, tc := range []struct{ before, command, says string }{
		{"zone: a\n", "set zoen b", "unknown setting"},
		{"zone: a\n", "unset zoen", "unknown setting"},
		{"zone: a\n", "set zone", "expected KEY VALUE"},
		{"zone: a\n", "set zone=", "partd config unset zone"},
		{"zone: a\n", "set zone=b zone=c", "given twice"},
		{"zone: a\n", "set zone=b gc_grace=soon", "gc_grace"},
		{"zone: a\n", "set s3_listen :7071", "both use port 7071"},
		{"zone: a\n", "set client_tls_cert /missing.crt", "would be invalid"},
		{"zone: a\n", "set admin_listen :7073", "admin token is required"},
		{"zone: a\n", "set admin_token sixteen-bytes-or-more", "standard input"},
		{"admin_listen: :7073\nadmin_token: sixteen-bytes-or-more\n", "unset admin_token", "admin token is required"},
		{"zone: [a\n", "set name n", "invalid YAML"},
		{"{zone: a}\n", "set name n", "edit the file by hand"},
		{"zone: &z a\nname: *z\n", "set zone b", "edit the file by hand"},
		{"# pasted\nzone:\u00a0a\n", "set name n", "line 2 has a non-breaking space"},
		{"# pasted\nzone:\u00a0a\n", "check", "line 2 has a non-breaking space"},
	} {
		path := writeFile(t, tc.before)
		status, out := change(t, path, "", strings.Fields(tc.command)...)
		if got := content(t, path); status == exitDone || !strings.Contains(out, tc.says) || got != tc.before {
			t.Errorf("%s: status %d, want %q in: %s\nfile: %q", tc.command, status, tc.says, out, got)
		}
	}
}

func TestConfigSetExplainsAMissingFile(t *testing.T) {
	if status, out := change(t, filepath.Join(t.TempDir(), "absent.yaml"), "", "set", "gc_grace", "1h"); status != 1 || !strings.Contains(out, "create an empty file") {
		t.Errorf("status %d: %s", status, out)
	}
}

func TestConfigSetRepairsOneErrorAtATime(t *testing.T) {
	path := writeFile(t, "gc_grace: soon\nmax_buckets: many\n")
	if status, out := change(t, path, "", "set", "gc_grace", "1h"); status != exitError || !strings.Contains(out, "max_buckets") {
		t.Errorf("with another error left: status %d, %s", status, out)
	}
	if status, out := change(t, path, "", "unset", "max_buckets"); status != exitDone || content(t, path) != "gc_grace: 1h\n" {
		t.Errorf("status %d, %s\nfile: %q", status, out, content(t, path))
	}
}

func TestConfigSetDoesNotPrintSecrets(t *testing.T) {
	path := writeFile(t, "admin_token: the-old-secret-token\n")
	status, out := change(t, path, "the-new-secret-token\n", "set", "admin_token", "-")
	if status != exitDone || strings.Contains(out, "secret-token") || content(t, path) != "admin_token: the-new-secret-token\n" {
		t.Errorf("status %d, %s\nfile: %q", status, out, content(t, path))
	}
	file := writeFile(t, "a-third-secret-token")
	t.Chdir(filepath.Dir(file))
	status, out = change(t, path, "", "set", "admin_token_file", filepath.Base(file))
	if status != exitDone || strings.Contains(out, "secret-token") || content(t, path) != "admin_token_file: "+file+"\n" {
		t.Errorf("status %d, %s\nfile: %q", status, out, content(t, path))
	}
}

func TestConfigSetWarnsOfWhatItCannotRefuse(t *testing.T) {
	path := writeFile(t, "store_dirs: [/a, /b]\n")
	if _, out := change(t, path, "", "set", "store_dirs", "/b"); !strings.Contains(out, "/a is no longer listed") {
		t.Errorf("a dropped drive: %s", out)
	}
	if _, out := change(t, path, "", "set", "data_dir", "/c"); !strings.Contains(out, "overrides the file") {
		t.Errorf("a setting that the environment has too: %s", out)
	}
	other := httptest.NewServer(nil)
	defer other.Close()
	if _, out := change(t, path, "", "set", "s3_listen", other.Listener.Addr().String()); !strings.Contains(out, "is in use") {
		t.Errorf("the port of another program: %s", out)
	}
}

func TestConcurrentChangesKeepEachOtherTheLinkAndTheMode(t *testing.T) {
	path, link := writeFile(t, ""), filepath.Join(t.TempDir(), "link")
	if err := os.Chmod(path, 0o640); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	var writers sync.WaitGroup
	for i := range 8 {
		writers.Go(func() {
			if err := updateFile(link, func(old []byte) ([]byte, error) { return fmt.Appendln(old, i), nil }); err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o640 || strings.Count(content(t, path), "\n") != 8 {
		t.Errorf("%v, %v: %q", info, err, content(t, path))
	}
}
