package start

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// Accounts of a machine, besides root.
const (
	service  = 4711 // runs partd
	stranger = 4712
)

// as starts a program under an account.
func (m machine) as(uid uint32, program string, args ...string) *process {
	m.t.Helper()
	cmd := exec.Command(filepath.Join(m.bin, program), args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
	return m.start(cmd)
}

// A wrong token keeps partctl from finding the node's own, so only the account decides.
func TestOnlyRootAndTheServiceAccountChangeANewCluster(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 2)
	m, top := all[0], filepath.Dir(all[0].dir)
	if err := os.Chown(top, service, service); err != nil {
		t.Skipf("SKIPPED: there are no other accounts here: %v", err)
	}
	wrong := filepath.Join(top, "wrong-token")
	must(t, os.Chmod(filepath.Dir(top), 0o755))
	must(t, os.Chmod(top, 0o755))
	must(t, os.WriteFile(wrong, []byte("no token of the node"), 0o644))
	expect := func(on machine, uid uint32, command string, want int, says string) {
		t.Helper()
		p := on.as(uid, "partctl", strings.Fields(command)...)
		if status, out := p.Wait(), p.Output(); status != want || !strings.Contains(out, says) {
			t.Errorf("partctl %s as uid %d: status %d, want %d and %q: %s", command, uid, status, want, says, out)
		}
	}
	const create, refusal = "key create usr-root", "only root and the account that runs partd"

	first := m.as(service, "partd", "serve", "--data-dir", m.dir)
	joinToken := first.joinToken()
	for _, uid := range []uint32{0, service} {
		expect(m, uid, create, 0, "")
		expect(m, uid, create+" --token-file "+wrong, 0, "")
	}
	expect(m, stranger, create, 4, refusal)
	expect(m, stranger, "node invite", 4, refusal)
	expect(m, stranger, "node list", 0, m.identity().Name)
	expect(m, stranger, "overview -o json", 0, m.identity().Name)

	all[1].start(all[1].command(joinToken)).joined()
	expect(all[1], stranger, create, 4, refusal)

	first.Stop(syscall.SIGTERM)
	m.as(service, "partd", "serve", "--data-dir", m.dir, "--admin-local-access", "open").store("first-bucket", "hello", "again")
	expect(m, stranger, create, 0, "")
	if out, _ := m.ask("doctor"); !strings.Contains(line(out, "WARN"), "every local account") || !strings.Contains(out, "admin_local_access") {
		t.Errorf("doctor does not warn: %s", out)
	}
}
