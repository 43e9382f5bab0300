package backuppart

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
)

var (
	// ErrChecksum reports a part whose bytes do not match its SHA-256 or CRC. The stream continues with the next part.
	ErrChecksum = errors.New("the part does not match its checksum")
	// ErrMalformed reports a stream that a Writer cannot have written.
	ErrMalformed = errors.New("the stream of parts is damaged")
	// ErrCutOff reports a stream that could not be read to its end.
	ErrCutOff = errors.New("the stream of parts was interrupted")
)

// Reader reads what a Writer wrote.
type Reader struct {
	in   *bufio.Reader
	head [recordHeadSize]byte
	err  error // ends the stream

	// The state of the current part.
	hash       hash.Hash
	sum        Sum
	crc        uint32
	partLeft   int64
	recordLeft int
	outcome    error // nil until the part has ended; io.EOF if it is intact
}

// NewReader returns a Reader that reads from r.
func NewReader(r io.Reader) *Reader {
	return &Reader{in: bufio.NewReaderSize(r, BufferSize), hash: sha256.New(), outcome: io.EOF}
}

// Next skips the rest of the current part, and returns the header of the next one. After the last, it returns io.EOF.
func (r *Reader) Next() (h Header, _ error) {
	if r.outcome == nil {
		_, _ = io.Copy(io.Discard, r) // an error that concerns more than this part stays in r.err
	}
	if r.err == nil {
		h, r.err = r.readHeader()
	}
	if r.err != nil {
		return Header{}, r.err
	}
	r.hash.Reset()
	r.sum = Sum{}
	r.crc = 0
	r.partLeft = h.Size
	r.outcome = nil
	return h, nil
}

func (r *Reader) readHeader() (h Header, _ error) {
	kind, payload, err := r.readRecord()
	switch {
	case err != nil:
		return h, err
	case kind == recordEnd && len(payload) == 0:
		return h, io.EOF
	case kind != recordPart || len(payload) < crc32.Size:
		return h, ErrMalformed
	}
	fields := payload[:len(payload)-crc32.Size]
	n, err := binary.Decode(fields, binary.LittleEndian, &h.Ref)
	if err != nil || h.Size < 0 || crc32.ChecksumIEEE(fields) != binary.LittleEndian.Uint32(payload[len(fields):]) {
		return h, ErrMalformed
	}
	h.Label = fields[n:]
	return h, nil
}

// Read reads the stored bytes of the current part. It returns the last of them only after it has verified the part,
// so whoever has received Header.Size bytes has the right ones. A *Failure and ErrChecksum concern only this part.
func (r *Reader) Read(p []byte) (n int, _ error) {
	if r.recordLeft == 0 && r.err == nil && r.outcome == nil {
		r.err = r.advance()
	}
	if r.err == nil && r.outcome == nil {
		n, r.err = r.readData(p)
	}
	switch {
	case r.err != nil:
		return 0, r.err
	case r.outcome == nil, r.outcome == io.EOF && n > 0:
		return n, nil
	}
	return 0, r.outcome
}

// Sum returns the SHA-256 of the current part, once all its bytes have been read.
func (r *Reader) Sum() Sum { return r.sum }

func (r *Reader) readData(p []byte) (int, error) {
	n, err := io.ReadFull(r.in, p[:min(len(p), r.recordLeft)])
	if err != nil {
		return 0, cutOff(err)
	}
	r.hash.Write(p[:n])
	r.crc = crc32.Update(r.crc, crc32.IEEETable, p[:n])
	r.recordLeft -= n
	r.partLeft -= int64(n)
	if r.partLeft == 0 {
		return n, r.advance()
	}
	return n, nil
}

// advance moves to the next record of the current part.
func (r *Reader) advance() error {
	kind, payload, err := r.readRecord()
	switch {
	case err != nil:
		return err
	case kind == recordData && r.recordLeft > 0 && int64(r.recordLeft) <= r.partLeft:
	case kind == recordLost, kind == recordRetry:
		r.outcome = &Failure{Lost: kind == recordLost, Reason: string(payload)}
	case r.partLeft > 0:
		return ErrMalformed
	case kind == recordSum && len(payload) == sha256.Size:
		r.endPart(Sum(r.hash.Sum(nil)) == Sum(payload))
	case kind == recordCRC && len(payload) == crc32.Size:
		r.endPart(r.crc == binary.LittleEndian.Uint32(payload))
	default:
		return ErrMalformed
	}
	return nil
}

func (r *Reader) endPart(intact bool) {
	if !intact {
		r.outcome = ErrChecksum
		return
	}
	r.sum = Sum(r.hash.Sum(nil))
	r.outcome = io.EOF
}

// readRecord reads the next record. It leaves the payload of recordData in the stream, and sets r.recordLeft instead.
func (r *Reader) readRecord() (kind byte, payload []byte, _ error) {
	if _, err := io.ReadFull(r.in, r.head[:]); err != nil {
		return 0, nil, cutOff(err)
	}
	kind, size := r.head[0], binary.LittleEndian.Uint32(r.head[1:])
	if kind == recordData && size <= maxDataSize {
		r.recordLeft = int(size)
		return kind, nil, nil
	}
	if size > maxOtherSize {
		return 0, nil, ErrMalformed
	}
	payload = make([]byte, size)
	if _, err := io.ReadFull(r.in, payload); err != nil {
		return 0, nil, cutOff(err)
	}
	return kind, payload, nil
}

// cutOff hides the errors that a caller could take for the end of a part.
func cutOff(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrCutOff
	}
	return fmt.Errorf("%w: %w", ErrCutOff, err)
}
