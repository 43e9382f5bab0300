package verify

import (
	"fmt"
	"math"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// A backup may begin with the rows of its inventory (see package backupinventory). The key of each is inventoryPrefix,
// a kind, and the key of the registry's row that it describes, so it changes only if that row does.
//
// An older partctl reads these rows, so they do not depend on the cluster version. A release may add kinds, fields of
// the head, and fields at the end of any other value; readers ignore all three. Any other change needs a new
// inventoryFormat, which stops the backups of every older partctl.
const (
	inventoryPrefix = 0 // no row of the registry begins with it
	inventoryFormat = 1

	inventoryHeadRow    = 'a' // the first row: a backupinventory.Head in JSON
	inventoryChunksRow  = 'c'
	inventoryPartRow    = 'p'
	inventoryVersionRow = 'v'

	maxInventoryField = 64 << 10
)

func isInventoryRow(key []byte) bool { return len(key) >= 2 && key[0] == inventoryPrefix }

func decodeInventoryHead(value []byte) (head backupinventory.Head, _ error) {
	err := head.Decode(value)
	switch {
	case head.Format > inventoryFormat:
		return head, fmt.Errorf("%w: the inventory of the backup has format %d, but this release reads only %d; upgrade partctl",
			txn.ErrNewer, head.Format, inventoryFormat)
	case err != nil || head.Format != inventoryFormat:
		return head, disk.Damagef("backup", "invalid inventory")
	}
	return head, nil
}

func codeInventoryPart(p *backupinventory.Part, c *codec.Coder) {
	c.Fixed(p.Upload[:])
	codec.Uint(c, &p.Number, math.MaxUint16)
	c.Size(&p.Size)
	c.Fixed(p.ID[:])
	c.Bytes(&p.Locator, maxInventoryField)
}

func codeInventoryChunks(s *backupinventory.ChunkSet, c *codec.Coder) {
	c.Fixed(s.Upload[:])
	codec.Uint(c, &s.Needed, math.MaxUint8)
	codec.List(c, &s.Chunks, math.MaxUint8, func(chunk *backupinventory.Chunk, c *codec.Coder) {
		c.Fixed(chunk.ID.Attempt[:])
		c.Byte(&chunk.ID.Index)
		c.Size(&chunk.Size)
		c.Bool(&chunk.Durable)
		codec.List(c, &chunk.Drives, math.MaxUint8, func(id *layout.DriveID, c *codec.Coder) { c.Fixed(id[:]) })
	})
}

func codeInventoryVersion(v *backupinventory.Version, c *codec.Coder) {
	c.Fixed(v.Upload[:])
	c.String(&v.Bucket, maxInventoryField)
	c.String(&v.Key, maxInventoryField)
	c.String(&v.ID, maxInventoryField)
}

// visitInventoryRow passes the entry in a row of the given kind to v.
func visitInventoryRow(kind byte, value []byte, v backupinventory.Visitor) error {
	switch kind {
	case inventoryHeadRow:
		head, err := decodeInventoryHead(value)
		if err == nil && (v.Part != nil && head.Unit != backupinventory.Parts || v.Chunks != nil && head.Unit != backupinventory.Chunks) {
			return fmt.Errorf("the inventory of the backup lists only %q", head.Unit) // finding nothing would let pruning delete everything
		}
		return err
	case inventoryChunksRow:
		return visitEntry(value, codeInventoryChunks, v.Chunks)
	case inventoryPartRow:
		return visitEntry(value, codeInventoryPart, v.Part)
	case inventoryVersionRow:
		return visitEntry(value, codeInventoryVersion, v.Version)
	}
	return nil
}

func visitEntry[T any](value []byte, code func(*T, *codec.Coder), visit func(T) error) error {
	if visit == nil {
		return nil
	}
	var entry T
	c := &codec.Coder{Buf: value, Decoding: true}
	if code(&entry, c); c.Err != nil {
		return disk.Damagef("backup", "inventory: %w", c.Err)
	}
	return visit(entry)
}

// inventoryWriter writes the rows of an inventory.
type inventoryWriter struct {
	add       rowVisitor
	described []byte // the key of the registry's row that is being described
}

func (w *inventoryWriter) row(kind byte, value []byte) error {
	return w.add(append([]byte{inventoryPrefix, kind}, w.described...), value)
}

func writeEntry[T any](w *inventoryWriter, kind byte, code func(*T, *codec.Coder)) func(T) error {
	return func(entry T) error {
		value, err := codec.Encode(func(c *codec.Coder) { code(&entry, c) })
		if err != nil {
			return err
		}
		return w.row(kind, value)
	}
}
