package miniovolume

import (
	"errors"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/tinylib/msgp/msgp"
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

func (u *unpacker) fail() { u.rest, u.err = nil, errMalformed }

// unpack reads one value, or its header, with a function of package msgp. Nil counts as zero or empty.
func unpack[T any](u *unpacker, read func([]byte) (T, []byte, error)) (zero T) {
	if msgp.IsNil(u.rest) {
		u.rest = u.rest[1:]
		return zero
	}
	v, rest, err := read(u.rest)
	if err != nil {
		u.fail()
		return zero
	}
	u.rest = rest
	return v
}

// integer returns math.MaxInt64 for a larger number.
func (u *unpacker) integer() int64 {
	if msgp.NextType(u.rest) == msgp.UintType {
		return int64(min(unpack(u, msgp.ReadUint64Bytes), math.MaxInt64))
	}
	return unpack(u, msgp.ReadInt64Bytes)
}

// bytes reads a string or binary data.
func (u *unpacker) bytes() []byte {
	if msgp.NextType(u.rest) == msgp.StrType {
		return slices.Clip(unpack(u, msgp.ReadStringZC))
	}
	return slices.Clip(unpack(u, msgp.ReadBytesZC))
}

func (u *unpacker) boolean() bool   { return unpack(u, msgp.ReadBoolBytes) }
func (u *unpacker) time() time.Time { return unpack(u, msgp.ReadTimeUTCBytes) }

// These read only the header of a value.
func (u *unpacker) binaryLength() int64 { return int64(unpack(u, msgp.ReadBytesHeader)) }
func (u *unpacker) arrayLength() int64  { return int64(unpack(u, msgp.ReadArrayHeaderBytes)) }
func (u *unpacker) mapLength() int64    { return int64(unpack(u, msgp.ReadMapHeaderBytes)) }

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
		for range u.count(u.mapLength(), maxFields) {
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

// skipNested is msgp.Skip with a lower limit of depth.
func (u *unpacker) skipNested(depth int) {
	var n int64
	switch msgp.NextType(u.rest) {
	case msgp.ArrayType:
		n = u.arrayLength()
	case msgp.MapType:
		n = 2 * u.mapLength()
	default:
		var err error
		if u.rest, err = msgp.Skip(u.rest); err != nil {
			u.fail()
		}
		return
	}
	if depth == 0 {
		u.fail()
	}
	for ; n > 0 && u.err == nil; n-- {
		u.skipNested(depth - 1)
	}
}
