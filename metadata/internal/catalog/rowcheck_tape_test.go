package catalog

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
)

const tapeKeys = 20_000 // enough to fill several pages of a tape, the temporary file that the row check uses

func tapeKey(i int) []byte { return fmt.Appendf(nil, "%06d%s", i, strings.Repeat("x", i%100)) }

func recordKeys(c *verify.Cursors, from, to int) {
	for i := from; i < to; i++ {
		c.Remember(txn.RowObject, tapeKey(i), uint64(i)<<20)
	}
}

func TestTapeReturnsWhatWasAdded(t *testing.T) {
	for _, temp := range []string{"writable", "missing", "fills up"} {
		t.Run(temp, func(t *testing.T) {
			dir := t.TempDir()
			if t.Setenv("TMPDIR", dir); temp == "missing" {
				t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
			}
			var c verify.Cursors
			recordKeys(&c, 0, tapeKeys/2)
			recorded := c.Tapes[txn.RowObject]
			if temp == "fills up" {
				recorded.File = readOnlyCopy(t, recorded.File)
			}
			recordKeys(&c, tapeKeys/2, tapeKeys)
			if (len(recorded.Stored) > 0) != (temp != "missing") || (len(recorded.Pages) > 1) != (temp != "writable") {
				t.Errorf("%d pages are in the file and %d in memory", len(recorded.Stored), len(recorded.Pages))
			}
			if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
				t.Errorf("a killed process would leave %v, %v", left, err)
			}
			at := c.Open(txn.RowObject)
			for i := range tapeKeys {
				if !at.Seek(tapeKey(i)) || at.Summary() != uint64(i)<<20 {
					t.Fatalf("key %d: at %q", i, at.Key)
				}
			}
			noErrors(t, c.Close())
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
	var c verify.Cursors
	recordKeys(&c, 0, tapeKeys)
	_, err := c.Tapes[txn.RowObject].File.WriteAt([]byte("?"), verify.TapePageSize+100)
	noErrors(t, err)
	found := c.Open(txn.RowObject).Seek(tapeKey(tapeKeys - 1))
	if err := c.Close(); found || err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("found the last key: %t, %v", found, err)
	}
}
