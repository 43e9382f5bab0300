package lan

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
)

// isolated is the environment variable that marks the process started by Isolate.
const isolated = "LAN_ISOLATED"

// Isolate re-executes this program in its own network namespace, and exits with the child's status. In the child, it
// returns nil. Call it first in main or TestMain. If the namespace cannot be created, it returns an error; the program
// can then continue in its current network, but New fails.
func Isolate() error {
	if os.Getenv(isolated) != "" {
		return nil
	}
	for _, tool := range []string{"ip", "iptables"} {
		if _, err := exec.LookPath(tool); err != nil {
			return err
		}
	}
	// The parent-death signal is sent when the parent thread exits, so keep this thread alive.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	again := exec.Command("/proc/self/exe", os.Args[1:]...)
	again.Env = append(os.Environ(), isolated+"=1", "XTABLES_LOCKFILE="+os.DevNull)
	again.Stdin, again.Stdout, again.Stderr = os.Stdin, os.Stdout, os.Stderr
	again.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if os.Getuid() != 0 {
		again.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		again.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}}
		again.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}}
	}
	// The child has its own process group, so it receives each signal only once, forwarded from here.
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	defer close(signals)
	defer signal.Stop(signals)
	if err := again.Start(); err != nil {
		return fmt.Errorf("network namespace: %w", err)
	}
	go func() {
		for s := range signals {
			_ = again.Process.Signal(s) // it may have ended
		}
	}()
	err := again.Wait()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		return err
	}
	if code := again.ProcessState.ExitCode(); code >= 0 {
		os.Exit(code)
	}
	os.Exit(1) // a signal ended it
	return nil
}

// Mount mounts an in-memory file system of size bytes at dir. Only this program and its children see it. Isolate must
// have been called.
func Mount(dir string, size int64) (unmount func() error, err error) {
	if os.Getenv(isolated) == "" {
		return nil, errors.New("lan: this program has no mounts of its own")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=700", size)); err != nil {
		return nil, fmt.Errorf("mount %s: %w", dir, err)
	}
	return func() error { return syscall.Unmount(dir, syscall.MNT_DETACH) }, nil
}
