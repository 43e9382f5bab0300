package journal

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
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

// failingReader fails all reads after the first ones.
type failingReader struct {
	io.ReaderAt
	left int
}

func (f *failingReader) ReadAt(b []byte, at int64) (int, error) {
	if f.left--; f.left < 0 {
		return 0, syscall.EIO
	}
	return f.ReaderAt.ReadAt(b, at)
}

func TestFailedReadsDoNotShortenASalvagedLog(t *testing.T) {
	dir, owner := newDir(t)
	stored := fillDir(t, rand.New(rand.NewPCG(1, 2)), dir, owner)
	content, err := os.ReadFile(filepath.Join(dir, LogName))
	if err != nil {
		t.Fatal(err)
	}
	for reads, complete := 0, false; !complete; reads++ {
		r := &Remains{entries: map[uint64]raft.Log{}}
		complete = r.readPages(&boltFile{f: &failingReader{bytes.NewReader(content), reads}}, uint64(len(content)/logPageSize)) == nil
		if last := stored[len(stored)-1].Index; r.EndKnown && r.End != last {
			t.Fatalf("after %d reads, the log is said to end at entry %d, not %d", reads, r.End, last)
		}
	}
}
