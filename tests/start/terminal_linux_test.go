package start

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestATerminalGetsAJoinCommandThatWorks(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 2)
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("SKIPPED: there are no terminals here: %v", err)
	}
	defer screen.Close()
	must(t, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	must(t, err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	defer terminal.Close()

	cmd := exec.Command(filepath.Join(programs, "partd"), "serve", "--data-dir", all[0].dir)
	cmd.Stdout = terminal
	first := all[0].start(cmd)
	go io.Copy(&first.Stdout, screen) // it ends with an error when the node does
	first.Eventually("a greeting", func() bool { return strings.HasSuffix(line(first.Stdout.String(), "partd join"), all[0].dir) })
	all[1].start(all[1].command("partd join " + line(first.Stdout.String(), "partd join"))).joined()
}
