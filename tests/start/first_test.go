package start

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
)

var kills = flag.Int("kills", 12, "how often a first start is killed")

// secrets are those that the machine keeps; nothing if there are none.
func (m machine) secrets() (s datadir.Secrets) {
	m.t.Helper()
	if text := m.file(datadir.SecretsFile); text != "" {
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			m.t.Fatal(err)
		}
	}
	s.Told = false
	return s
}

func (m machine) qingstor() *qsclient.Client {
	s := m.secrets()
	return &qsclient.Client{Endpoint: "http://" + m.addr() + ":7070", AccessKeyID: s.AccessKeyID, SecretAccessKey: s.SecretAccessKey, HTTP: client}
}

// s3 returns what the machine answers by S3.
func (m machine) s3(method, path string) (status int, body string) {
	m.t.Helper()
	status, body, _ = m.root().send(method, path, "")
	return status, body
}

// store writes an object by QingStor, once the node serves.
func (p *process) store(bucket, key, text string) {
	p.m.t.Helper()
	serves := func(err error) bool {
		switch status := qsclient.StatusOf(err); {
		case err == nil || status == http.StatusConflict:
			return true
		case status != 0 && status != http.StatusServiceUnavailable:
			p.m.t.Fatal(err)
		}
		return false
	}
	p.Eventually("having keys", func() bool { return p.m.secrets().AccessKeyID != "" })
	p.Eventually("serving", func() bool { return serves(p.m.qingstor().CreateBucket(p.m.t.Context(), bucket)) })
	p.Eventually("taking objects", func() bool {
		return serves(p.m.qingstor().PutObject(p.m.t.Context(), bucket, key, strings.NewReader(text), int64(len(text))))
	})
}

func TestOneCommandOnOneMachine(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	p := m.partd("serve")
	p.greeted()
	p.store("first-bucket", "hello", "to both dialects")
	if status, body := m.s3(http.MethodGet, "/first-bucket/hello"); status != http.StatusOK || body != "to both dialects" {
		t.Errorf("by S3: %d, %q", status, body)
	}
	if out, status := m.ask("status"); status != 0 {
		t.Errorf("partctl status ends with %d: %s", status, out)
	}

	if all := p.Output(); strings.Contains(all, "--token") {
		t.Errorf("a join token went into a pipe: %s", all)
	}
	made := m.secrets()
	keys := m.start(m.command("partd config keys " + line(p.Stdout.String(), "partd config keys")))
	if keys.Wait() != 0 || !strings.Contains(keys.Stdout.String(), made.SecretAccessKey) {
		t.Errorf("the command that the greeting names prints %q", keys.Output())
	}
	for _, secret := range []string{made.SecretAccessKey, made.ClusterSecret, made.SealingKeys} {
		if secret == "" || strings.Contains(p.Output(), secret) {
			t.Errorf("secret %q was shown, or there is none", secret)
		}
	}
	if info, err := os.Stat(filepath.Join(m.dir, datadir.SecretsFile)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the secrets are kept as %v, %v", info, err)
	}
	if status := p.Stop(syscall.SIGTERM); status != 0 {
		t.Errorf("it ends with %d", status)
	}

	again := m.partd("serve")
	again.Eventually("serving", func() bool { status, _ := m.s3(http.MethodGet, "/first-bucket/hello"); return status == http.StatusOK })
	if again.Stdout.String() != "" || m.secrets().SecretAccessKey != made.SecretAccessKey {
		t.Errorf("the second start prints %q", again.Stdout.String())
	}
}

// Killed at any moment, the first start goes on with the next one: with the same cluster
// and the same secrets, as soon as either is there.
func TestTheFirstStartIsKilled(t *testing.T) {
	testtier.Slow(t)
	rnd := testrand.New(t)
	m := machines(t, 1)[0]
	top := filepath.Dir(m.dir)
	for run, left := 0, *kills; left > 0; run++ {
		m.dir = filepath.Join(top, fmt.Sprint(run))
		var made datadir.Secrets
		var cluster layout.ClusterID
		greetings := 0
		look := func(p *process) {
			t.Helper()
			if s := m.secrets(); made.ClusterSecret != "" && fmt.Sprint(s) != fmt.Sprint(made) {
				t.Fatalf("run %d: secrets %+v became %+v", run, made, s)
			}
			if id := m.identity(); !cluster.IsZero() && id.Cluster != cluster {
				t.Fatalf("run %d: cluster %s became %s", run, cluster, id.Cluster)
			}
			made, cluster = m.secrets(), m.identity().Cluster
			greetings += strings.Count(p.Stdout.String(), "Created cluster")
		}
		for range min(left, 1+rnd.IntN(4)) {
			p := m.partd("serve")
			time.Sleep(time.Duration(rnd.Int64N(int64(500 * time.Millisecond))))
			p.Stop(syscall.SIGKILL)
			look(p)
			left--
		}
		p := m.partd("serve")
		p.store("first-bucket", "hello", "after all")
		p.Eventually("told of", func() bool { return strings.Contains(m.file(datadir.SecretsFile), `"told"`) })
		p.Stop(syscall.SIGTERM)
		look(p)
		if greetings == 0 {
			t.Errorf("run %d: nobody was told the keys", run)
		}
	}
}

// A directory that is no new node's is not taken for one.
func TestAnEmptiedDirectoryFoundsNothing(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	p := m.partd("serve")
	p.store("first-bucket", "hello", "not to be found")
	p.Stop(syscall.SIGTERM)
	if err := os.Rename(m.dir, m.dir+".away"); err != nil { // as if its drive were not mounted
		t.Fatal(err)
	}
	p = m.partd("serve")
	p.Eventually("asking", func() bool { return strings.Contains(p.Stderr.String(), "is its drive mounted?") })
	if status, _ := m.s3(http.MethodGet, "/first-bucket/hello"); status != http.StatusServiceUnavailable {
		t.Errorf("a node without its drive answers %d", status)
	}
	if m.file(datadir.SecretsFile) != "" || p.Stdout.String() != "" {
		t.Errorf("it made secrets, or printed %q", p.Stdout.String())
	}
	// Unless somebody says so.
	if out, status := m.ask("cluster", "bootstrap", "--yes"); status != 0 {
		t.Fatalf("partctl cluster bootstrap: %d, %s", status, out)
	}
	p.store("second-bucket", "hello", "from the beginning")
}

func TestSettingsWin(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	secret := filepath.Join(filepath.Dir(m.dir), "secret")
	if err := os.WriteFile(secret, []byte("a secret of my own\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := m.partd("serve", "--name", "mine", "--access-key-id", "me", "--secret-access-key-file", secret)
	c := &qsclient.Client{Endpoint: "http://" + m.addr() + ":7070", AccessKeyID: "me", SecretAccessKey: "a secret of my own", HTTP: client}
	p.Eventually("serving", func() bool { return c.CreateBucket(t.Context(), "first-bucket") == nil })
	p.greeted()
	if strings.Contains(p.Stdout.String(), "a secret of my own") || m.secrets().SecretAccessKey != "" || m.secrets().ClusterSecret == "" || m.identity().Name != "mine" {
		t.Errorf("it keeps %+v of %s, and prints %q", m.secrets(), m.identity().Name, p.Stdout.String())
	}
	p.Stop(syscall.SIGTERM)
	if p = m.partd("serve"); p.Wait() == 0 || !strings.Contains(p.Stderr.String(), "secret access key is required") {
		t.Errorf("without its settings: %q", p.Stderr.String())
	}
}

func TestWhatKeepsAFirstStart(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	top := filepath.Dir(m.dir)
	must(t, os.Chmod(filepath.Dir(top), 0o755)) // the other user gets as far as the directory
	serve := filepath.Join(programs, "partd")
	for _, tc := range []struct {
		name    string
		prepare func() // of m.dir, which is empty
		as      *syscall.Credential
		args    []string
		says    string
	}{
		{"a directory of another user", func() {}, &syscall.Credential{Uid: 65532, Gid: 65532}, nil, `belongs to user 0, but this process runs as user 65532. Run as its owner, or change the owner with "chown -R 65532:65532 `},
		{"a file", func() { must(t, os.Remove(m.dir)); must(t, os.WriteFile(m.dir, nil, 0o600)) }, nil, nil, "not a directory"},
		{"a port that is taken", func() {}, nil, []string{"--admin-listen", "127.0.0.1:7070"}, "address already in use"},
		{"seeds, and no secret", func() {}, nil, []string{"--seeds", "10.77.0.9:7072"}, "cluster secret is required"},
		{"others to found a cluster with", func() {}, nil, []string{"--bootstrap-expect", "3"}, "cluster secret is required"},
	} {
		m.dir = filepath.Join(top, strings.ReplaceAll(tc.name, " ", "-"))
		must(t, os.Mkdir(m.dir, 0o700))
		tc.prepare()
		cmd := exec.Command(serve, append([]string{"serve", "--data-dir", m.dir}, tc.args...)...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: tc.as}
		p := m.start(cmd)
		if status := p.Wait(); status != 1 || !strings.Contains(p.Stderr.String(), tc.says) {
			t.Errorf("%s: status %d, %q lacks %q", tc.name, status, p.Stderr.String(), tc.says)
		}
		if b, err := os.ReadFile(filepath.Join(m.dir, datadir.SecretsFile)); err == nil {
			t.Errorf("%s: it has made secrets: %s", tc.name, bytes.TrimSpace(b))
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestNoClusterIsBootstrappedInsideOrAroundANode(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	p := m.partd("serve")
	p.greeted()
	p.Stop(syscall.SIGTERM)
	for _, dir := range []string{filepath.Join(m.dir, "data"), filepath.Dir(m.dir)} {
		other := m
		other.dir = dir
		if p := other.partd("serve"); p.Wait() != 1 || !strings.Contains(p.Stderr.String(), "set data_dir to "+m.dir+".") {
			t.Errorf("in %s: %q", dir, p.Stderr.String())
		}
		if _, err := os.Stat(filepath.Join(dir, "LOCK")); err == nil {
			t.Errorf("it wrote to %s", dir)
		}
	}
}
