// Package deploy tests the output of scripts/package and the Kubernetes manifests. It is a separate
// module, so Partstore does not depend on the Kubernetes libraries.
package deploy

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

const root = "../.."

// waitTimeout limits every wait. It is not a performance requirement.
const waitTimeout = 3 * time.Minute

var (
	// version is that of no other run, and so are the names of images and containers.
	version = "v0.0.0-test" + strings.ToLower(rand.Text()[:8])
	// packages holds what was made for the architecture of this machine.
	packages = filepath.Join(os.TempDir(), "partstore-"+version)
	packed   = sync.OnceValue(pack)
)

func TestMain(m *testing.M) {
	defer os.RemoveAll(packages)
	m.Run()
}

// pack runs scripts/package.
func pack() error {
	_, err := try("env", "PACKAGE_VERSION="+version, "SOURCE_DATE_EPOCH=1700000000",
		root+"/scripts/package", "-o", packages, runtime.GOARCH)
	return err
}

// packaged returns the file with that ending.
func packaged(t *testing.T, ending string) string {
	t.Helper()
	need(t, "dpkg-deb", "--version")
	must(t, packed())
	return filepath.Join(packages, fmt.Sprintf("partstore_%s_%s%s", version[1:], runtime.GOARCH, ending))
}

// unpacked returns the directory that the tarball holds.
func unpacked(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	run(t, "tar", "-C", dir, "-xf", packaged(t, ".tar.gz"))
	return filepath.Join(dir, "partstore-"+version[1:])
}

// loaded returns the name of the packaged image, which the engine has until the test ends.
func loaded(t *testing.T) string {
	t.Helper()
	need(t, "docker", "info")
	run(t, "docker", "load", "--input", packaged(t, ".image.tar.gz"))
	t.Cleanup(func() { run(t, "docker", "rmi", "partstore:"+version, "partstore:"+version[1:]) })
	return "partstore:" + version
}

// commands returns the first sh block under a heading such as "guides/install.md#run-a-container".
// This module does not depend on the main one, so it cannot use internal/test/manual.
func commands(t *testing.T, ref string) string {
	t.Helper()
	page, anchor, _ := strings.Cut(ref, "#")
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	must(t, err)
	block := regexp.MustCompile("(?is)# " + strings.ReplaceAll(anchor, "-", " ") + "\n.*?```sh\n(.*?)```").FindSubmatch(text)
	if block == nil {
		t.Fatalf("docs/%s has no sh block", ref)
	}
	return strings.TrimSpace(string(block[1]))
}

// try returns what a command prints. An error has all that it said.
func try(command ...string) (string, error) {
	out, err := exec.Command(command[0], command[1:]...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%q: %w\n%s%s", command, err, out, exit.Stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func run(t *testing.T, command ...string) string {
	t.Helper()
	out, err := try(command...)
	must(t, err)
	return out
}

// need skips the test on a machine where the command fails.
func need(t *testing.T, command ...string) {
	t.Helper()
	if _, err := try(command...); err != nil {
		t.Skipf("SKIPPED: %s needs %q: %v", t.Name(), command, err)
	}
}

// await repeats a command until it succeeds.
func await(t *testing.T, command ...string) string {
	t.Helper()
	for end := time.Now().Add(waitTimeout); ; time.Sleep(200 * time.Millisecond) {
		if out, err := try(command...); err == nil || time.Now().After(end) {
			must(t, err)
			return out
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
