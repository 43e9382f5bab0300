package catalog

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// A tape holds ascending keys with a number each. A key takes only the bytes in which it differs
// from the one before. Full pages go to a temporary file. If that cannot be created or written, as
// in a container with a read-only root, they stay in memory.
type tape struct {
	file   *os.File
	stored []storedPage // the first pages, which are in the file
	pages  [][]byte     // the others; records: shared bytes, length of the rest, the rest, the number
	last   []byte
}

type storedPage struct {
	size int
	sum  uint32
}

const tapePageSize = 256 << 10

func (t *tape) add(key []byte, n uint64) {
	if len(t.pages) == 0 || len(t.pages[len(t.pages)-1])+len(key)+3*binary.MaxVarintLen64 > tapePageSize {
		if len(t.pages) == 1 && t.store(t.pages[0]) { // after one failure there are always more
			t.pages[0] = t.pages[0][:0]
		} else {
			t.pages = append(t.pages, make([]byte, 0, tapePageSize))
		}
	}
	shared := 0
	for shared < min(len(key), len(t.last)) && key[shared] == t.last[shared] {
		shared++
	}
	page := &t.pages[len(t.pages)-1]
	*page = binary.AppendUvarint(binary.AppendUvarint(*page, uint64(shared)), uint64(len(key)-shared))
	*page = binary.AppendUvarint(append(*page, key[shared:]...), n)
	t.last = append(t.last[:0], key...)
}

// store appends a page to the file, and reports whether it could.
func (t *tape) store(page []byte) bool {
	if t.file == nil {
		f, err := os.CreateTemp("", "partstore-verify-*")
		if err != nil {
			return false
		}
		t.file = f
		_ = os.Remove(f.Name()) // so that a killed process leaves no object keys behind
	}
	if _, err := t.file.Write(page); err != nil {
		return false
	}
	t.stored = append(t.stored, storedPage{len(page), crc32.Checksum(page, codec.Castagnoli)})
	return true
}

func (t *tape) close() {
	if t.file != nil {
		_ = t.file.Close()
		_ = os.Remove(t.file.Name()) // Windows cannot remove an open file
	}
}

// each yields each key, and its number as a varint. A nil tape is empty.
func (t *tape) each(yield func(key, number []byte) bool) error {
	if t == nil {
		return nil
	}
	var key []byte
	play := func(page []byte) bool {
		for len(page) > 0 {
			shared, i := binary.Uvarint(page)
			rest, j := binary.Uvarint(page[i:])
			page = page[i+j:]
			key, page = append(key[:shared], page[:rest]...), page[rest:]
			_, size := binary.Uvarint(page)
			if !yield(key, page[:size]) {
				return false
			}
			page = page[size:]
		}
		return true
	}
	var page []byte
	var offset int64
	for _, s := range t.stored {
		page = append(page[:0], make([]byte, s.size)...)
		if _, err := t.file.ReadAt(page, offset); err != nil {
			return fmt.Errorf("read temporary file: %w", err)
		}
		if crc32.Checksum(page, codec.Castagnoli) != s.sum {
			return fmt.Errorf("temporary file %s is damaged; set TMPDIR to another directory", t.file.Name())
		}
		if offset += int64(s.size); !play(page) {
			return nil
		}
	}
	for _, page := range t.pages {
		if !play(page) {
			break
		}
	}
	return nil
}
