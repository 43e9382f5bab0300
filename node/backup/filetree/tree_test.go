package filetree

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestNoKeyEscapesOrReplacesAFile(t *testing.T) {
	top := t.TempDir()
	t.Chdir(top)
	err := errors.Join(os.MkdirAll("out/backup", 0o700), os.WriteFile("out/old", []byte("old"), 0o600),
		os.Symlink("..", "out/up"), os.Symlink(".", "out/here"), os.Symlink("../absent", "out/dangling"))
	if err != nil {
		t.Fatal(err)
	}
	source := filepath.Join(top, "out/backup")
	if _, err := Open("out/here/backup/new", source); err == nil {
		t.Error("a directory inside the backup is accepted")
	}
	tree, err := Open("out", source)
	if err != nil {
		t.Fatal(err)
	}
	add := func(key string, finish func() error) error {
		_, err := tree.Add(File{Key: key, Size: 3, Matches: func(io.Reader) bool { return false }, Write: func(w io.Writer) error {
			io.WriteString(w, "new")
			return finish()
		}})
		return err
	}
	expect := func(want error, keys ...string) {
		for _, key := range keys {
			if err := add(key, func() error { return nil }); !errors.Is(err, want) {
				t.Errorf("%q: %v, want %v", key, err, want)
			}
		}
	}
	long := strings.Repeat("x", 255)
	expect(nil, "a", "d/e/f", "d/g", long)
	expect(ErrName, "../x", top+"/x", "d/../x", "d//x", "./x", ".", "..", "x/", "x\x00", long+"x", long+"x/y")
	expect(ErrExists, "a", "a/b", "d", "old", "up/x", "here/x", "dangling", "dangling/x", "backup/1.json")
	if err := add("broken", func() error { return io.ErrUnexpectedEOF }); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a failed write: %v", err)
	}
	if err := add("raced", func() error { return os.WriteFile("out/raced", []byte("old"), 0o600) }); !errors.Is(err, ErrExists) {
		t.Errorf("a file that appears during the write: %v", err)
	}

	got := map[string]string{}
	err = errors.Join(tree.Close(), filepath.WalkDir(".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			content, _ := os.ReadFile(path)
			got[path] = string(content)
		}
		return err
	}))
	want := map[string]string{"out/a": "new", "out/d/e/f": "new", "out/d/g": "new", "out/" + long: "new", "out/old": "old", "out/raced": "old"}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("files: %q, %v", got, err)
	}
}

func TestANameThatExFATRefusesConcernsOnlyItsKey(t *testing.T) {
	for name, want := range map[string]bool{`a\b`: true, "a:b": true, "ab": false} {
		if err := nameError(name, syscall.ENOENT); errors.Is(err, ErrName) != want {
			t.Errorf("%q: %v", name, err)
		}
	}
}
