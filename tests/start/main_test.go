// Package start tests the first start of a node and joining a cluster, with default settings and a
// separate network namespace for each node.
package start

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

// programs has partd and partctl, built once.
var programs string

// noNetwork is why there are no machines.
var noNetwork error

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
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
	*testprocess.Process
	m machine
}

// start starts a command. What still runs when the test ends is killed.
func (m machine) start(cmd *exec.Cmd) *process {
	m.t.Helper()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GOMAXPROCS=" + os.Getenv("GOMAXPROCS")}
	return &process{testprocess.Spawn(m.t, cmd, testprocess.Options{Network: m.lan, Host: m.host}), m}
}

// partd starts the server with these arguments and the data directory of the machine.
func (m machine) partd(args ...string) *process {
	m.t.Helper()
	return m.start(exec.Command(filepath.Join(m.bin, "partd"), append(args, "--data-dir", m.dir)...))
}

func (m machine) partctl(args ...string) *exec.Cmd {
	return exec.Command(filepath.Join(m.bin, "partctl"), args...)
}

// ask runs partctl on the machine.
func (m machine) ask(args ...string) (out string, status int) {
	m.t.Helper()
	p := m.start(m.partctl(args...))
	status = p.Wait()
	return p.Output(), status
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

// line returns the line of a text that has a word, cut off after the word.
func line(text, word string) string {
	for l := range strings.Lines(text) {
		if _, rest, ok := strings.Cut(l, word); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}
