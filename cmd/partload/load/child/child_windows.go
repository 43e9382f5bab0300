package child

import (
	"os/exec"
	"strconv"
	"syscall"
)

// Detach gives cmd a process group of its own. Call it before cmd starts.
func Detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// Shell returns a detached command that runs a line in the system's shell.
func Shell(line string) *exec.Cmd {
	cmd := exec.Command("cmd")
	Detach(cmd)
	cmd.SysProcAttr.CmdLine = `cmd /d /s /c "` + line + `"` // cmd.exe does not understand the usual quoting
	return cmd
}

// Kill ends a detached command and the processes that it has started.
func Kill(cmd *exec.Cmd) error {
	return exec.Command("taskkill", "/t", "/f", "/pid", strconv.Itoa(cmd.Process.Pid)).Run()
}
