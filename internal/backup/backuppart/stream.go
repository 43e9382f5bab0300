package backuppart

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
)

// A stream carries parts from a node to partctl, or back. Different releases exchange it, so it must not change. It
// is a series of records. Each has a kind (1 byte), the size of its payload (4 bytes, little-endian) and the payload:
//
//	for each part:
//	    recordPart    the fields of Ref (little-endian), the label, and a CRC-32 (IEEE) of both
//	    recordData    stored bytes; any number of these records
//	    recordSum     the SHA-256 of all stored bytes, or else
//	    recordCRC     their CRC-32 (IEEE, little-endian), or else
//	    recordLost    the reason why the part cannot be read, or else
//	    recordRetry   the reason why it cannot be read now
//	recordEnd         no payload
const (
	recordPart  = 'P'
	recordData  = 'D'
	recordSum   = 'S'
	recordCRC   = 'C'
	recordLost  = 'L'
	recordRetry = 'R'
	recordEnd   = 'E'

	recordHeadSize = 5
	maxDataSize    = 1 << 20
	maxOtherSize   = 8 << 10 // of the payload of any other record
	maxReasonSize  = 1 << 10
)

// BufferSize is the memory that a Writer or a Reader uses.
const BufferSize = 256 << 10

// Sum is the SHA-256 of a part's stored bytes.
type Sum = [sha256.Size]byte

// Header precedes the bytes of a part.
type Header struct {
	Ref
	Label []byte // of any of the part's chunks; it may be empty if the part fails
}

// Failure says why the sender could not read a part. The stream continues with the next one.
type Failure struct {
	Lost   bool // another attempt would fail too
	Reason string
}

func (f *Failure) Error() string { return f.Reason }

// Writer writes a stream. For each part, call Begin, then Write, and then End, EndWithCRC or Fail. Its errors end the stream.
type Writer struct {
	out  *bufio.Writer
	head [recordHeadSize]byte
}

// NewWriter returns a Writer that writes to w.
func NewWriter(w io.Writer) *Writer { return &Writer{out: bufio.NewWriterSize(w, BufferSize)} }

// Begin starts a part.
func (w *Writer) Begin(h Header) error {
	b, err := binary.Append(nil, binary.LittleEndian, h.Ref)
	if err != nil {
		return err
	}
	b = append(b, h.Label...)
	b = binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	if len(b) > maxOtherSize {
		return fmt.Errorf("the label of part %s is too long: %d bytes", h.ID, len(h.Label))
	}
	return w.record(recordPart, b)
}

// Write sends stored bytes of the current part.
func (w *Writer) Write(p []byte) (n int, _ error) {
	for data := range slices.Chunk(p, maxDataSize) {
		if err := w.record(recordData, data); err != nil {
			return n, err
		}
		n += len(data)
	}
	return n, nil
}

// End completes the current part. The Reader compares sum with the bytes that it has received.
func (w *Writer) End(sum Sum) error { return w.record(recordSum, sum[:]) }

// EndWithCRC is like End, for a sender that has no saved SHA-256. A CRC-32 (IEEE) protects the transfer at a fraction of the cost.
func (w *Writer) EndWithCRC(crc uint32) error {
	return w.record(recordCRC, binary.LittleEndian.AppendUint32(nil, crc))
}

// Fail abandons the current part.
func (w *Writer) Fail(f *Failure) error {
	reason := []byte(f.Reason[:min(len(f.Reason), maxReasonSize)])
	if f.Lost {
		return w.record(recordLost, reason)
	}
	return w.record(recordRetry, reason)
}

// Flush writes what is buffered.
func (w *Writer) Flush() error { return w.out.Flush() }

// Close ends the stream. It does not close the underlying writer.
func (w *Writer) Close() error {
	if err := w.record(recordEnd, nil); err != nil {
		return err
	}
	return w.Flush()
}

func (w *Writer) record(kind byte, payload []byte) error {
	w.head[0] = kind
	binary.LittleEndian.PutUint32(w.head[1:], uint32(len(payload)))
	if _, err := w.out.Write(w.head[:]); err != nil {
		return err
	}
	_, err := w.out.Write(payload)
	return err
}
