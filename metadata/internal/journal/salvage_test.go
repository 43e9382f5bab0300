package journal

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FuzzSalvage overwrites bytes of a bbolt log file, and may truncate the file. Salvage must return only entries
// that were really stored, and must report missing entries as damage.
func FuzzSalvage(f *testing.F) {
	dir, owner := newDir(f)
	stored := fillDir(f, rand.New(rand.NewPCG(1, 2)), dir, owner)
	path := filepath.Join(dir, LogName)
	intact, err := os.ReadFile(path)
	if err != nil {
		f.Fatal(err)
	}
	whole, err := Salvage(vfs.Default, dir)
	if err != nil || len(whole.Damage) > 0 {
		f.Fatal(err, whole)
	}
	pages := uint16(len(intact) / logPageSize)
	for page := range min(pages, 48) {
		f.Add(page, uint16(10), []byte{1}, uint16(0))     // corrupt the page's number of elements
		f.Add(page, uint16(16), []byte{1}, uint16(0))     // corrupt the flags of the first element
		f.Add(page, uint16(20), []byte{0xff}, pages-page) // corrupt the key offset of the first element, and truncate the file
	}
	f.Fuzz(func(t *testing.T, page, offset uint16, patch []byte, cut uint16) {
		damaged := bytes.Clone(intact)
		copy(damaged[int(page%pages)*logPageSize+int(offset)%logPageSize:], patch)
		if err := os.WriteFile(path, damaged[:int(pages-cut%pages)*logPageSize], 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := Salvage(vfs.Default, dir)
		if err != nil {
			t.Fatal(err)
		}
		for index, l := range r.entries {
			if was, ok := whole.entries[index]; ok && was.Term == l.Term && !bytes.Equal(was.Data, l.Data) {
				t.Fatalf("entry %d differs from what was stored", index)
			}
		}
		last := stored[len(stored)-1].Index
		for index := last; len(r.Damage) == 0 && index+uint64(max(1, len(r.entries))) > last; index-- {
			if _, ok := r.entries[index]; !ok {
				t.Fatalf("no damage is reported, but entry %d is missing", index)
			}
		}
		if r.EndKnown && r.End < last {
			t.Fatalf("the log is said to end at entry %d", r.End)
		}
	})
}
