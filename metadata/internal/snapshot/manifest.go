package snapshot

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// A manifest describes a Raft snapshot. It holds the snapshot's Raft metadata and the list of its files, which
// form a Pebble database. It is unrelated to Pebble's own MANIFEST file. It is encoded as:
//
//	offset  size  field
//	0       4     magic "PSSM"
//	4       1     version, 1
//	5       4     size of the body, little-endian
//	9       4     CRC-32C of bytes 0-8 and of the body, little-endian
//	13      ...   body
//
// The body has the fields of the struct below, in order. The list of files is encoded as a count, followed by the
// name, size and CRC-32C of each file, sorted by name. Integers in the body are varints.
//
// When a snapshot is sent to another node, the stream begins with the manifest. The files follow in the order of
// the list, split into frames. A frame holds the next 256 KiB of one file, or the rest of the file if that is
// less. Each frame ends with the little-endian CRC-32C of the file up to that point.
//
// The size of the stream is therefore known in advance, and the receiver can verify the data after each frame.
type manifest struct {
	index              uint64 // the snapshot reflects all log entries up to this index, and possibly later ones too
	term               uint64
	configurationIndex uint64
	configuration      []byte
	// rows is the number of the local Pebble database that the snapshot was taken from. A State numbers its
	// databases, and each restore creates a new one. rows is 0 if the snapshot was copied from another snapshot
	// store.
	rows  uint64
	files []fileSum
}

// fileSum is the name, size and checksum of one file of a snapshot.
type fileSum struct {
	name string
	size int64
	sum  uint32 // CRC-32C of the whole file
}

const (
	manifestMagic   = "PSSM"
	manifestVersion = 1
	manifestHeader  = 13
	manifestMax     = 4 << 20 // the maximum size of the body in bytes, enough for over 100,000 files
	maxFileName     = 255
	snapshotFrame   = 256 << 10
	checksumSize    = 4
)

func newManifest(index, term uint64, c raft.Configuration, configurationIndex uint64) manifest {
	return manifest{index: index, term: term, configuration: raft.EncodeConfiguration(c), configurationIndex: configurationIndex}
}

func (m *manifest) code(c *codec.Coder) {
	c.Uint(&m.index)
	c.Uint(&m.term)
	c.Uint(&m.configurationIndex)
	c.Bytes(&m.configuration, manifestMax)
	c.Uint(&m.rows)
	codec.List(c, &m.files, math.MaxInt32, (*fileSum).code)
	for i := range m.files {
		if i > 0 && m.files[i-1].name >= m.files[i].name {
			c.Fail("file %q out of order", m.files[i].name)
		}
	}
}

func (f *fileSum) code(c *codec.Coder) {
	c.String(&f.name, maxFileName)
	c.Size(&f.size)
	c.Uint32(&f.sum)
	if f.name == "" || f.name != filepath.Base(f.name) || f.name == "." || f.name == ".." {
		c.Fail("file name %q", f.name)
	}
}

func (m *manifest) encode() ([]byte, error) {
	body, err := codec.Encode(m.code)
	if err != nil || len(body) > manifestMax {
		return nil, fmt.Errorf("manifest of %d bytes: %w", len(body), err)
	}
	b := append([]byte(manifestMagic), manifestVersion)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(body)))
	b = binary.LittleEndian.AppendUint32(b, manifestSum(b, body))
	return append(b, body...), nil
}

func manifestSum(header, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(header[:9], codec.Castagnoli), codec.Castagnoli, body)
}

// manifestBody parses the header of a manifest and returns the size of the body.
func manifestBody(header []byte) (int, error) {
	if len(header) < manifestHeader || string(header[:4]) != manifestMagic {
		return 0, fmt.Errorf("%w: invalid snapshot header", disk.ErrDamaged)
	}
	size := binary.LittleEndian.Uint32(header[5:])
	if size == 0 || size > manifestMax {
		return 0, fmt.Errorf("%w: manifest of %d bytes", disk.ErrDamaged, size)
	}
	return int(size), nil
}

// parseManifest decodes b, which must hold exactly one manifest and no further bytes.
func parseManifest(b []byte) (m manifest, err error) {
	size, err := manifestBody(b)
	if err != nil {
		return m, err
	}
	header, body := b[:manifestHeader], b[manifestHeader:]
	if len(body) != size || manifestSum(header, body) != binary.LittleEndian.Uint32(header[9:]) {
		return m, fmt.Errorf("%w: manifest checksum", disk.ErrDamaged)
	}
	// Every format version computes the checksum in the same way, and the checksum covers the version byte. The
	// checksum is valid here, so a different version byte means another format and not damage.
	if header[4] != manifestVersion {
		return m, fmt.Errorf("snapshot version %d; this binary reads %d", header[4], manifestVersion)
	}
	if err := codec.Decode(body, m.code); err != nil {
		return manifest{}, fmt.Errorf("%w: %w", disk.ErrDamaged, err)
	}
	return m, nil
}

// tables returns the entries of m.files that are Pebble's immutable data files (see isTable), by file name.
func (m *manifest) tables() map[string]fileSum {
	sums := map[string]fileSum{}
	for _, f := range m.files {
		if isTable(f.name) {
			sums[f.name] = f
		}
	}
	return sums
}

// streamSize returns the size in bytes of the stream that transfers the snapshot.
func (m *manifest) streamSize() (int64, error) {
	b, err := m.encode()
	size := int64(len(b))
	for _, f := range m.files {
		size += f.size + (f.size+snapshotFrame-1)/snapshotFrame*checksumSize
	}
	return size, err
}
