package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

// A cluster from before admin_local_access is restricted like any other, on the old nodes and on one that joins later.
func TestClustersOfReleasesRestrictLocalAdminAccess(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	all := releases(t)
	access := ""
	c := start(t, testprocess.Config{
		Partd: programsOf(t, all[5]).partd, Dir: t.TempDir(), Nodes: 1, Later: 1, // the last release without the setting
		Own: func(int) []string {
			if access == "" {
				return nil
			}
			return []string{"PARTSTORE_ADMIN_LOCAL_ACCESS=" + access}
		},
	})
	public := t.TempDir() // another account may be unable to reach the checkout
	c.Must(testbin.Copy(public))
	c.Must(os.Chmod(filepath.Dir(public), 0o755))
	createsKey := func(node int) bool {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), filepath.Join(public, "partctl"), "key", "create", "usr-root", "--admin", c.AdminURL(node))
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 4711, Gid: 4711}}
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			t.Skipf("SKIPPED: there are no other accounts here: %v", err)
		}
		t.Logf("node %d: %v: %s", node, err, out)
		return err == nil
	}
	restart := func() {
		c.Must(c.Stop(1))
		c.Use(1, today.partd)
		c.Must(c.Start(1))
		c.AwaitReady()
	}

	restart()
	c.Use(2, today.partd)
	c.Must(c.Start(2))
	c.AwaitReady()
	if createsKey(1) || createsKey(2) {
		t.Error("every local account can create a root key")
	}
	if out, _ := c.ctl(today.partctl, 1, "doctor"); strings.Contains(string(out), "WARN  admin") {
		t.Errorf("doctor warns: %s", out)
	}
	access = "open"
	restart()
	if !createsKey(1) {
		t.Error("the setting has no effect")
	}
}
