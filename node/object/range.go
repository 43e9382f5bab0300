package object

import (
	"math"
	"strconv"
	"strings"
)

// Span is a range of bytes in an object.
type Span struct{ Offset, Length int64 }

// ParseRange parses a single HTTP byte range ("bytes=a-b", "bytes=a-" or "bytes=-n") for an object of the given
// size. An end beyond the object is clipped. It returns false if the range is malformed or selects no bytes, so it
// always returns false for an empty object.
func ParseRange(s string, size int64) (Span, bool) {
	spec, ok := strings.CutPrefix(s, "bytes=")
	first, last, dash := strings.Cut(spec, "-")
	if !ok || !dash {
		return Span{}, false
	}
	if first == "" {
		n, ok := position(last)
		n = min(n, size)
		return Span{size - n, n}, ok && n > 0
	}
	from, ok := position(first)
	to := int64(math.MaxInt64)
	if last != "" && ok {
		to, ok = position(last)
	}
	if !ok || from > to || from >= size {
		return Span{}, false
	}
	return Span{from, min(to, size-1) - from + 1}, true
}

// position parses a number that consists only of decimal digits. A number that overflows becomes math.MaxInt64.
func position(s string) (n int64, ok bool) {
	if s == "" || strings.Trim(s, "0123456789") != "" {
		return 0, false
	}
	n, _ = strconv.ParseInt(s, 10, 64)
	return n, true
}
