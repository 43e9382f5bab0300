// Package start tests the first start of a node and joining a cluster, with default settings and a
// separate network namespace for each node.
package start

import (
	"bytes"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/load/lan"
	"github.com/partstore/partstore/internal/testbin"
)

const patience = 2 * time.Minute // bounds every wait; no claim about speed

// programs has partd and partctl, built once.
var programs string

// noNetwork is why there are no machines.
var noNetwork error

func TestMain(m *testing.M) {
	noNetwork = lan.Isolate()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	var err error
	if programs, err = os.MkdirTemp("", "partstore-start-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(programs)
	if err := testbin.Copy(programs); err != nil { // other users run them too
		panic(err)
	}
	return m.Run()
}

// client asks each question on a connection of its own: another test may have had the
// address.
var client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 20 * time.Second}

// machine is one that has the programs, and nothing else.
type machine struct {
	t    *testing.T
	lan  *lan.Network
	host int
	dir  string // the data directory, which is not there yet
	bin  string // the programs
}

// machines makes a network of n, and runs the test in parallel with the others.
func machines(t *testing.T, n int) []machine {
	t.Helper()
	t.Parallel()
	return exclusiveMachines(t, n)
}

// exclusiveMachines is machines for a test that must run alone, because it changes the mounts that
// all machines share.
func exclusiveMachines(t *testing.T, n int) (all []machine) {
	t.Helper()
	if noNetwork != nil {
		t.Skip("SKIPPED: there can be no machines of their own here:", noNetwork)
	}
	network, err := lan.New(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(network.Close)
	for i := 1; i <= n; i++ {
		all = append(all, machine{t: t, lan: network, host: i, dir: filepath.Join(t.TempDir(), "data"), bin: programs})
	}
	return all
}

func (m machine) addr() string { return m.lan.Addr(m.host) }

// process is a program that runs on a machine.
type process struct {
	m        machine
	cmd      *exec.Cmd
	out, err buffer
	done     chan struct{}
}

// start starts a command. What still runs when the test ends is killed.
func (m machine) start(cmd *exec.Cmd) *process {
	m.t.Helper()
	p := &process{m: m, cmd: cmd, done: make(chan struct{})}
	if cmd.Stderr = &p.err; cmd.Stdout == nil {
		cmd.Stdout = &p.out
	}
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GOMAXPROCS=" + os.Getenv("GOMAXPROCS")}
	if err := m.lan.Start(m.host, cmd); err != nil {
		m.t.Fatal(err)
	}
	go func() {
		defer close(p.done)
		_ = cmd.Wait() // its state tells
	}()
	m.t.Cleanup(func() {
		p.signal(syscall.SIGKILL)
		<-p.done
		if m.t.Failed() {
			m.t.Logf("machine %d: %s\n%s%s", m.host, cmd, p.out.String(), p.err.String())
		}
	})
	return p
}

// partd starts the server with these arguments and the data directory of the machine.
func (m machine) partd(args ...string) *process {
	m.t.Helper()
	return m.start(exec.Command(filepath.Join(m.bin, "partd"), append(args, "--data-dir", m.dir)...))
}

func (p *process) signal(sig syscall.Signal) {
	if err := p.cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.m.t.Error(err)
	}
}

// wait returns the exit status of a process that ends by itself; -1 after a signal.
func (p *process) wait() int {
	p.m.t.Helper()
	select {
	case <-p.done:
	case <-time.After(patience):
		p.m.t.Fatalf("%s does not end", p.cmd)
	}
	return p.cmd.ProcessState.ExitCode()
}

// end ends a process by a signal.
func (p *process) end(sig syscall.Signal) int {
	p.m.t.Helper()
	p.signal(sig)
	return p.wait()
}

// await waits until ok, unless the process ends before.
func (p *process) await(what string, ok func() bool) {
	p.m.t.Helper()
	for deadline := time.Now().Add(patience); !ok(); time.Sleep(10 * time.Millisecond) {
		select {
		case <-p.done:
			if !ok() {
				p.m.t.Fatalf("it ended before %s", what)
			}
			return
		default:
		}
		if time.Now().After(deadline) {
			p.m.t.Fatalf("not %s", what)
		}
	}
}

func (m machine) partctl(args ...string) *exec.Cmd {
	return exec.Command(filepath.Join(m.bin, "partctl"), args...)
}

// ask runs partctl on the machine.
func (m machine) ask(args ...string) (out string, status int) {
	m.t.Helper()
	p := m.start(m.partctl(args...))
	status = p.wait()
	return p.out.String() + p.err.String(), status
}

// file is what a file in the data directory holds; "" if it is not there.
func (m machine) file(name string) string {
	m.t.Helper()
	b, err := os.ReadFile(filepath.Join(m.dir, name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.t.Fatal(err)
	}
	return string(b)
}

// buffer is what a process has written so far.
type buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// line returns the line of a text that has a word, cut off after the word.
func line(text, word string) string {
	for l := range strings.Lines(text) {
		if _, rest, ok := strings.Cut(l, word); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}
