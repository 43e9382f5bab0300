package verify

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// A tape is an append-only list of ascending keys, each with a number, that can be read many times. The registry's
// consistency check needs some keys of a backup twice. If the backup is a stream that can be read only once, the
// check saves those keys on a tape.
//
// Each key is stored as one record with four fields: the length of the prefix that the key shares with the
// previous key, the length of the remaining suffix, the suffix, and the number. Records are collected in pages of
// TapePageSize bytes, and full pages go to a temporary file. If that file cannot be created or written, as in a
// container with a read-only root file system, the pages stay in memory.
type tape struct {
	File   *os.File
	Stored []storedPage // the size and checksum of each page in File
	Pages  [][]byte     // the pages in memory, which follow those in File
	last   []byte
}

type storedPage struct {
	size int
	sum  uint32
}

const TapePageSize = 256 << 10

func (t *tape) add(key []byte, n uint64) {
	if len(t.Pages) == 0 || len(t.Pages[len(t.Pages)-1])+len(key)+3*binary.MaxVarintLen64 > TapePageSize {
		if len(t.Pages) == 1 && t.store(t.Pages[0]) { // once store has failed, Pages holds more than one page for good, so store is never called again
			t.Pages[0] = t.Pages[0][:0]
		} else {
			t.Pages = append(t.Pages, make([]byte, 0, TapePageSize))
		}
	}
	shared := 0
	for shared < min(len(key), len(t.last)) && key[shared] == t.last[shared] {
		shared++
	}
	page := &t.Pages[len(t.Pages)-1]
	*page = binary.AppendUvarint(binary.AppendUvarint(*page, uint64(shared)), uint64(len(key)-shared))
	*page = binary.AppendUvarint(append(*page, key[shared:]...), n)
	t.last = append(t.last[:0], key...)
}

// store appends a page to the file, and reports whether it succeeded.
func (t *tape) store(page []byte) bool {
	if t.File == nil {
		f, err := os.CreateTemp("", "partstore-verify-*")
		if err != nil {
			return false
		}
		t.File = f
		_ = os.Remove(f.Name()) // unlink the open file, so that a killed process leaves no object keys on disk
	}
	if _, err := t.File.Write(page); err != nil {
		return false
	}
	t.Stored = append(t.Stored, storedPage{len(page), crc32.Checksum(page, codec.Castagnoli)})
	return true
}

func (t *tape) close() {
	if t.File != nil {
		_ = t.File.Close()
		_ = os.Remove(t.File.Name()) // needed on Windows, where store could not remove the file while it was open
	}
}

// each yields every key in order, with its number encoded as a varint. A nil tape is empty.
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
	for _, s := range t.Stored {
		page = append(page[:0], make([]byte, s.size)...)
		if _, err := t.File.ReadAt(page, offset); err != nil {
			return fmt.Errorf("read temporary file: %w", err)
		}
		if crc32.Checksum(page, codec.Castagnoli) != s.sum {
			return fmt.Errorf("temporary file %s is damaged; set TMPDIR to another directory", t.File.Name())
		}
		if offset += int64(s.size); !play(page) {
			return nil
		}
	}
	for _, page := range t.Pages {
		if !play(page) {
			break
		}
	}
	return nil
}
