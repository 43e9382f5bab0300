package vfs_test

import (
	"errors"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/vfs"
)

const replacedFile = "/dir/file"

func memWithOldFile(t *testing.T) *vfs.Mem {
	t.Helper()
	mem := vfs.NewMem()
	if err := errors.Join(vfs.MkdirAll(mem, "/dir"), vfs.ReplaceFile(mem, replacedFile, []byte("old"))); err != nil {
		t.Fatal(err)
	}
	return mem
}

func replacedContent(t *testing.T, fsys vfs.FS) string {
	t.Helper()
	f, err := fsys.Open(replacedFile)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.NewSectionReader(f, 0, 100))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestReplaceFileSurvivesPowerLoss(t *testing.T) {
	mem := memWithOldFile(t)
	rng := rand.New(rand.NewPCG(testrand.Seed(t), 0))
	crashing := &vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
		for range 50 {
			after := mem.CrashKeeping(rng)
			if got := replacedContent(t, after); got != "old" && got != "newer" {
				t.Fatalf("power loss before %v: the file contains %q", op, got)
			}
			if err := vfs.ReplaceFile(after, replacedFile, nil); err != nil {
				t.Fatalf("power loss before %v: the next call fails: %v", op, err)
			}
		}
		return nil
	}}
	if err := vfs.ReplaceFile(crashing, replacedFile, []byte("newer")); err != nil {
		t.Fatal(err)
	}
	if got := replacedContent(t, mem.Crash()); got != "newer" {
		t.Errorf("power loss after the call: the file contains %q, want the new content", got)
	}
}

func TestReplaceFileReportsErrorsAndCleansUp(t *testing.T) {
	for kind, want := range map[vfs.OpKind]string{
		vfs.OpRemove: "old", vfs.OpCreate: "old", vfs.OpWrite: "old", vfs.OpSync: "old", vfs.OpRename: "old", vfs.OpSyncDir: "newer",
	} {
		mem := memWithOldFile(t)
		failing := &vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
			if op.Kind == kind {
				return syscall.EIO
			}
			return nil
		}}
		if err := vfs.ReplaceFile(failing, replacedFile, []byte("newer")); !errors.Is(err, syscall.EIO) {
			t.Errorf("%s fails: got %v, want EIO", kind, err)
		}
		if got := replacedContent(t, mem); got != want {
			t.Errorf("%s fails: the file contains %q, want %q", kind, got, want)
		}
		if entries, err := mem.ReadDir("/dir"); err != nil || len(entries) != 1 {
			t.Errorf("%s fails: ReadDir = %v, %v, want one file", kind, entries, err)
		}
	}
}
