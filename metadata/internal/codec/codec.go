// Package codec provides the binary encoding that the registry, the cluster's metadata store, uses in log entries,
// database rows, files and messages. It also defines the format of Raft server IDs. The encoding is canonical:
// equal values have equal bytes, and the decoder rejects bytes that the encoder would not produce.
package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"sync"
	"time"
)

// ErrMalformed reports bytes that are not a valid encoding, or a value that cannot be encoded.
var ErrMalformed = errors.New("malformed encoding")

// Castagnoli is the table for CRC-32C, the checksum that all formats of the registry use.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A Coder encodes or decodes one value, depending on Decoding. Each encodable type has a single Code method that
// passes its fields to the Coder in order. That method serves for both directions, so the type's encoder and
// decoder always match. The first error is kept in Err, and the result must then be discarded. Encoding does not
// modify the value, so several goroutines may encode the same value concurrently, each with its own Coder.
//
// Decoding accepts exactly what encoding writes: integers in their shortest form, map keys in ascending order, and
// no trailing bytes. Equal values therefore have equal bytes, and a digest of the bytes identifies the value.
type Coder struct {
	Buf      []byte // the output when encoding; the unread input when decoding
	Decoding bool
	Needs    uint8 // the lowest cluster version in which the value may be written; raised by Code methods
	Err      error // the first error
}

// encoders keeps buffers for Encode, which would otherwise grow a new one in many steps.
var encoders = sync.Pool{New: func() any { return new(Coder) }}

// Encode calls code with an encoding Coder, and returns the encoded bytes.
func Encode(code func(*Coder)) ([]byte, error) {
	c := encoders.Get().(*Coder)
	defer encoders.Put(c)
	*c = Coder{Buf: c.Buf[:0]}
	code(c)
	return append([]byte(nil), c.Buf...), c.Err
}

// Decode calls code with a Coder that decodes b. It fails unless code consumes all of b.
func Decode(b []byte, code func(*Coder)) error {
	c := &Coder{Buf: b, Decoding: true}
	return c.DecodeAll(code)
}

// DecodeAll calls code, and fails unless code consumes all remaining input.
func (c *Coder) DecodeAll(code func(*Coder)) error {
	code(c)
	if c.Err == nil && len(c.Buf) != 0 {
		c.Fail("%d bytes left over", len(c.Buf))
	}
	return c.Err
}

// Fail sets c.Err to an error that wraps ErrMalformed, unless c.Err is already set.
func (c *Coder) Fail(format string, args ...any) {
	if c.Err == nil {
		c.Err = fmt.Errorf("%w: "+format, append([]any{ErrMalformed}, args...)...)
	}
}

// Take consumes and returns the next n bytes of input. It returns nil after an error.
func (c *Coder) Take(n int) []byte {
	if c.Err == nil && n > len(c.Buf) {
		c.Fail("want %d bytes, have %d", n, len(c.Buf))
	}
	if c.Err != nil {
		return nil
	}
	b := c.Buf[:n]
	c.Buf = c.Buf[n:]
	return b
}

// Fixed encodes or decodes exactly len(b) bytes, without a length prefix.
func (c *Coder) Fixed(b []byte) {
	if c.Decoding {
		copy(b, c.Take(len(b)))
		return
	}
	c.Buf = append(c.Buf, b...)
}

// Byte encodes or decodes one byte.
func (c *Coder) Byte(v *uint8) {
	b := [1]byte{*v}
	c.Fixed(b[:])
	if c.Decoding {
		*v = b[0]
	}
}

// Bool encodes or decodes a boolean as the byte 0 or 1.
func (c *Coder) Bool(v *bool) {
	var b uint8
	if *v {
		b = 1
	}
	c.Byte(&b)
	if b > 1 {
		c.Fail("boolean %d", b)
	}
	if c.Decoding {
		*v = b == 1
	}
}

// Uint encodes or decodes an unsigned integer as a varint of minimal length.
func (c *Coder) Uint(v *uint64) {
	if !c.Decoding {
		c.Buf = binary.AppendUvarint(c.Buf, *v)
		return
	}
	if c.Err != nil {
		return
	}
	x, n := binary.Uvarint(c.Buf)
	if n <= 0 || n > 1 && c.Buf[n-1] == 0 {
		c.Fail("malformed integer")
		return
	}
	*v, c.Buf = x, c.Buf[n:]
}

// uintMax is like Uint, but fails if the integer exceeds limit. It returns the integer.
func (c *Coder) uintMax(v, limit uint64) uint64 {
	c.Uint(&v)
	if v > limit {
		c.Fail("integer %d above %d", v, limit)
		return 0
	}
	return v
}

// Uint32 is like Uint, for a uint32.
func (c *Coder) Uint32(v *uint32) { Uint(c, v, math.MaxUint32) }

// Uint encodes or decodes an integer between 0 and limit, inclusive.
func Uint[T ~int | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32](c *Coder, v *T, limit T) {
	if n := c.uintMax(uint64(*v), uint64(limit)); c.Decoding {
		*v = T(n)
	}
}

// Size encodes or decodes an int64 that must not be negative, such as a byte count.
func (c *Coder) Size(v *int64) {
	if *v < 0 {
		c.Fail("negative size %d", *v)
	}
	Uint(c, v, math.MaxInt64)
}

// Count encodes or decodes the length of a list. When encoding, it writes and returns n. When decoding, it ignores
// n and returns the decoded length. It fails if the length exceeds limit.
func (c *Coder) Count(n, limit int) int { return int(c.uintMax(uint64(n), uint64(max(0, limit)))) }

// Bytes encodes or decodes a slice of at most limit bytes. Empty and nil slices have the same encoding.
func (c *Coder) Bytes(v *[]byte, limit int) {
	n := c.Count(len(*v), limit)
	if !c.Decoding {
		c.Buf = append(c.Buf, *v...)
	} else if b := c.Take(n); len(b) > 0 {
		*v = slices.Clone(b)
	}
}

// String encodes or decodes a string of at most limit bytes.
func (c *Coder) String(v *string, limit int) {
	n := c.Count(len(*v), limit)
	if !c.Decoding {
		c.Buf = append(c.Buf, *v...)
	} else {
		*v = string(c.Take(n))
	}
}

// Time encodes or decodes a wall-clock time with microsecond precision. The decoded time is in UTC.
func (c *Coder) Time(v *time.Time) {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(v.UnixMicro()))
	c.Fixed(b[:])
	if c.Decoding {
		*v = time.UnixMicro(int64(binary.BigEndian.Uint64(b[:]))).UTC()
	}
}

// List encodes or decodes a list of at most limit elements. When decoding, it appends one element at a time, so a
// corrupt length prefix cannot cause a large allocation.
func List[T any](c *Coder, v *[]T, limit int, code func(*T, *Coder)) {
	n := c.Count(len(*v), limit)
	for i := 0; i < n && c.Err == nil; i++ {
		if c.Decoding {
			var zero T
			*v = append(*v, zero)
		}
		code(&(*v)[i], c)
	}
}
