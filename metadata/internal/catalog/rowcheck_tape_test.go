package catalog

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const tapeKeys = 20_000 // several pages

func tapeKey(i int) []byte { return fmt.Appendf(nil, "%06d%s", i, strings.Repeat("x", i%100)) }

func recordKeys(c *cursors, from, to int) {
	for i := from; i < to; i++ {
		c.remember(rowObject, tapeKey(i), uint64(i)<<20)
	}
}

func TestTapeReturnsWhatWasAdded(t *testing.T) {
	for _, temp := range []string{"writable", "missing", "fills up"} {
		t.Run(temp, func(t *testing.T) {
			dir := t.TempDir()
			if t.Setenv("TMPDIR", dir); temp == "missing" {
				t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
			}
			var c cursors
			recordKeys(&c, 0, tapeKeys/2)
			recorded := c.tapes[rowObject]
			if temp == "fills up" {
				recorded.file = readOnlyCopy(t, recorded.file)
			}
			recordKeys(&c, tapeKeys/2, tapeKeys)
			if (len(recorded.stored) > 0) != (temp != "missing") || (len(recorded.pages) > 1) != (temp != "writable") {
				t.Errorf("%d pages are in the file and %d in memory", len(recorded.stored), len(recorded.pages))
			}
			if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
				t.Errorf("a killed process would leave %v, %v", left, err)
			}
			at := c.open(rowObject)
			for i := range tapeKeys {
				if !at.seek(tapeKey(i)) || at.summary() != uint64(i)<<20 {
					t.Fatalf("key %d: at %q", i, at.key)
				}
			}
			noErrors(t, c.close())
		})
	}
}

// readOnlyCopy closes a file, and returns one with the same contents that refuses writes.
func readOnlyCopy(t *testing.T, f *os.File) *os.File {
	info, err := f.Stat()
	noErrors(t, err)
	contents, path := make([]byte, info.Size()), filepath.Join(t.TempDir(), "copy")
	_, err = f.ReadAt(contents, 0)
	noErrors(t, err, f.Close(), os.WriteFile(path, contents, 0o600))
	f, err = os.Open(path)
	noErrors(t, err)
	return f
}

func TestDamagedTapeIsAnError(t *testing.T) {
	var c cursors
	recordKeys(&c, 0, tapeKeys)
	_, err := c.tapes[rowObject].file.WriteAt([]byte("?"), tapePageSize+100)
	noErrors(t, err)
	found := c.open(rowObject).seek(tapeKey(tapeKeys - 1))
	if err := c.close(); found || err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("found the last key: %t, %v", found, err)
	}
}
