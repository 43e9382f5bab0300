//go:build unix

package child

import (
	"os/exec"
	"syscall"
)

// Detach gives cmd a process group of its own. Call it before cmd starts.
func Detach(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// Shell returns a detached command that runs a line in the system's shell.
func Shell(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", line)
	Detach(cmd)
	return cmd
}

// Kill ends a detached command and the processes that it has started.
func Kill(cmd *exec.Cmd) error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
