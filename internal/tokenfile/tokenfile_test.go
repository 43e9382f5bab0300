package tokenfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const first, second = "the-first-token-of-the-test", "the-second-token-of-the-test"

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func writes(text string) func(string) error {
	return func(path string) error { return os.WriteFile(path, []byte(text), 0o600) }
}

func TestOnlyAUsableFileChangesTheToken(t *testing.T) {
	dir := t.TempDir()
	swap := func(create func(string) error) { // as a kubelet does
		version := t.TempDir()
		must(t, create(version+"/token"), os.Symlink(version, dir+"/..new"), os.Rename(dir+"/..new", dir+"/..data"))
	}
	swap(writes(first))
	must(t, os.Symlink("..data/token", dir+"/token"))
	f := Follow(dir+"/token", first)
	for want, create := range map[string]func(string) error{
		"is empty":      writes(" \n"),
		"shorter":       writes(first[:minTokenBytes-1]),
		"larger":        writes(strings.Repeat("x", maxFileBytes+1)),
		"several lines": writes(first + "\n" + first),
		"no such file":  func(string) error { return nil },
		"not a regular": func(path string) error { return os.Mkdir(path, 0o700) },
	} {
		if swap(writes(second + "\r\n")); f.Token() != second || f.Fault() != "" {
			t.Fatalf("a good file: token %q, fault %q", f.Token(), f.Fault())
		}
		if swap(create); f.Token() != second || !strings.Contains(f.Fault(), want) || strings.Contains(f.Fault(), "the-first") {
			t.Errorf("%s: token %q, fault %q", want, f.Token(), f.Fault())
		}
	}
}

func TestWhatANodeStartedWithIsNoFault(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	for _, token := range []string{"", "short", strings.Repeat("x", 2*maxFileBytes)} {
		must(t, writes(token)(path))
		if f := Follow(path, token); f.Token() != token || f.Fault() != "" {
			t.Errorf("%d bytes: %s", len(token), f.Fault())
		}
	}
	if Follow(os.DevNull, "") != nil {
		t.Error("a device is followed")
	}
}
