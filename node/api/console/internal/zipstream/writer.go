// Package zipstream writes an uncompressed ZIP archive to a stream, with names that are safe to extract.
//
// Unlike archive/zip, it keeps only the encoded directory record of each entry, accounts for that
// memory, and announces a large entry as ZIP64 in its local header, which streaming readers need.
// An archive gets its directory only if every entry is complete.
package zipstream

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"strings"
	"time"
)

// Values from PKWARE's APPNOTE.TXT.
const (
	localSignature      = 0x04034b50
	descriptorSignature = 0x08074b50
	recordSignature     = 0x02014b50
	end64Signature      = 0x06064b50
	locatorSignature    = 0x07064b50
	endSignature        = 0x06054b50

	version20, version45     = 20, 45
	madeOnUnix               = 3<<8 | version45
	flagDescriptor, flagUTF8 = 1 << 3, 1 << 11
	extraZIP64, extraTime    = 0x0001, 0x5455
	fileMode, folderMode     = 0o100644 << 16, 0o40755<<16 | 0x10

	max16, max32 = math.MaxUint16, math.MaxUint32
)

// blockSize is the step in which the directory grows, so that it is never copied.
const blockSize = 32 << 10

// ErrWrongSize reports an entry with more or less data than announced.
var ErrWrongSize = errors.New("ZIP entry does not have its announced size")

// RecordSize returns the most memory that a Writer keeps for an entry.
func RecordSize(name string) int { return 46 + len(name) + 9 + 28 }

// Writer writes an archive. After an error, every call fails.
type Writer struct {
	out       io.Writer
	offset    uint64
	err       error
	open      *entry
	entries   uint64
	directory [][]byte
}

type entry struct {
	name                  string
	modified              time.Time
	offset, size, written uint64
	crc                   uint32
}

// NewWriter returns a Writer that has written nothing yet.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Create starts an entry, whose data follows through Write. The name comes from Names.
func (w *Writer) Create(name string, size uint64, modified time.Time) error {
	w.finishEntry()
	// These are the times that both time fields can hold.
	seconds := min(max(modified.Unix(), time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC).Unix()), max32)
	w.open = &entry{name: name, modified: time.Unix(seconds, 0).UTC(), offset: w.offset, size: size}
	extra := w.open.timeField()
	if size >= max32 {
		extra = extra.u16(extraZIP64, 16).u64(size, size)
	}
	w.send(slices.Concat(w.open.describe(fields{}.u32(localSignature), min(size, max32), extra), fields(name), extra))
	return w.err
}

// Write adds data to the entry that Create has started.
func (w *Writer) Write(p []byte) (int, error) {
	if w.send(p); w.err != nil {
		return 0, w.err
	}
	w.open.written += uint64(len(p))
	w.open.crc = crc32.Update(w.open.crc, crc32.IEEETable, p)
	return len(p), nil
}

// Close completes the archive.
func (w *Writer) Close() error {
	w.finishEntry()
	start := w.offset
	for _, block := range w.directory {
		w.send(block)
	}
	end, count := w.offset, min(w.entries, max16)
	if count == max16 || end >= max32 {
		w.send(fields{}.u32(end64Signature).u64(44).u16(madeOnUnix, version45).u32(0, 0).u64(w.entries, w.entries, end-start, start))
		w.send(fields{}.u32(locatorSignature, 0).u64(end).u32(1))
	}
	w.send(fields{}.u32(endSignature).u16(0, 0, count, count).u32(min(end-start, max32), min(start, max32)).u16(0))
	return w.err
}

// Abort pads an incomplete archive. Readers search the last 64 KiB for a directory, and could
// otherwise find that of a ZIP file among the entries.
func (w *Writer) Abort() {
	_, _ = w.out.Write(make([]byte, 128<<10)) // the stream may be what failed
}

func (w *Writer) send(p []byte) {
	if w.err == nil {
		_, w.err = w.out.Write(p)
		w.offset += uint64(len(p))
	}
}

func (w *Writer) finishEntry() {
	e := w.open
	if e == nil || w.err != nil {
		return
	}
	switch descriptor := (fields{}).u32(descriptorSignature, uint64(e.crc)); {
	case e.written != e.size:
		w.err = ErrWrongSize
	case e.size >= max32:
		w.send(descriptor.u64(e.size, e.size))
	case e.size > 0:
		w.send(descriptor.u32(e.size, e.size))
	}
	record, last := e.record(), len(w.directory)-1
	if last < 0 || len(w.directory[last])+len(record) > blockSize {
		w.directory = append(w.directory, make([]byte, 0, blockSize))
		last++
	}
	w.directory[last] = append(w.directory[last], record...)
	w.open = nil
	w.entries++
}

func (e *entry) zip64() bool { return e.size >= max32 || e.offset >= max32 }

func (e *entry) record() fields {
	extra, size, offset, mode := e.timeField(), e.size, e.offset, uint64(fileMode)
	if e.zip64() {
		extra, size, offset = extra.u16(extraZIP64, 24).u64(size, size, offset), max32, max32
	}
	if strings.HasSuffix(e.name, "/") {
		mode = folderMode
	}
	header := e.describe(fields{}.u32(recordSignature).u16(madeOnUnix), size, extra).u16(0, 0, 0).u32(mode, offset)
	return slices.Concat(header, fields(e.name), extra)
}

// describe appends the fields that the local header and the directory record share.
func (e *entry) describe(f fields, size uint64, extra fields) fields {
	var version, flags uint64 = version20, flagUTF8
	if e.zip64() {
		version = version45
	}
	if e.size > 0 {
		flags |= flagDescriptor // the CRC follows the data
	}
	t := e.modified
	clock, date := t.Hour()<<11|t.Minute()<<5|t.Second()/2, (t.Year()-1980)<<9|int(t.Month())<<5|t.Day()
	f = f.u16(version, flags, 0, uint64(clock), uint64(date))
	return f.u32(uint64(e.crc), size, size).u16(uint64(len(e.name)), uint64(len(extra)))
}

func (e *entry) timeField() fields {
	const hasModified = 1
	return append(fields{}.u16(extraTime, 5), hasModified).u32(uint64(e.modified.Unix()))
}

// fields appends little-endian integers.
type fields []byte

func (f fields) u16(values ...uint64) fields { return f.add(2, values) }
func (f fields) u32(values ...uint64) fields { return f.add(4, values) }
func (f fields) u64(values ...uint64) fields { return f.add(8, values) }

func (f fields) add(width int, values []uint64) fields {
	for _, v := range values {
		f = binary.LittleEndian.AppendUint64(f, v)[:len(f)+width]
	}
	return f
}
