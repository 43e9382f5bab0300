// Package nextboot checks whether a directory of a node that systemd runs will still work after a reboot.
//
// It changes nothing, needs no privileges, and works both inside and outside the sandbox of the service. A problem is
// blocking only if the directory is certain to fail.
package nextboot

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
)

// Directory is a directory that a node writes to.
type Directory struct {
	Path string
	Data bool // Path is the data directory, without which the node must not start

	// DataDir is the node's data directory, if Path is a drive. The service may depend on the file system that holds it.
	// The default is that of the package.
	DataDir string
}

// Problem is a reason why a directory or its node may not work after a reboot.
type Problem struct {
	Blocking bool
	Found    string
	Fix      string
	Lines    []string // the lines that Fix refers to
}

// Advice returns the fix with its lines.
func (p Problem) Advice() string {
	if len(p.Lines) == 0 {
		return p.Fix
	}
	return p.Fix + ":\n" + strings.Join(p.Lines, "\n")
}

func (p Problem) String() string { return p.Found + "; " + p.Advice() }

// Check checks a directory for the service that runs partd on this machine. It finds no problems if there is none.
func Check(ctx context.Context, d Directory) []Problem {
	return thisMachine().installed().Check(ctx, d)
}

// Check returns the problems of a directory. It returns when ctx ends, even if a drive hangs.
func (s Service) Check(ctx context.Context, d Directory) []Problem {
	if s.Name == "" {
		return nil
	}
	done := make(chan []Problem, 1)
	go func() { done <- s.check(ctx, d) }() // Nothing can wait for a drive that hangs.
	select {
	case problems := <-done:
		return problems
	case <-ctx.Done():
		return []Problem{{
			Found: "cannot tell in time whether " + terminal.Word(d.Path) + " will work after a reboot",
			Fix:   `check that the drives respond, and run "partctl doctor"`,
		}}
	}
}

func (s Service) check(ctx context.Context, d Directory) []Problem {
	u, found := s.load()
	if !found {
		return nil
	}
	d.Path = absolute(d.Path)
	problems := s.checkSandbox(u, d.Path)
	dir := s.resolve(d.Path)
	if s.restriction(u.words, d.Path).Hidden || isBound(u.words, dir) { // the service sees other mounts there than the machine has
		return problems
	}
	v := s.volumeOf(dir)
	problems = append(problems, s.checkMount(ctx, u, v)...)
	if d.Data {
		return append(problems, s.checkWaits(u, v)...)
	}
	return append(problems, s.checkIndependent(u, v, d)...)
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
