package miniovolume

import (
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"time"
)

// maxNesting limits the depth of MessagePack values that are skipped. MinIO's deepest has 7 levels.
const maxNesting = 16

var errMalformed = errors.New("malformed MessagePack")

// unpacker reads MessagePack without copying or allocating. After the first error, every method
// returns a zero value, and every loop ends.
type unpacker struct {
	rest []byte
	err  error
}

type valueKind uint8

const (
	kindInvalid valueKind = iota
	kindNil
	kindBool
	kindInt
	kindBytes // a string or binary data
	kindOther // a float or an extension, which is its type and its data
	kindArray
	kindMap
)

func (u *unpacker) fail() { u.rest, u.err = nil, errMalformed }

func (u *unpacker) take(n int64) []byte {
	if n < 0 || n > int64(len(u.rest)) {
		u.fail()
		return nil
	}
	taken := u.rest[:n:n]
	u.rest = u.rest[n:]
	return taken
}

// unsigned reads a big-endian number of 1<<shift bytes.
func (u *unpacker) unsigned(shift byte) (n int64) {
	for _, b := range u.take(1 << shift) {
		n = n<<8 | int64(b)
	}
	return n
}

// head reads the start of a value. n is a number's value, or the count of bytes or elements that follow.
func (u *unpacker) head() (kind valueKind, n int64) {
	first := u.take(1)
	if first == nil {
		return kindInvalid, 0
	}
	switch b := first[0]; {
	case b < 0x80 || b >= 0xe0:
		return kindInt, int64(int8(b))
	case b < 0x90:
		return kindMap, int64(b & 0x0f)
	case b < 0xa0:
		return kindArray, int64(b & 0x0f)
	case b < 0xc0:
		return kindBytes, int64(b & 0x1f)
	case b == 0xc0:
		return kindNil, 0
	case b == 0xc1:
		u.fail()
		return kindInvalid, 0
	case b <= 0xc3:
		return kindBool, int64(b & 1)
	case b <= 0xc6:
		return kindBytes, u.unsigned(b - 0xc4)
	case b <= 0xc9:
		return kindOther, 1 + u.unsigned(b-0xc7)
	case b <= 0xcb:
		return kindOther, 4 << (b - 0xca)
	case b <= 0xcf:
		if n = u.unsigned(b - 0xcc); n < 0 {
			n = math.MaxInt64
		}
		return kindInt, n
	case b <= 0xd3:
		unused := 64 - 8<<(b-0xd0)
		return kindInt, u.unsigned(b-0xd0) << unused >> unused
	case b <= 0xd8:
		return kindOther, 1 + 1<<(b-0xd4)
	case b <= 0xdb:
		return kindBytes, u.unsigned(b - 0xd9)
	case b <= 0xdd:
		return kindArray, u.unsigned(b - 0xdc + 1)
	default:
		return kindMap, u.unsigned(b - 0xde + 1)
	}
}

// expect is head for a value of one kind. Nil counts as zero or empty.
func (u *unpacker) expect(want valueKind) int64 {
	kind, n := u.head()
	if kind != want && kind != kindNil {
		u.fail()
		return 0
	}
	return n
}

func (u *unpacker) integer() int64 { return u.expect(kindInt) }

func (u *unpacker) bytes() []byte { return u.take(u.expect(kindBytes)) }

// time reads extension 5 of the msgp library: seconds and nanoseconds.
func (u *unpacker) time() time.Time {
	b := u.take(u.expect(kindOther))
	if len(b) != 13 || b[0] != 5 {
		return time.Time{}
	}
	return time.Unix(int64(binary.BigEndian.Uint64(b[1:])), int64(binary.BigEndian.Uint32(b[9:]))).UTC()
}

// count yields once for each of n elements, which the caller reads. It fails if n is above limit.
func (u *unpacker) count(n, limit int64) iter.Seq[int] {
	return func(yield func(int) bool) {
		if n < 0 || n > limit {
			u.fail()
		}
		for i := 0; int64(i) < n && u.err == nil; i++ {
			if !yield(i) {
				return
			}
		}
	}
}

// maxFields limits the entries of a map, such as the metadata of a version.
const maxFields = 4096

// fields yields the keys of a map. The caller reads or skips each value.
func (u *unpacker) fields() iter.Seq[string] {
	return func(yield func(string) bool) {
		for range u.count(u.expect(kindMap), maxFields) {
			if !yield(string(u.bytes())) {
				return
			}
		}
	}
}

// skip reads any value, and returns its encoding.
func (u *unpacker) skip() []byte {
	start := u.rest
	if u.skipNested(maxNesting); u.err != nil {
		return nil
	}
	return start[:len(start)-len(u.rest)]
}

func (u *unpacker) skipNested(depth int) {
	switch kind, n := u.head(); kind {
	case kindBytes, kindOther:
		u.take(n)
	case kindArray, kindMap:
		if kind == kindMap {
			n *= 2
		}
		if depth == 0 {
			u.fail()
		}
		for ; n > 0 && u.err == nil; n-- {
			u.skipNested(depth - 1)
		}
	default:
	}
}
