package nodebackup

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// extractMemory is how many objects and parts an extraction may have before it keeps their records in a temporary file.
const extractMemory = 100_000

// partRecords holds the part records of the selected objects. A backup has them in the order of their upload IDs, and an
// extraction needs them in that of the keys.
type partRecords struct {
	uploads []uploadRecords // sorted by load
	count   int             // of objects and parts
	stored  io.ReaderAt     // each record after its length
}

type uploadRecords struct {
	id            layout.UploadID
	offset, bytes int64
}

func compareUploads(a, b uploadRecords) int { return bytes.Compare(a.id[:], b.id[:]) }

func (r *partRecords) want(o *metadata.Object) {
	if r.count += 1 + o.Parts; o.Parts > 0 {
		r.uploads = append(r.uploads, uploadRecords{id: o.ID})
	}
}

func (r *partRecords) find(id layout.UploadID) *uploadRecords {
	i, found := slices.BinarySearchFunc(r.uploads, uploadRecords{id: id}, compareUploads)
	if !found {
		return nil
	}
	return &r.uploads[i]
}

// load reads the registry once, and writes the wanted records to w.
func (r *partRecords) load(ctx context.Context, c *Contents, w io.Writer) error {
	slices.SortFunc(r.uploads, compareUploads)
	out, offset := bufio.NewWriterSize(w, 256<<10), int64(0)
	err := c.dir.scan(ctx, c.Backup, metadata.BackupVisitor{
		WantsUpload: func(id layout.UploadID) bool { return r.find(id) != nil },
		Record: func(id layout.UploadID, p metadata.Part) error {
			record, errEncode := metadata.EncodePart(p)
			n, err := out.Write(append(binary.LittleEndian.AppendUint32(out.AvailableBuffer(), uint32(len(record))), record...))
			u := r.find(id) // the records of an upload are adjacent
			offset, u.bytes = offset+int64(n), u.bytes+int64(n)
			u.offset = offset - u.bytes
			return errors.Join(errEncode, err)
		},
	})
	if err != nil {
		return err
	}
	return out.Flush()
}

// of returns the records of an upload.
func (r *partRecords) of(id layout.UploadID) (parts []metadata.Part, _ error) {
	u := r.find(id)
	if u == nil || u.bytes == 0 {
		return nil, nil
	}
	stored := make([]byte, u.bytes)
	if n, err := r.stored.ReadAt(stored, u.offset); n < len(stored) {
		return nil, fmt.Errorf("read the temporary file: %w", err)
	}
	for rest := bytes.NewBuffer(stored); rest.Len() >= 4; {
		p, err := metadata.DecodePart(rest.Next(int(binary.LittleEndian.Uint32(rest.Next(4)))))
		if err != nil {
			return nil, fmt.Errorf("read the temporary file: %w", err)
		}
		parts = append(parts, p)
	}
	return parts, nil
}
