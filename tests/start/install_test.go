package start

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
)

// module is the path of this one.
const module = "github.com/partstore/partstore"

// Whoever has Go gets the programs of any commit by the module's path, and they serve.
func TestProgramsAreInstalledByPath(t *testing.T) {
	testtier.Soak(t)
	m := exclusiveMachines(t, 1)[0] // before all else: it says whether there can be one
	commit, clone := cloned(t)
	m.bin = t.TempDir()
	setCacheAside(t)
	config := filepath.Join(t.TempDir(), "gitconfig")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "[url %q]\n\tinsteadOf = https://%s\n[safe]\n\tdirectory = *\n", "file://"+clone, module), 0o600))
	install := exec.Command("go", "install", module+"/cmd/...@"+commit)
	install.Dir = t.TempDir()
	install.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+config, "GOBIN="+m.bin, "GOWORK=off", "GOPRIVATE="+module, "GOPROXY=off", "GOSUMDB=off")
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", install, err, out)
	}

	for _, name := range []string{"partd", "partctl", "partload"} {
		if out, err := exec.Command(filepath.Join(m.bin, name), "version").Output(); err != nil || !strings.Contains(string(out), commit[:12]) {
			t.Errorf("%s version should name %s: %s, %v", name, commit[:12], out, err)
		}
	}
	p := m.partd("serve")
	p.store("first-bucket", "hello", "from elsewhere")
	c, body := m.qingstor(), "a part"
	id, err := c.Initiate(t.Context(), "first-bucket", "parts")
	must(t, err)
	_, err = c.PutPart(t.Context(), "first-bucket", "parts", id, 0, strings.NewReader(body), int64(len(body)))
	must(t, err)
	must(t, c.Complete(t.Context(), "first-bucket", "parts", id, []qsclient.Part{{Number: 0}}))
	if status, got := m.s3("GET", "/first-bucket/parts"); status != 200 || got != body {
		t.Errorf("by S3: %d, %q", status, got)
	}
	load := m.start(exec.Command(filepath.Join(m.bin, "partload"), "--endpoint", c.Endpoint, "--access-key-id", c.AccessKeyID,
		"--secret-access-key", c.SecretAccessKey, "--clients", "2", "--ops", "30"))
	if status := load.Wait(); status != 0 {
		t.Errorf("partload ends with %d", status)
	}
	if out, status := m.ask("status"); status != 0 || !strings.Contains(out, commit[:12]) {
		t.Errorf("partctl status ends with %d, and should name %s: %s", status, commit[:12], out)
	}
}

// cloned makes a clone of the repository as it is on the last commit.
func cloned(t *testing.T) (commit, clone string) {
	t.Helper()
	git := func(args ...string) string {
		t.Helper()
		cmd := exec.Command("git", args...)
		cmd.Dir = filepath.Join("..", "..")
		out, err := cmd.Output()
		if err != nil {
			t.Skipf("SKIPPED: no repository to install from: %s: %v", cmd, err)
		}
		return string(bytes.TrimSpace(out))
	}
	commit = git("rev-parse", "HEAD")
	if git("rev-parse", "--is-shallow-repository") != "false" {
		t.Skip("SKIPPED: nothing can be installed from a shallow clone")
	}
	if changed := git("status", "--porcelain"); changed != "" {
		t.Skipf("SKIPPED: only what is committed can be installed, and this is not:\n%s", changed)
	}
	clone = filepath.Join(t.TempDir(), "clone")
	git("clone", "--quiet", "--bare", ".", clone)
	git("--git-dir", clone, "update-ref", "refs/heads/installed", commit) // on no branch, perhaps
	return commit, clone
}

// setCacheAside has this program, and what it starts, see Go's modules as they are, and
// what is added to them gone at the end.
func setCacheAside(t *testing.T) {
	t.Helper()
	if out, err := exec.Command("go", "list", "-deps", module+"/cmd/...").CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: what the programs import is not here; \"go mod download\" gets it: %v\n%s", err, out)
	}
	out, err := exec.Command("go", "env", "GOMODCACHE").Output()
	must(t, err)
	cache, added := strings.TrimSpace(string(out)), t.TempDir()
	for _, m := range []struct{ kind, at, options string }{
		{"tmpfs", added, ""},
		{"overlay", cache, fmt.Sprintf("lowerdir=%s,upperdir=%s/new,workdir=%s/work", cache, added, added)},
	} {
		if err := unix.Mount(m.kind, m.at, m.kind, 0, m.options); err != nil {
			t.Skipf("SKIPPED: there can be no copy of Go's modules here: %s: %v", m.kind, err)
		}
		t.Cleanup(func() { must(t, unix.Unmount(m.at, unix.MNT_DETACH)) })
		if m.kind == "tmpfs" {
			must(t, os.Mkdir(filepath.Join(added, "new"), 0o700))
			must(t, os.Mkdir(filepath.Join(added, "work"), 0o700))
		}
	}
}
