//go:build unix

package main

import (
	"os/exec"
	"strconv"
	"syscall"
)

// cancelAsGroup makes the end of the command's context send SIGTERM to its children too.
func cancelAsGroup(command *exec.Cmd) {
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGTERM) }
}

// runAttached runs a command, and has it stopped if this process is killed. Its children are stopped too after cancelAsGroup.
func runAttached(command *exec.Cmd) error {
	if err := command.Start(); err != nil {
		return err
	}
	target := command.Process.Pid
	if command.SysProcAttr != nil {
		target = -target
	}
	guard := exec.Command("/bin/sh", "-c", `read _; kill -s TERM -- "$0"`, strconv.Itoa(target)) //nolint:noctx // it outlives this process
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err := guard.StdinPipe(); err == nil && guard.Start() == nil { // the pipe closes when this process ends
		defer func() { _, _ = guard.Process.Kill(), guard.Wait() }()
	}
	return command.Wait()
}
