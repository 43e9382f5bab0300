package content

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
)

// ErrDiffers reports data that matches none of the expected objects.
var ErrDiffers = errors.New("bytes differ")

// Range is Length bytes starting at Offset, truncated at the end of the object. The zero Range is the whole object.
type Range struct{ Offset, Length int64 }

// Header returns the value of the Range header, or "" for the whole object.
func (r Range) Header() string {
	if r.Length == 0 {
		return ""
	}
	return fmt.Sprintf("bytes=%d-%d", r.Offset, r.Offset+r.Length-1)
}

// of returns the number of bytes of o that are in the range.
func (r Range) of(o Object) int64 {
	if r.Length == 0 {
		return o.Size()
	}
	return max(0, min(r.Length, o.Size()-r.Offset))
}

// buffer is small enough to stay in the processor's cache between reading and comparing.
type buffer [128 << 10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// Match reads all of body. It returns the index of the first object whose range r equals the body, and the body's size.
// An error is either ErrDiffers or a read error.
func Match(body io.Reader, r Range, objects ...Object) (index int, size int64, err error) {
	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	left := make([]int, len(objects))
	for i := range left {
		left[i] = i
	}
	for err == nil {
		var n, longest int
		n, err = body.Read(buf[:])
		left = slices.DeleteFunc(left, func(i int) bool {
			same := objects[i].agrees(buf[:min(int64(n), r.of(objects[i])-size)], r.Offset+size)
			longest = max(longest, same)
			return same < n
		})
		if len(left) == 0 {
			return 0, size, fmt.Errorf("%w at offset %d", ErrDiffers, r.Offset+size+int64(longest))
		}
		size += int64(n)
	}
	if err != io.EOF {
		return 0, size, err
	}
	for _, i := range left {
		if r.of(objects[i]) == size {
			return i, size, nil
		}
	}
	return 0, size, fmt.Errorf("%w: clean end after %d of %d bytes from offset %d", ErrDiffers, size, r.of(objects[left[0]]), r.Offset)
}

// agrees returns the number of leading bytes of got that match the object at offset.
func (o Object) agrees(got []byte, offset int64) (n int) {
	for want := range o.pages(offset, int64(len(got))) {
		if !bytes.Equal(got[n:n+len(want)], want) {
			for i := 0; got[n] == want[i]; i++ {
				n++
			}
			break
		}
		n += len(want)
	}
	return n
}
