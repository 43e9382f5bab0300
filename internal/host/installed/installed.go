// Package installed checks and executes the program at the path from which this process was started. After an upgrade of
// the package, that is a newer program than the one that runs.
//
// The path, the arguments and the environment are fixed when the process starts. No request can change them.
package installed

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

const (
	// CheckEnv makes partd check its settings and print a Report, instead of running a node. Releases before 0.7 refuse
	// unknown variables with this prefix, so they do not start a node either.
	CheckEnv = "PARTSTORE_RESTART_CHECK"
	// ListeningEnv accompanies CheckEnv. It lists the addresses that the running node has bound, separated by spaces.
	ListeningEnv = "PARTD_LISTENING"

	// CheckTimeout limits Program.Check.
	CheckTimeout = 30 * time.Second
	maxOutput    = 4 << 10
)

// Report is what a program prints if it accepts its settings. Other releases read it.
type Report struct {
	Release string        `json:"release"`
	Knows   int           `json:"knows"` // the newest cluster version that it supports
	Node    layout.NodeID `json:"node"`  // the node that it would run

	PeerSecurity string `json:"peer_security"` // see node.Config.PeerSecurity
}

// Program is the installed program, with the command line of this process.
type Program struct {
	path          string
	args, environ []string
	files         map[string]string // the stamp of each file at the start
}

// Find returns the program of this process. settingFiles are the files from which the process has read its settings.
func Find(args, environ, settingFiles []string) *Program {
	p := &Program{path: startPath(args[0]), args: args, environ: environ, files: map[string]string{}}
	for _, file := range append([]string{p.path}, settingFiles...) {
		p.files[file] = stamp(file)
	}
	return p
}

// startPath keeps symbolic links, because an upgrade may point them at another file.
func startPath(name string) string {
	running, _ := os.Executable() // if that fails, Check does too
	path, err := exec.LookPath(name)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	named, errNamed := os.Stat(path)
	own, errOwn := os.Stat(running)
	if errors.Join(err, errNamed, errOwn) != nil || !os.SameFile(named, own) {
		return running
	}
	return path
}

func stamp(file string) string {
	info, err := os.Stat(file)
	if err != nil {
		return ""
	}
	return fmt.Sprint(info.Size(), info.ModTime().UnixNano())
}

// Changed reports whether the program or a file with settings has changed since Find.
func (p *Program) Changed() bool {
	for file, was := range p.files {
		if stamp(file) != was {
			return true
		}
	}
	return false
}

// Check asks the program whether it would start. It runs as the current user, as it would after Exec.
func (p *Program) Check(ctx context.Context, listening []string) (report Report, _ error) {
	ctx, cancel := context.WithTimeout(ctx, CheckTimeout)
	defer cancel()
	var stdout, stderr head
	cmd := exec.CommandContext(ctx, p.path)
	cmd.Args = p.args
	cmd.Env = append(slices.Clip(p.environ), CheckEnv+"=1", ListeningEnv+"="+strings.Join(listening, " "))
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.WaitDelay = time.Second
	switch err := cmd.Run(); {
	case ctx.Err() != nil:
		return report, fmt.Errorf("%s did not finish checking its settings: %w", p.path, ctx.Err())
	case err != nil && bytes.Contains(stderr, []byte(CheckEnv)):
		return report, fmt.Errorf("%s is a release before 0.7; to downgrade, follow docs/guides/upgrade.md#downgrade", p.path)
	case err != nil:
		return report, fmt.Errorf("%s would not start (%w) %s", p.path, err, strings.Join(strings.Fields(string(stderr)), " "))
	case json.Unmarshal(stdout, &report) != nil || report.Release == "":
		return report, fmt.Errorf("%s did not report its release; install partd there again", p.path)
	}
	return report, nil
}

// Exec replaces this process with the program, and returns only if that fails. The process keeps its ID, so systemd or a
// container runtime sees no exit.
func (p *Program) Exec() error {
	return fmt.Errorf("execute %s: %w", p.path, syscall.Exec(p.path, p.args, p.environ))
}

// head keeps the first maxOutput bytes that are written to it.
type head []byte

func (h *head) Write(b []byte) (int, error) {
	*h = append(*h, b[:min(len(b), maxOutput-len(*h))]...)
	return len(b), nil
}
