package released

import (
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/partstore/partstore/internal/test/testwait"
)

// tryFeatures has operators use what the cluster can do, by today's partctl, through the
// node that was upgraded last and through another one. No node may end of it, or
// leave service.
func (u *upgrade) tryFeatures(node int) {
	u.T.Helper()
	defer u.slowClients()()
	for _, at := range []int{node, node%u.Count() + 1} {
		u.tries++
		n := fmt.Sprint(24 + u.tries)
		user := "usr-" + n
		backup := filepath.Join(u.T.TempDir(), "backup")
		for _, args := range [][]string{
			{"repair", "throttle", "--at-once", n},
			{"repair", "throttle", "--total", n + "MiB/s"},
			{"repair", "pause"},
			{"repair", "resume"},
			{"user", "create", user, "--id", user},
			{"key", "create", user},
			{"scrub", "run"},
			{"registry", "backup", backup},
			{"gc", "run"},
		} {
			u.operate(at, args...)
		}
		readers := []programs{today}
		if len(u.waiting) > 0 {
			readers = append(readers, u.old)
		}
		for _, p := range readers {
			if out, err := exec.Command(p.partctl, "registry", "verify", backup).CombinedOutput(); err != nil {
				u.T.Errorf("%s registry verify of node %d: %v: %s", p.partctl, at, err, out)
			}
		}
	}
	if u.tries%8 == 4 && u.Count() == 6 { // slots leave a node, and come back to it
		drained := 1 + (node+2)%u.Count()
		u.operate(node, "node", "drain", fmt.Sprintf("node%d", drained), "--wait", testwait.Timeout.String())
		u.takeBack(today.partctl, drained)
	}
	if u.tries%4 == 2 && u.Count() == 6 { // nodes of both releases re-encode parts
		u.operate(node, "scheme", "set", []string{"2+2", "3+2"}[u.tries/4%2], "--force")
	}
	u.AwaitReady()
}

// operate has today's partctl do something, for as long as it is told that a leader is
// missing. It returns the output.
func (u *upgrade) operate(node int, args ...string) (out []byte) {
	u.T.Helper()
	u.Await(fmt.Sprintf("partctl %v through node %d", args, node), func() error {
		var status int
		if out, status = u.ctl(today.partctl, node, args...); status == 0 {
			return nil
		}
		err := fmt.Errorf("partctl %v ends with %d: %s", args, status, out)
		if status != exitUnavailable {
			u.T.Fatal(err)
		}
		return err
	})
	return out
}

// exitUnavailable is partctl's exit status when no leader is known.
const exitUnavailable = 4
