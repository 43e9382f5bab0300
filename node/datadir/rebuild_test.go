package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func markedDir(path, mark string) error {
	return errors.Join(os.Mkdir(path, 0o700), os.WriteFile(filepath.Join(path, "mark"), []byte(mark), 0o600))
}

func wantMark(t *testing.T, dir, name, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(dir, name, "mark")); string(got) != want {
		t.Errorf("%s has %q (%v), want %q", name, got, err, want)
	}
}

func TestARebuildKeepsTheOldRegistry(t *testing.T) {
	dir, failure := t.TempDir(), errors.New("no space")
	if err := markedDir(filepath.Join(dir, RegistryDir), "old"); err != nil {
		t.Fatal(err)
	}
	err := RebuildRegistry(dir, func(path string) error { return errors.Join(markedDir(path, "half"), failure) })
	if !errors.Is(err, failure) || FinishRebuild(dir) != nil {
		t.Fatalf("RebuildRegistry = %v", err)
	}
	wantMark(t, dir, RegistryDir, "old")
	if err := RebuildRegistry(dir, func(path string) error { return markedDir(path, "new") }); err != nil {
		t.Fatal(err)
	}
	wantMark(t, dir, RegistryDir, "new")
	wantMark(t, dir, DamagedDir, "old")
}

func TestARebuildContinuesAfterACrashBetweenItsRenames(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(markedDir(filepath.Join(dir, DamagedDir), "old"), markedDir(filepath.Join(dir, rebuiltDir), "new"), FinishRebuild(dir)); err != nil {
		t.Fatal(err)
	}
	wantMark(t, dir, RegistryDir, "new")
	wantMark(t, dir, DamagedDir, "old")
}
