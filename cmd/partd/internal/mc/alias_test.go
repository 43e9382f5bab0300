package mc

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

const offline = " http://store.invalid key the-secret --api S3v4"

func TestSavedSecretsStayPrivate(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, aliasFileName)
	writeFile(t, path, `{"version":"9","hosts":{"old":{"url":"http://old.invalid","license":"kept"}}}`)
	sh := newShell(t, "MC_CONFIG_DIR="+dir)
	out := sh.ok("--json alias set new"+offline) + sh.ok("alias ls") + sh.ok("alias ls --json")
	if strings.Contains(out, "the-secret") || !strings.Contains(out, "old.invalid") || !strings.Contains(out, "store.invalid") {
		t.Errorf("the output is %s", out)
	}
	info, err := os.Stat(path)
	must(t, err)
	if saved, _ := os.ReadFile(path); info.Mode().Perm() != 0o600 || !strings.Contains(string(saved), "kept") {
		t.Errorf("the file has mode %s and holds %s", info.Mode(), saved)
	}
}

func TestADamagedAliasFileIsNotReplaced(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, aliasFileName), "{")
	newShell(t, "MC_CONFIG_DIR="+dir).fails("alias set new"+offline, aliasFileName)
}

func TestAliasesAreSavedWithoutAWritableHome(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	writeFile(t, file, "")
	for _, home := range []string{"", file} {
		temporary := t.TempDir()
		sh := newShell(t, "HOME="+home, "TMPDIR="+temporary)
		sh.ok("alias set a" + offline)
		sh.ok("alias ls a")
		must(t, os.Chmod(filepath.Join(temporary, fmt.Sprint(".mc-", os.Geteuid())), 0o777))
		sh.fails("alias ls a", "not a private directory")
	}
	newShell(t).fails("-C "+file+" alias set a"+offline, "cannot save")
}

func TestParallelCommandsKeepEachOthersAliases(t *testing.T) {
	sh := newShell(t)
	var group sync.WaitGroup
	for i := range 8 {
		group.Go(func() {
			if _, err := run(t.Context(), sh.environ, strings.Fields(fmt.Sprint("alias set a", i, offline))...); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	if out := sh.ok("alias ls"); strings.Count(out, "store.invalid") != 8 {
		t.Errorf("the aliases are %s", out)
	}
}

func TestWhereAnAliasGetsItsKey(t *testing.T) {
	sh := newShell(t)
	must(t, Run(t.Context(), strings.Fields("alias set piped http://h --api S3v4"), Config{
		Environ: sh.environ, Stdin: strings.NewReader("key\nthe secret\n"), Stdout: io.Discard,
	}))
	for _, tc := range []struct {
		name, variables string
		want            alias
	}{
		{"piped", "", alias{URL: "http://h", AccessKey: "key", SecretKey: "the secret", API: "s3v4", Path: "auto"}},
		{"piped", "MC_HOST_piped=https://k:a/b@c%31#@other:1/", alias{URL: "https://other:1", AccessKey: "k", SecretKey: "a/b@c%31#"}},
		{"a", "MC_HOST_a=http://k:s:token@h", alias{URL: "http://h", AccessKey: "k", SecretKey: "s", SessionToken: "token"}},
		{"local", "", alias{URL: localURL}},
		{"local", "MINIO_ROOT_USER=k MINIO_ROOT_PASSWORD=s", alias{URL: localURL, AccessKey: "k", SecretKey: "s"}},
		{"local", "MINIO_ROOT_USER=k MINIO_ROOT_PASSWORD=s MC_HOST_local=http://h", alias{URL: "http://h"}},
	} {
		s := session{Config: Config{Environ: append(strings.Fields(tc.variables), sh.environ...)}}
		if got, err := s.findAlias(tc.name); err != nil || got == nil || *got != tc.want {
			t.Errorf("%s with %q is %+v, %v; want %+v", tc.name, tc.variables, got, err, tc.want)
		}
	}
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func TestAliasSetWaitsForAServerThatStarts(t *testing.T) {
	var requests atomic.Int32
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		switch requests.Add(1) {
		case 1:
			panic(http.ErrAbortHandler)
		case 2:
			refuse(w, http.StatusServiceUnavailable, "ServiceUnavailable")
		default:
			refuse(w, http.StatusForbidden, "AccessDenied") // the key is known
		}
	})
	newShell(t).ok("alias set a " + url + " key secret")
}

func TestACertificateMustBeTrusted(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusNotFound, "NoSuchBucket") }))
	defer server.Close()
	dir := t.TempDir()
	sh, line := newShell(t, "MC_CONFIG_DIR="+dir), "alias set a "+server.URL+" key secret"
	sh.fails(line, "--insecure")
	sh.ok(line + " --insecure")
	writeFile(t, filepath.Join(dir, "certs", "CAs", "ca.crt"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	sh.ok(line)
}
