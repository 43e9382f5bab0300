package signature

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

// query is the parameters of a request, sorted.
type query []param

// param is one parameter, encoded as clients do it before they sign. Only a plus is
// left: it may stand for itself or for a blank.
type param struct{ name, value string }

func parseQuery(raw string) (query, error) {
	if strings.Count(raw, "&") >= maxNames {
		return nil, refuse(InvalidArgument, "The request has more than %d query parameters", maxNames)
	}
	var q query
	for text := range strings.SplitSeq(raw, "&") {
		if text != "" {
			name, value, _ := strings.Cut(text, "=")
			q = append(q, param{encode(name, "+"), encode(value, "+")})
		}
	}
	slices.SortFunc(q, func(a, b param) int {
		return cmp.Or(strings.Compare(a.name, b.name), strings.Compare(a.value, b.value))
	})
	return q, nil
}

// size is how long the canonical form may be.
func (q query) size() (n int) {
	for _, p := range q {
		n += len("=&") + len(p.name) + len(p.value) + 2*strings.Count(p.name, "+") + 2*strings.Count(p.value, "+")
	}
	return n
}

// canonical appends the parameters that are signed, with what a plus stands for.
func (q query) canonical(text []byte, plus string) []byte {
	first := true
	for _, p := range q {
		if p.name == "X-Amz-Signature" {
			continue
		}
		if !first {
			text = append(text, '&')
		}
		first = false
		text = append(appendReplaced(text, p.name, plus), '=')
		text = appendReplaced(text, p.value, plus)
	}
	return text
}

// appendReplaced appends s with something else for each plus.
func appendReplaced(text []byte, s, plus string) []byte {
	for {
		before, after, found := strings.Cut(s, "+")
		text = append(text, before...)
		if !found {
			return text
		}
		text, s = append(text, plus...), after
	}
}

// lookup returns the decoded value of a parameter whose name needs no encoding.
func (q query) lookup(name string) (string, bool) {
	for _, p := range q {
		if p.name == name {
			return decode(p.value), true
		}
	}
	return "", false
}

func (q query) get(name string) string {
	value, _ := q.lookup(name)
	return value
}

func (q query) has(name string) bool {
	_, ok := q.lookup(name)
	return ok
}

// decode reverses encode.
func decode(s string) string {
	s, err := url.PathUnescape(s)
	if err != nil {
		panic(err) // encode wrote it
	}
	return s
}

// encode percent-encodes all but letters, digits, "-._~" and what is to be kept.
// What is encoded already stays so, in one spelling.
func encode(s, keep string) string {
	plain := func(c byte) bool {
		return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' ||
			c == '-' || c == '.' || c == '_' || c == '~' || strings.IndexByte(keep, c) >= 0
	}
	size := len(s)
	for _, c := range []byte(s) {
		if !plain(c) && c != '%' {
			size += 2
		}
	}
	if size == len(s) && !strings.Contains(s, "%") {
		return s
	}
	const digits = "0123456789ABCDEF"
	var b strings.Builder
	b.Grow(size)
	for i := 0; i < len(s); i++ {
		c := s[i]
		raw := true
		if c == '%' && i+2 < len(s) {
			if high, low := unhex(s[i+1]), unhex(s[i+2]); high >= 0 && low >= 0 {
				c, raw = byte(high<<4|low), false
				i += 2
			}
		}
		if plain(c) && (raw || c != '+') {
			b.WriteByte(c)
		} else {
			b.WriteByte('%')
			b.WriteByte(digits[c>>4])
			b.WriteByte(digits[c&15])
		}
	}
	return b.String()
}

// unhex returns the value of a hexadecimal digit, or -1.
func unhex(c byte) int {
	switch {
	case c >= '0' && c <= '9':
		return int(c - '0')
	case c >= 'a' && c <= 'f':
		return int(c-'a') + 10
	case c >= 'A' && c <= 'F':
		return int(c-'A') + 10
	}
	return -1
}
