//go:build unix

package main

import (
	"os/exec"
	"syscall"
)

// cancelAsGroup makes the end of the command's context send SIGTERM to its children too.
func cancelAsGroup(command *exec.Cmd) {
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGTERM) }
}
