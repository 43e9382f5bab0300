package nodebackup

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestALargeManifestGetsMemoryOnlyIfItIsIntact(t *testing.T) {
	path := filepath.Join(t.TempDir(), "1.json")
	body := []byte(`"` + strings.Repeat("x", largeManifest+12345) + `"`)
	text, err := json.Marshal(checkedManifest{digest(body), body})
	if err := errors.Join(err, os.WriteFile(path, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	if read, err := readManifestText(path); err != nil || len(read) != len(text) {
		t.Fatalf("%d bytes, %v", len(read), err)
	}
	if err := os.Truncate(path, 100<<20); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = readManifestText(path)
	if runtime.ReadMemStats(&after); !errors.Is(err, ErrDamaged) || after.TotalAlloc-before.TotalAlloc > 50<<20 {
		t.Errorf("a damaged one takes %d bytes, and ends with %v", after.TotalAlloc-before.TotalAlloc, err)
	}
}
