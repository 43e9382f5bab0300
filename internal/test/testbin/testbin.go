// Package testbin builds partd, partctl and partload once for all tests that run real processes.
//
// The programs are built without cgo, as they are shipped, into bin/test. The go command links them
// again only after their sources have changed.
package testbin

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Dir brings the programs up to date and returns their directory, which callers must not change.
func Dir() (string, error) {
	goMod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("find the module: %w", err)
	}
	root := filepath.Dir(strings.TrimSpace(string(goMod)))
	dir := filepath.Join(root, "bin", "test")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	// Without the lock, test packages that start together would each link the programs.
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", dir, err)
	}
	build := exec.Command("go", "build", "-o", dir+"/", "./cmd/partd", "./cmd/partctl", "./cmd/partload")
	build.Dir, build.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the programs: %w\n%s", err, out)
	}
	return dir, nil
}

// Path returns the path of one program.
func Path(t testing.TB, program string) string {
	t.Helper()
	dir, err := Dir()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, program)
}

// Copy puts the programs into a directory and lets every user run them. Other users may be unable to
// reach the checkout.
func Copy(to string) error {
	dir, err := Dir()
	if err != nil {
		return err
	}
	install := exec.Command("install", "-m", "755", "partd", "partctl", "partload", to)
	install.Dir = dir
	if out, err := install.CombinedOutput(); err != nil {
		return fmt.Errorf("copy the programs: %w\n%s", err, out)
	}
	return os.Chmod(to, 0o755)
}
