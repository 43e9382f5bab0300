package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestDriveDirsIsAnAliasOfStoreDirs(t *testing.T) {
	file := filepath.Join(t.TempDir(), "partstore.yaml")
	if err := os.WriteFile(file, []byte("drive_dirs: [/a, /b]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	read := func(args, environ string) (serveConfig, error) {
		flags := newServe(nil).Flags()
		if err := flags.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		return readSettings(flags, strings.Fields(environ))
	}
	for _, given := range []struct{ args, environ string }{
		{"--drive-dirs /a,/b", "PARTSTORE_STORE_DIRS=/c"},
		{"--store-dirs /a,/b", "PARTSTORE_DRIVE_DIRS=/c"},
		{"", "PARTSTORE_DRIVE_DIRS=/a,/b"},
		{"--config " + file, ""},
	} {
		if c, err := read(given.args, given.environ); err != nil || !slices.Equal(c.node.StoreDirs, []string{"/a", "/b"}) {
			t.Errorf("%+v: %q, %v", given, c.node.StoreDirs, err)
		}
	}
	if _, err := read("", "PARTSTORE_DRIVE_DIRS=/a PARTSTORE_STORE_DIRS=/b"); err == nil || !strings.Contains(err.Error(), "set only one") {
		t.Errorf("both names with different values: %v", err)
	}
}

func TestClientListenIsAnAliasOfQingStorListen(t *testing.T) {
	for _, tc := range []struct{ args, environ, file, want string }{
		{args: "--qingstor-listen :1", environ: "PARTSTORE_CLIENT_LISTEN=:2", want: ":1"},
		{args: "--client-listen :1", file: "qingstor_listen: :2", want: ":1"},
		{args: "--client-listen :1 --qingstor-listen :1", want: ":1"},
		{environ: "PARTSTORE_QINGSTOR_LISTEN=:1", file: "client_listen: :2", want: ":1"},
		{environ: "PARTSTORE_CLIENT_LISTEN=:1", want: ":1"},
		{file: "client_listen: :1", want: ":1"},
		{file: "qingstor_listen: :1", want: ":1"},
		{args: "--client-listen :1 --qingstor-listen :2"},
		{environ: "PARTSTORE_CLIENT_LISTEN=:1 PARTSTORE_QINGSTOR_LISTEN=:2"},
		{file: "client_listen: :1\nqingstor_listen: :2"},
	} {
		file := filepath.Join(t.TempDir(), "partstore.yaml")
		if err := os.WriteFile(file, []byte(tc.file), 0o600); err != nil {
			t.Fatal(err)
		}
		flags := newServe(nil).Flags()
		if err := flags.Parse(append(strings.Fields(tc.args), "--config", file)); err != nil {
			t.Fatal(err)
		}
		c, err := readSettings(flags, strings.Fields(tc.environ))
		if refused := err != nil && strings.Contains(err.Error(), "set only one"); c.node.ClientListen != tc.want || refused != (tc.want == "") {
			t.Errorf("%+v: %q, %v", tc, c.node.ClientListen, err)
		}
	}
}
