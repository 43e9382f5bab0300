package chunkstore

import (
	"context"
	"errors"
	"io"

	"github.com/partstore/partstore/internal/layout"
)

// Errors of a local or remote Store. A missing chunk, a damaged chunk and an unreachable store need different
// handling, so callers must keep these errors distinct when they pass them on.
var (
	// ErrNotFound reports that the store is reachable and does not have the chunk.
	ErrNotFound = errors.New("chunk not found")
	// ErrExists reports a Create or Commit of a chunk this store already has.
	ErrExists = errors.New("chunk exists")
	// ErrCorrupt reports that a chunk's data failed verification. The damaged data was not returned.
	ErrCorrupt = errors.New("chunk corrupt")
	// ErrUnreadable accompanies ErrCorrupt if a local drive failed a read with an I/O error. Another copy should be
	// used, but the data may be intact, so nothing may be deleted because of this error.
	ErrUnreadable = errors.New("read failed")
	// ErrFull reports that the store has no free space for the chunk.
	ErrFull = errors.New("drive is full")
	// ErrFenced reports that the store has stopped accepting writes, usually because a sync failed.
	// Data written since its last successful sync may be lost.
	ErrFenced = errors.New("drive is fenced")
	// ErrUnavailable reports that the store could not be reached or could not perform the operation. The chunk may
	// or may not exist.
	ErrUnavailable = errors.New("drive is unavailable")
)

// MaxLabelSize is the maximum size of a chunk's label, in bytes.
const MaxLabelSize = 3072

// Store stores chunks on one drive. A chunk is an immutable sequence of blocks with an ID and a label. Local
// drives and the drives of other nodes implement this same interface, and chunkstoretest.Run tests its contract.
// All methods may be called concurrently. Errors wrap one of the errors above, or the context's error.
type Store interface {
	// Create starts writing a chunk, which is invisible until Writer.Commit. The label is opaque metadata of at
	// most MaxLabelSize bytes that is stored with the chunk. If the chunk already exists, either Create or Commit
	// returns ErrExists. The context applies to the whole lifetime of the Writer: when it is done, the write is
	// aborted.
	Create(ctx context.Context, id layout.ChunkID, label []byte) (Writer, error)

	// Open returns a Reader for count blocks, starting at block number first. If count is negative, the Reader
	// continues to the end of the chunk. A range beyond the end is empty. The context applies to the whole
	// lifetime of the Reader.
	Open(ctx context.Context, id layout.ChunkID, first, count int64) (Reader, error)

	// Stat describes a committed chunk. It verifies the chunk's label and its header (the stored ID and size), but
	// not its blocks. To verify a whole chunk, call Stat and also read the chunk to the end.
	Stat(ctx context.Context, id layout.ChunkID) (Info, error)

	// Delete removes a chunk. If it returns nil, the deletion is durable. It returns ErrNotFound if the chunk does
	// not exist.
	Delete(ctx context.Context, id layout.ChunkID) error

	// List returns up to limit committed chunks whose IDs are greater than `after`, in the order of
	// ChunkID.Compare. No chunk has the zero ChunkID, so that value lists from the beginning. Only an empty result
	// marks the end; a result shorter than limit does not. A chunk whose header or label is damaged is listed with
	// Size -1 and no label.
	List(ctx context.Context, after layout.ChunkID, limit int) ([]Info, error)
}

// Replacer is a Store on the local node. In addition to the methods of Store, it can replace a damaged chunk, and
// can answer queries from memory without reading the drive. The stores of other nodes do not implement it.
// chunkstoretest.RunReplacer tests its contract.
type Replacer interface {
	Store

	// Size returns the payload size of a committed chunk. It uses only memory, so it does not detect damage.
	Size(id layout.ChunkID) (bytes int64, found bool)

	// Index is like List, but uses only memory. It returns no labels and does not detect damage.
	Index(after layout.ChunkID, limit int) []Info

	// Replace is like Create, but writes a new copy of an existing chunk. If the chunk does not exist, either
	// Replace or Commit returns ErrNotFound. Readers see the old copy until Commit. The chunk is never missing:
	// even after a crash, the store has either the old copy or the new one. A Reader that is already open either
	// continues to return the old copy or fails with ErrUnavailable.
	Replace(ctx context.Context, id layout.ChunkID, label []byte) (Writer, error)
}

// Info describes a committed chunk.
type Info struct {
	ID    layout.ChunkID
	Size  int64 // payload bytes; -1 in a List if the chunk is damaged
	Label []byte
}

// Writer writes one chunk, block by block. It is not safe for concurrent use. The caller must finish with Commit
// or Abort. Abort after Commit does nothing.
type Writer interface {
	// WriteBlock appends one block. Every block except the last must have exactly layout.BlockSize bytes, and the
	// last must have 1 to layout.BlockSize bytes. WriteBlock does not retain the slice.
	WriteBlock(block []byte) error

	// Commit makes the chunk visible. It returns nil only when the chunk, including the directory entries of its
	// files, would survive a power loss. After an error the chunk may or may not exist.
	Commit() error

	// Abort discards what was written. It returns no error, because the caller could do nothing about one. Any
	// space that it fails to free is reclaimed when the store is next opened.
	Abort()
}

// Reader returns the blocks of a range in order, each one verified. It is not
// safe for concurrent use.
type Reader interface {
	// Next reads the next block into buf, and returns the block's length. buf must be at least layout.BlockSize
	// bytes long. Next returns io.EOF after the last block of the range. After ErrCorrupt or ErrUnavailable, the
	// Reader can only be closed.
	Next(buf []byte) (int, error)

	// Close releases the Reader. It may be called before the end of the range, and more than once.
	io.Closer
}
