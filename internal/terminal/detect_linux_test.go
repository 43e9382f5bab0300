package terminal

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// The test runs itself as the leader of a session on a pseudo-terminal, and from there in another process group.
func TestInBackground(t *testing.T) {
	const roleEnv = "TERMINAL_TEST_ROLE"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	runAs := func(role string, in *os.File, attributes syscall.SysProcAttr) string {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestInBackground$")
		cmd.Env, cmd.Stdin, cmd.SysProcAttr = append(os.Environ(), roleEnv+"="+role), in, &attributes
		out, err := cmd.Output()
		must(err)
		return string(out)
	}
	if role := os.Getenv(roleEnv); role != "" {
		if fmt.Printf("%s: %t\n", role, InBackground(os.Stdin)); role == "leader" {
			fmt.Print(runAs("job", os.Stdin, syscall.SysProcAttr{Setpgid: true}))
		}
		return
	}
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("SKIPPED: there are no terminals here: %v", err)
	}
	defer keyboard.Close()
	must(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	must(err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	defer tty.Close()
	if out := runAs("leader", tty, syscall.SysProcAttr{Setsid: true, Setctty: true}); !strings.HasPrefix(out, "leader: false\njob: true\n") {
		t.Errorf("in the background:\n%s", out)
	}
}
