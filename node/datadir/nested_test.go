package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestANewNodeIsNotNestedWithAnother(t *testing.T) {
	top, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	at := func(dir string) string { return filepath.Join(top, dir) }
	for _, dir := range []string{"a/node", "a/node/old", "nas/#recycle", "half/" + recoveringDir} {
		if err := errors.Join(os.MkdirAll(at(dir), 0o700), Save(at(dir), newIdentity(""))); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{"app/node.json", "damaged/node.json", "damaged/LOCK"} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(at(file)), 0o700), os.WriteFile(at(file), []byte("{}"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(at("a/node"), at("app/link")); err != nil {
		t.Fatal(err)
	}
	for dir, other := range map[string]string{
		"a/node/data":       "a/node",
		"a/node/deep/data":  "a/node",
		"app/link/new/data": "a/node",
		"a":                 "a/node",
		"damaged/data":      "damaged",
		"a/node":            "",
		"a/node/old":        "", // an existing node is accepted even if it is nested
		"a/node2":           "",
		"app/data":          "",
		"nas":               "",
		"half":              "",
	} {
		switch err := CheckNesting(at(dir)); {
		case other == "" && err != nil:
			t.Errorf("%s is refused: %v", dir, err)
		case other != "" && (err == nil || !strings.Contains(err.Error(), "set data_dir to "+at(other)+".")):
			t.Errorf("%s: got %v, want an error that names %s", dir, err, other)
		}
	}
}
