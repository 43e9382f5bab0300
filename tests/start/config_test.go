package start

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func (m machine) config(status int, command string, texts ...string) string {
	m.t.Helper()
	return m.ctl(status, strings.Fields("config "+command), texts...)
}

// wantRegion checks the first response that is not 503, so a starting node must never use another region.
func (p *process) wantRegion(root s3User, want string) {
	p.m.t.Helper()
	var status int
	var body string
	p.Eventually("serving", func() bool {
		status, body, _ = root.on(p.m).send(http.MethodGet, "/photos?location", "")
		return status != 0 && status != http.StatusServiceUnavailable
	})
	if !strings.Contains(body, ">"+want+"<") {
		p.m.t.Errorf("the region is not %s: %d %s", want, status, body)
	}
}

func TestConfigReachesNodesThatJoinAndReturn(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 2)
	a, b := all[0], all[1]
	file := filepath.Join(t.TempDir(), "partstore.yaml")
	must(t, os.WriteFile(file, []byte("s3_region: first\nbackup_interval: 2h\nheal_interval: 3m\n"), 0o600))
	first := a.partd("serve", "--name", "a", "--config", file).serving()
	root := a.root()
	root.ok(http.MethodPut, "/photos", "")
	a.config(0, "set backup_interval 5h", `a overrides it with "2h" (file)`)
	a.config(0, "unset heal_interval")
	a.ctl(0, words("node", "invite"),
		"s3_region: first", `backup_interval: the cluster value is "5h"`, "heal_interval: the cluster value was unset")
	second := b.start(b.command(first.joinToken() + " --name b"))
	second.wantRegion(root, "first")

	second.serving().Stop(syscall.SIGTERM)
	a.config(0, "set s3_region second", "b has not confirmed", `a overrides it with "first"`)
	second = b.partd("serve")
	second.wantRegion(root, "second")

	health, _ := first.health(`s3_region is "first" on a, but "second" on b`, true)
	printed := strings.Fields("config " + line(health, "partd config"))
	if edit := a.start(exec.Command(filepath.Join(a.bin, "partd"), printed...)); edit.Wait() != 0 {
		t.Fatalf("%s\n%s", health, edit.Output())
	}
	first.Stop(syscall.SIGTERM)
	first = a.partd("serve", "--config", file).serving()
	first.wantRegion(root, "second")
	first.health("settings_differ", false)
	b.ctl(0, words("events"), "cluster setting s3_region", `"second"`, "from 127.0.0.1")
}

func TestConfigWithoutAQuorum(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 2)
	a, b := all[0], all[1]
	first := a.partd("serve").serving()
	joinToken := first.joinToken()
	first.Stop(syscall.SIGTERM)
	first = a.partd("serve", "--cors-origins", "https://app.example.com").serving() // the use of the token promotes this
	second := b.start(b.command(joinToken)).serving()
	second.Stop(syscall.SIGTERM)
	first.Stop(syscall.SIGTERM)

	second = b.partd("serve", "--registry-timeout", "300ms")
	second.Eventually("answering from its own copy", func() bool {
		preflight := words("Origin", "https://app.example.com", "Access-Control-Request-Method", "GET")
		_, _, header := a.root().on(b).send(http.MethodOptions, "/", "", preflight...)
		return header.Get("Access-Control-Allow-Origin") != ""
	})
	if status, body, _ := a.root().on(b).send(http.MethodGet, "/photos/a", ""); status != http.StatusServiceUnavailable {
		t.Errorf("a download: %d %s", status, body)
	}
	b.config(0, "get cors_origins", "https://app.example.com", "may be out of date")
	b.config(4, "set max_buckets 5")
}

func TestConfigRefusesWhatItCannotApply(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	const adminToken, readToken = "the-token-of-the-admin", "the-token-of-the-reader"
	m.partd("serve", "--admin-tokens-file", secretFile(t, "alice admin "+adminToken+"\nbob read "+readToken+"\n")).serving()
	alice, bob := " --token-file "+secretFile(t, adminToken), " --token-file "+secretFile(t, readToken)
	m.root().ok(http.MethodPut, "/photos", "")
	m.root().ok(http.MethodPost, "/photos/open?uploads", "")
	before := m.config(0, "list"+bob)
	for command, want := range map[string]string{
		"set trust_clock true":                "partd config set",
		"unset fetch_hosts":                   "partd config set",
		"get admin_token":                     "partd config set",
		"set nonsense 1":                      "unknown setting",
		"set max_buckets=5 gc_interval=often": "gc_interval",
		"set base_domains=":                   "partctl config unset base_domains",
		"set max_upload_age 1s":               "--yes",

		"set base_domains=example.com custom_domains=example.com": "overlaps",
	} {
		m.config(1, command+alice, want)
	}
	m.config(2, "set max_buckets=5 max-buckets=6"+alice, "twice")
	m.config(4, "set max_buckets 5"+bob)
	m.config(0, "set max_upload_age 1s --dry-run --yes"+alice, "Nothing was changed")
	if after := m.config(0, "list"+bob); after != before {
		t.Errorf("the settings changed from:\n%s\nto:\n%s", before, after)
	}
	m.config(0, "set max_upload_age 1s --yes"+alice)
	m.ctl(0, strings.Fields("events"+bob), "max_upload_age", `token "alice"`)

	var concurrent []*process
	for _, change := range words("max_buckets=771", "max_open_uploads=772", "s3_region=r773", "qingstor_zone=z774") {
		concurrent = append(concurrent, m.start(m.partctl(strings.Fields("config set "+change+alice)...)))
	}
	for _, p := range concurrent {
		p.Wait()
	}
	m.config(0, "list"+bob, "771", "772", "773", "774")
}

func TestConfigIsRestoredFromBackups(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 2)
	m, other := all[0], all[1]
	whole, registry := filepath.Join(t.TempDir(), "whole"), filepath.Join(t.TempDir(), "registry")
	p := m.partd("serve").serving()
	root := m.root()
	root.ok(http.MethodPut, "/photos", "")
	m.config(0, "set s3_region saved")
	m.ctl(0, words("backup", "create", whole))
	m.ctl(0, words("registry", "backup", registry))
	m.config(0, "set s3_region later")
	p.wantRegion(root, "later")
	p.Stop(syscall.SIGTERM)

	p = m.restore(registry)
	p.wantRegion(root, "saved")
	m.config(0, "set s3_region again")
	p.wantRegion(root, "again")
	p.Stop(syscall.SIGTERM)

	other.ctl(0, words("backup", "restore", whole, "--data-dir", other.dir))
	other.partd("serve").wantRegion(root, "saved")
}
