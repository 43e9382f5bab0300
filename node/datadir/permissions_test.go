package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestNoAdviceChangesTheOwnerOfASharedDirectory(t *testing.T) {
	testtier.Gate(t)
	for names, shared := range map[string]bool{"": false, "lost+found": false, "a " + IdentityFile: false, "a lost+found": true} {
		dir := t.TempDir()
		for name := range strings.FieldsSeq(names) {
			if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Chown(dir, os.Geteuid()+1, -1); err != nil {
			t.Skip("SKIPPED: needs root:", err)
		}
		if got := explainPermission(dir, fs.ErrPermission).Error(); strings.Contains(got, "chown") == shared {
			t.Errorf("with %q: %s", names, got)
		}
	}
}
