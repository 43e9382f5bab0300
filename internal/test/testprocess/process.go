package testprocess

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/processes"
	"github.com/partstore/partstore/internal/test/testwait"
)

// Options says how to run a Process. All fields are optional.
type Options struct {
	Network processes.Network // runs the command on one of its machines
	Host    int               // the number of that machine
	Log     string            // a file to append all output to; see testnodes.PrintLogsOnFailure
	StopBy  syscall.Signal    // sent when the test ends; default SIGKILL
}

// Process is a command that a test has started.
type Process struct {
	Cmd *exec.Cmd
	// Stdout and Stderr collect the output that has no other destination. A failed test prints them.
	Stdout, Stderr Output

	t    testing.TB
	done chan struct{}
}

// pipeTimeout limits the wait for children that outlive a process and keep its output open.
const pipeTimeout = 10 * time.Second

// Spawn starts a command, and stops it when the test ends.
func Spawn(t testing.TB, cmd *exec.Cmd, o Options) *Process {
	t.Helper()
	p := &Process{Cmd: cmd, t: t, done: make(chan struct{})}
	if err := p.start(o); err != nil {
		t.Fatalf("start %s: %v", cmd, err)
	}
	go func() {
		defer close(p.done)
		_ = cmd.Wait() // Wait returns the exit status
	}()
	t.Cleanup(func() {
		if out := p.Output(); t.Failed() && out != "" {
			t.Logf("machine %d: %s\n%s", o.Host, cmd, out)
		}
	})
	t.Cleanup(func() { p.Stop(cmp.Or(o.StopBy, syscall.SIGKILL)) })
	return p
}

func (p *Process) start(o Options) error {
	cmd := p.Cmd
	cmd.WaitDelay = pipeTimeout
	if o.Log != "" {
		log, err := os.OpenFile(o.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer log.Close() // the process has its own descriptor
		cmd.Stdout, cmd.Stderr = log, log
	}
	if cmd.Stdout == nil {
		cmd.Stdout = &p.Stdout
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Stderr
	}
	if o.Network != nil {
		return o.Network.Start(o.Host, cmd)
	}
	return cmd.Start()
}

// Running reports whether the process has not exited yet.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Signal sends a signal, unless the process has exited.
func (p *Process) Signal(sig syscall.Signal) {
	p.t.Helper()
	if err := p.Cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Errorf("signal %s: %v", p.Cmd, err)
	}
}

// Wait waits until the process exits, and returns its exit status, or -1 if a signal ended it.
func (p *Process) Wait() int {
	p.t.Helper()
	select {
	case <-p.done:
	case <-time.After(testwait.Timeout):
		p.Signal(syscall.SIGKILL)
		p.t.Fatalf("%s did not exit within %s", p.Cmd, testwait.Timeout)
	}
	return p.Cmd.ProcessState.ExitCode()
}

// Stop sends a signal, and returns the result of Wait.
func (p *Process) Stop(sig syscall.Signal) int {
	p.t.Helper()
	p.Signal(sig)
	return p.Wait()
}

// Eventually waits until ok returns true. It fails the test at once if the process exits before that.
func (p *Process) Eventually(what string, ok func() bool) {
	p.t.Helper()
	reached := false
	testwait.Until(p.t, what, func() bool {
		exited := !p.Running() // first, so that ok sees everything that the process did
		reached = ok()
		return reached || exited
	})
	if !reached {
		p.t.Fatalf("%s: %s exited first: %s", what, p.Cmd, p.Cmd.ProcessState)
	}
}

// Output returns Stdout followed by Stderr.
func (p *Process) Output() string { return p.Stdout.String() + p.Stderr.String() }

// Output is what a process has written so far. It is safe for concurrent use.
type Output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}
