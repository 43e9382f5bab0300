package chunkstore

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"io"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// A drive's chunks are stored in files called segments. Each finished segment ends with a footer that lists its
// chunks. An in-memory index says where each chunk is. That index consists of pages, in which each chunk is a row
// of bit-packed columns (see indexpage.go). Each row also has a table, which holds the positions of the chunk's
// pieces (groups of eight blocks).
//
// The index file is a saved copy of the in-memory index, which lets a drive open without reading every footer. The
// code below encodes and decodes the index file; doc.go describes the format. Any change to the columns or to the
// encoding of a page needs a new indexVersion.
const (
	indexName    = "index"
	indexMagic   = "PSIX"
	indexVersion = 1

	indexBuffer = 1 << 20
	// maxTableBytes is the size of the largest table. encodeTable uses at most three 32-bit varints for each
	// piece.
	maxTableBytes = maxPieces * 3 * binary.MaxVarintLen32
)

// indexHeader is the start of the index file.
type indexHeader struct {
	Magic   [4]byte
	Version uint32
	Store   layout.DriveID
}

func indexHeaderOf(store layout.DriveID) indexHeader {
	return indexHeader{[4]byte([]byte(indexMagic)), indexVersion, store}
}

// pageHeader precedes the rows and tables of each page in the index file. A pageHeader with zero rows marks the
// end of the pages.
type pageHeader struct {
	Rows, TableBytes uint32
	Base             [columns]uint64
	Width            [columns]uint8
}

// savedSegment describes a finished segment. All chunks that the segment's footer lists are in the index file,
// unless they have been deleted.
type savedSegment struct {
	Number     uint32
	Footer     uint32 // offset of the segment's footer, in 4 KiB units
	Salt       uint64
	Tombstones uint64 // number of deletions that the tombstones file listed for the segment when the index file was written
	Stamp      fileStamp
}

// indexEncoder writes an index file. newIndexEncoder writes the header, page writes each page, and finish writes
// the list of segments and the checksum.
type indexEncoder struct {
	out *bufio.Writer // after an error, all further writes return that error
	sum hash.Hash32
}

func newIndexEncoder(w io.Writer, store layout.DriveID) (*indexEncoder, error) {
	e := &indexEncoder{sum: crc32.New(castagnoli)}
	e.out = bufio.NewWriterSize(io.MultiWriter(w, e.sum), indexBuffer)
	return e, e.write(indexHeaderOf(store))
}

func (e *indexEncoder) write(values ...any) error {
	for _, v := range values {
		if err := binary.Write(e.out, binary.LittleEndian, v); err != nil {
			return err
		}
	}
	return nil
}

func (e *indexEncoder) page(p *page) error {
	h := pageHeader{Rows: uint32(p.len()), TableBytes: uint32(len(p.tables)), Base: p.base}
	for c := range columns {
		h.Width[c] = uint8(p.width(c))
	}
	return e.write(&h, p.packed[:p.len()*p.stride()], p.tables)
}

func (e *indexEncoder) finish(segments []savedSegment) error {
	if err := e.write(pageHeader{}, uint32(len(segments)), segments); err != nil {
		return err
	}
	if err := e.out.Flush(); err != nil {
		return err
	}
	if err := e.write(e.sum.Sum32()); err != nil {
		return err
	}
	return e.out.Flush()
}

// indexDecoder reads an index file. Nothing that it decodes may be used before the checksum at the end of the file
// has been verified.
type indexDecoder struct {
	in  io.Reader
	sum hash.Hash32
}

// readIndexFile returns the content of a store's index file. It returns an error if any part of the file is
// damaged.
func readIndexFile(f vfs.File, store layout.DriveID) (pages []*page, segments []savedSegment, err error) {
	size, err := f.Size()
	if err != nil {
		return nil, nil, err
	}
	d := indexDecoder{sum: crc32.New(castagnoli)}
	d.in = io.TeeReader(bufio.NewReaderSize(io.NewSectionReader(f, 0, size), indexBuffer), d.sum)
	var h indexHeader
	if err := d.read(&h); err != nil {
		return nil, nil, err
	}
	if h != indexHeaderOf(store) {
		return nil, nil, fmt.Errorf("it has another format or belongs to another drive: %w", ErrCorrupt)
	}
	if pages, err = d.pages(); err != nil {
		return nil, nil, err
	}
	if segments, err = d.segments(); err != nil {
		return nil, nil, err
	}
	want, got := d.sum.Sum32(), uint32(0)
	if err := d.read(&got); err != nil {
		return nil, nil, err
	}
	if got != want {
		return nil, nil, fmt.Errorf("checksum: %w", ErrCorrupt)
	}
	return pages, segments, nil
}

func (d *indexDecoder) read(v any) error { return binary.Read(d.in, binary.LittleEndian, v) }

func (d *indexDecoder) pages() (pages []*page, err error) {
	for {
		var h pageHeader
		if err := d.read(&h); err != nil || h.Rows == 0 {
			return pages, err
		}
		p := &page{base: h.Base, count: int32(h.Rows)}
		valid := h.Rows <= pageRows && h.TableBytes <= h.Rows*maxTableBytes
		for c, width := range h.Width {
			p.offset[c+1], valid = p.offset[c]+uint16(width), valid && width <= 64
		}
		if !valid {
			return nil, fmt.Errorf("invalid page: %w", ErrCorrupt)
		}
		p.packed, p.tables = newBytes(p.len()*p.stride()+rowPadding), newBytes(int(h.TableBytes))
		for _, b := range [][]byte{p.packed[:p.len()*p.stride()], p.tables} {
			if _, err := io.ReadFull(d.in, b); err != nil {
				return nil, err
			}
		}
		p.first = p.key(0)
		pages = append(pages, p)
	}
}

func (d *indexDecoder) segments() (segments []savedSegment, err error) {
	var count uint32
	err = d.read(&count)
	for ; err == nil && count > 0; count-- {
		var s savedSegment
		err = d.read(&s)
		segments = append(segments, s)
	}
	return segments, err
}
