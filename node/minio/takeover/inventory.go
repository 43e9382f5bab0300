package takeover

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/klauspost/compress/s2"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// An inventory is a file with a record for each key in one bucket of the volume. It is an S2 stream, whose blocks have
// checksums, of gob values: an inventoryHeader, the records in key order, and a record without a key.

// inventoryHeader names the registry that an inventory describes. A restored registry has another cluster ID.
type inventoryHeader struct {
	Cluster string
	Applied uint64 // a registry with a lower index is a stale copy
}

var errInventoryDamaged = errors.New("the inventory is damaged")

func (t *Takeover) inventoryDir() string {
	return filepath.Join(t.cfg.DataDir, datadir.TakeoverInventory)
}

func (t *Takeover) inventoryPath(bucket string) string {
	return filepath.Join(t.inventoryDir(), bucket+".inventory")
}

func (t *Takeover) inventoryHeader() inventoryHeader {
	return inventoryHeader{t.cfg.Manager.Cluster.String(), t.registry.Status().AppliedIndex}
}

// inventoryReader reads an inventory. Its zero value stands for a bucket that has none.
type inventoryReader struct {
	file    *os.File
	decoder *gob.Decoder
}

// openInventory ignores an inventory that describes another registry.
func (t *Takeover) openInventory(bucket string) (inventoryReader, error) {
	f, err := os.Open(t.inventoryPath(bucket))
	if err != nil {
		return inventoryReader{}, ignoreMissing(err)
	}
	r := inventoryReader{f, gob.NewDecoder(s2.NewReader(f))}
	var header inventoryHeader
	err = r.decode(&header)
	if now := t.inventoryHeader(); err == nil && header.Cluster == now.Cluster && header.Applied <= now.Applied {
		return r, nil
	}
	r.close()
	if err != nil {
		return inventoryReader{}, err
	}
	return inventoryReader{}, os.Remove(f.Name())
}

func (r inventoryReader) exists() bool { return r.file != nil }

func (r inventoryReader) close() {
	if r.exists() {
		_ = r.file.Close() // it was only read
	}
}

// next returns a record without a key at the end, and must not be called again then.
func (r inventoryReader) next() (rec record, err error) {
	if r.exists() {
		err = r.decode(&rec)
	}
	return rec, err
}

// decode deletes a damaged inventory. That loses its proofs, so the next survey lists more, but never deletes more.
func (r inventoryReader) decode(value any) error {
	err := r.decoder.Decode(value)
	if _, ofSystem := errors.AsType[*fs.PathError](err); err == nil || ofSystem {
		return err
	}
	return errors.Join(fmt.Errorf("%w: %s: %w", errInventoryDamaged, r.file.Name(), err), os.Remove(r.file.Name()))
}

// writeInventory durably replaces the inventory of a bucket with the records that fill adds, unless fill fails.
func (t *Takeover) writeInventory(bucket string, fill func(add func(record) error) error) error {
	if err := vfs.MkdirAll(vfs.OS{}, t.inventoryDir()); err != nil {
		return err
	}
	path := t.inventoryPath(bucket)
	return vfs.ReplaceFileFunc(vfs.OS{}, path, path+vfs.TempSuffix, func(w io.Writer) error {
		compressor := s2.NewWriter(w, s2.WriterConcurrency(1))
		encoder := gob.NewEncoder(compressor)
		if err := encoder.Encode(t.inventoryHeader()); err != nil {
			return err
		}
		if err := fill(func(r record) error { return encoder.Encode(r) }); err != nil {
			return err
		}
		if err := encoder.Encode(record{}); err != nil {
			return err
		}
		return compressor.Close()
	})
}
