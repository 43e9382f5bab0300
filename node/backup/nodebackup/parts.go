package nodebackup

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
)

// A part of a cluster is one chunk in parts/: its stored bytes, followed by their SHA-256.

// wholePart is the index in the ID of such a chunk. No chunk of a node has it.
const wholePart = 255

func partChunkID(ref backuppart.Ref) layout.ChunkID {
	return layout.ChunkID{Attempt: layout.AttemptID(ref.ID), Index: wholePart}
}

// HasPart reports whether a locked directory has a part, from any backup. It does not detect damage.
func (d *Dir) HasPart(ref backuppart.Ref) bool {
	return hasPart(d.partSource(), ref)
}

func hasPart(parts chunkSource, ref backuppart.Ref) bool {
	size, found := parts.Size(partChunkID(ref))
	return found && size == ref.Size+sha256.Size
}

// SortParts puts parts into the order in which they lie on the drive. Absent ones come first.
func (d *Dir) SortParts(refs []backuppart.Ref) {
	ids := make([]layout.ChunkID, len(refs))
	byID := make(map[layout.ChunkID]backuppart.Ref, len(refs))
	for i, ref := range refs {
		ids[i] = partChunkID(ref)
		byID[ids[i]] = ref
	}
	d.partSource().SortByPosition(ids)
	for i, id := range ids {
		refs[i] = byID[id]
	}
}

// PartReader reads the stored bytes of a part. It verifies the checksum of each block, but not the SHA-256.
type PartReader struct {
	Label []byte

	blocks chunkstore.Reader
	buffer *[layout.BlockSize]byte
	unread []byte // of buffer
	left   int64  // bytes before the SHA-256
}

// OpenPart opens a part of a locked directory. Its errors and the reader's wrap chunkstore.ErrNotFound if the
// part is absent, and chunkstore.ErrCorrupt if it is damaged. Several parts may be read at once.
func (d *Dir) OpenPart(ctx context.Context, ref backuppart.Ref) (*PartReader, error) {
	return openPart(ctx, d.partSource(), ref)
}

func openPart(ctx context.Context, parts chunkSource, ref backuppart.Ref) (*PartReader, error) {
	if !hasPart(parts, ref) {
		return nil, fmt.Errorf("part %d of upload %s: %w", ref.Number, ref.Upload, chunkstore.ErrNotFound)
	}
	info, err := parts.Stat(ctx, partChunkID(ref))
	if err != nil {
		return nil, err
	}
	blocks, err := parts.Open(ctx, info.ID, 0, -1)
	if err != nil {
		return nil, err
	}
	return &PartReader{Label: info.Label, blocks: blocks, buffer: blockBuffers.Get().(*[layout.BlockSize]byte), left: ref.Size}, nil
}

func (r *PartReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.readChunk(p[:min(int64(len(p)), r.left)])
	r.left -= int64(n)
	return n, err
}

func (r *PartReader) readChunk(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if len(p) >= layout.BlockSize {
			return r.next(p)
		}
		n, err := r.next(r.buffer[:])
		if err != nil {
			return 0, err
		}
		r.unread = r.buffer[:n]
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *PartReader) next(p []byte) (int, error) {
	n, err := r.blocks.Next(p)
	if err == io.EOF {
		err = fmt.Errorf("%w: it ends early", chunkstore.ErrCorrupt)
	}
	return n, err
}

// Sum returns the SHA-256 that the part had when it was backed up. It skips the bytes that have not been read.
// Call it once.
func (r *PartReader) Sum() (sum [sha256.Size]byte, err error) {
	_, err = io.Copy(io.Discard, r)
	for rest := sum[:]; len(rest) > 0 && err == nil; {
		var n int
		n, err = r.readChunk(rest)
		rest = rest[n:]
	}
	return sum, err
}

// Close releases the reader.
func (r *PartReader) Close() error {
	if r.buffer != nil {
		blockBuffers.Put(r.buffer)
		r.buffer = nil
	}
	return r.blocks.Close()
}

// verifyPart compares a part with its SHA-256.
func (d *Dir) verifyPart(ctx context.Context, ref backuppart.Ref, read func(bytes int)) error {
	r, err := d.OpenPart(ctx, ref)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // the data was verified as it was read
	buf := blockBuffers.Get().(*[layout.BlockSize]byte)
	defer blockBuffers.Put(buf)
	hash := sha256.New()
	for r.left > 0 {
		n, err := r.Read(buf[:])
		if err != nil {
			return err
		}
		hash.Write(buf[:n])
		read(n)
	}
	sum, err := r.Sum()
	read(len(sum))
	if err == nil && sum != backuppart.Sum(hash.Sum(nil)) {
		return fmt.Errorf("%w: %w", chunkstore.ErrCorrupt, backuppart.ErrChecksum)
	}
	return err
}
