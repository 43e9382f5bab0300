// Package released builds the binaries of earlier releases from the Git history, for compatibility
// tests.
//
// docs/design/formats.md lists the commit of each release. Builds are kept in partstore/released in
// Go's build cache, under the full commit hash, so that a new checkout finds them.
package released

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// ErrNoHistory reports that the repository does not go back as far as a release,
// as a shallow clone, or sources without a repository.
var ErrNoHistory = errors.New("the history of the repository does not have the release")

// Release is the commit that froze a cluster version.
type Release struct {
	Version int
	Commit  string
	Newest  bool // no later release exists

	root string // of this repository
}

func (r Release) String() string { return r.Commit }

var row = regexp.MustCompile("(?m)^\\| ([0-9]+) \\| `([0-9a-f]{7,40})` \\|")

// All returns the releases, oldest first.
func All() ([]Release, error) {
	root, err := findRoot()
	if err != nil {
		return nil, err
	}
	formats, err := os.ReadFile(filepath.Join(root, "docs", "design", "formats.md"))
	if err != nil {
		return nil, err
	}
	var all []Release
	for _, m := range row.FindAllStringSubmatch(string(formats), -1) {
		version, err := strconv.Atoi(m[1])
		if err != nil || version != len(all)+1 {
			return nil, fmt.Errorf("docs/design/formats.md: %q: want version %d", m[0], len(all)+1)
		}
		all = append(all, Release{Version: version, Commit: m[2], root: root})
	}
	if len(all) == 0 {
		return nil, errors.New("docs/design/formats.md names no release")
	}
	all[len(all)-1].Newest = true
	return all, nil
}

// LastBefore returns the newest release with a cluster version below the given one. Tests of a rising
// version need it, because the last release can have the same version as the current code.
func LastBefore(version int) (Release, error) {
	all, err := All()
	if err != nil {
		return Release{}, err
	}
	for _, r := range slices.Backward(all) {
		if r.Version < version {
			return r, nil
		}
	}
	return Release{}, fmt.Errorf("no release has a cluster version below %d", version)
}

// findRoot returns the directory of the module that the working directory is in.
func findRoot() (string, error) {
	dir, err := os.Getwd()
	for ; err == nil; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("no go.mod above the working directory")
		}
	}
	return "", err
}

// Build returns the path of a program of the release: partd, partctl, or another one
// that is among the files to add to its sources, by their paths there. These import
// "MODULE/…", whatever the release calls its module. What was built before is used again.
func (r Release) Build(program string, add map[string][]byte) (path string, err error) {
	source, err := r.Source()
	if err != nil {
		return "", err
	}
	// Builds that run side by side would each compile all that they have in common.
	turn, err := os.Open(source)
	if err != nil {
		return "", err
	}
	defer turn.Close()
	if err := syscall.Flock(int(turn.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	sum := sha256.New()
	fmt.Fprintln(sum, runtime.Version(), program)
	for _, name := range slices.Sorted(maps.Keys(add)) {
		fmt.Fprintf(sum, "%q %q\n", name, add[name])
	}
	built := source + "." + program + "-" + hex.EncodeToString(sum.Sum(nil)[:8])
	if _, err := os.Stat(built); err == nil {
		return built, nil
	}
	work, err := os.MkdirTemp(filepath.Dir(source), "build-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	overlay, err := writeOverlay(work, source, add)
	if err != nil {
		return "", err
	}
	out := filepath.Join(work, program)
	// Third-party packages come from the build cache as long as they are compiled as for the
	// current programs: with the flags in GOFLAGS, and without cgo. Under -trimpath, so do the
	// release's own packages that have not changed since. Only the newest release has many of
	// those, so the others are compiled without inlining, which is faster.
	args := []string{"build", "-buildvcs=false", "-ldflags=-s", "-overlay", overlay, "-o", out}
	if !r.Newest {
		args = append(args, "-gcflags=./...=-l -dwarf=false")
	}
	build := exec.Command("go", append(args, "./cmd/"+program)...)
	build.Dir = source
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if said, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s of %s: %w\n%s", program, r, err, said)
	}
	return built, os.Rename(out, built) // whole, also for those who look meanwhile
}

// writeOverlay tells the compiler of files that are not in the sources.
func writeOverlay(work, source string, add map[string][]byte) (string, error) {
	mod, err := os.ReadFile(filepath.Join(source, "go.mod"))
	if err != nil {
		return "", err
	}
	module, _, _ := strings.Cut(strings.TrimPrefix(string(mod), "module "), "\n")
	replace := map[string]string{}
	for name, content := range add {
		content = bytes.ReplaceAll(content, []byte(`"MODULE/`), []byte(`"`+module+"/"))
		file := filepath.Join(work, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(file, content, 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(source, name)] = file
	}
	b, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(work, "overlay.json")
	return overlay, os.WriteFile(overlay, b, 0o600)
}

// Source returns the directory with the sources of the release.
func (r Release) Source() (path string, err error) {
	named := exec.Command("git", "rev-parse", "--verify", "--quiet", r.Commit+"^{commit}")
	named.Dir = r.root
	hash, err := named.Output()
	if err != nil {
		return "", fmt.Errorf("%w %s: %w", ErrNoHistory, r, err)
	}
	cache, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		return "", fmt.Errorf("find Go's build cache: %w", err)
	}
	all := filepath.Join(strings.TrimSpace(string(cache)), "partstore", "released")
	source := filepath.Join(all, strings.TrimSpace(string(hash)))
	if _, err := os.Stat(source); err == nil {
		return source, nil
	}
	if err := os.MkdirAll(all, 0o700); err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(all, "export-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	archive := filepath.Join(work, "archive.tar")
	tree := filepath.Join(work, "tree")
	if err := errors.Join(
		os.Mkdir(tree, 0o700),
		r.run("git", "archive", "--output", archive, r.Commit),
		r.run("tar", "-x", "-f", archive, "-C", tree),
	); err != nil {
		return "", err
	}
	if err := os.Rename(tree, source); err != nil && !errors.Is(err, os.ErrExist) {
		return "", err
	}
	return source, nil // of this process, or of one that was faster
}

func (r Release) run(name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Dir = r.root
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, said)
	}
	return nil
}
