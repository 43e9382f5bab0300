package codec

import (
	"bytes"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// allFields has a field for each method of a Coder.
type allFields struct {
	flag  bool
	small uint8
	whole uint64
	half  uint32
	size  int64
	array [3]byte
	raw   []byte
	text  string
	when  time.Time
	some  []int
	from  Server
}

func (e *allFields) code(c *Coder) {
	c.Bool(&e.flag)
	c.Byte(&e.small)
	c.Uint(&e.whole)
	c.Uint32(&e.half)
	c.Size(&e.size)
	c.Fixed(e.array[:])
	c.Bytes(&e.raw, 10)
	c.String(&e.text, 10)
	c.Time(&e.when)
	List(c, &e.some, math.MaxInt32, func(n *int, c *Coder) { Uint(c, n, 300) })
	e.from.Code(c)
}

func sample() allFields {
	return allFields{
		true, 7, math.MaxUint64, 300, 1 << 40, [3]byte{1, 2, 3}, []byte("raw"), "text",
		time.UnixMicro(1700000000123456), []int{0, 299, 300}, Server{layout.NodeID{2}, 17},
	}
}

// FuzzCoder checks that any input is either rejected with ErrMalformed, or decodes to a value that encodes to the
// same bytes. The list has a huge limit, so the test also shows that a large length prefix causes no large
// allocation.
func FuzzCoder(f *testing.F) {
	e := sample()
	whole, err := Encode(e.code)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(whole)
	f.Add(whole[:len(whole)-1])
	f.Add(append(bytes.Clone(whole), 0))
	f.Fuzz(func(t *testing.T, b []byte) {
		var e allFields
		if err := Decode(b, e.code); err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatalf("%x: %v, want ErrMalformed", b, err)
			}
			return
		}
		again, err := Encode(e.code)
		if err != nil || !bytes.Equal(again, b) {
			t.Fatalf("%x is read as %+v, whose bytes are %x (%v)", b, e, again, err)
		}
	})
}

func TestEncodeRejectsValuesOutOfRange(t *testing.T) {
	for name, change := range map[string]func(*allFields){
		"integer": func(e *allFields) { e.some[0] = 301 },
		"bytes":   func(e *allFields) { e.raw = make([]byte, 11) },
		"text":    func(e *allFields) { e.text = "eleven char" },
		"size":    func(e *allFields) { e.size = -1 },
	} {
		e := sample()
		change(&e)
		if _, err := Encode(e.code); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v, want ErrMalformed", name, err)
		}
	}
}

func FuzzServerID(f *testing.F) {
	f.Add(Server{Node: layout.NodeID{2}, Generation: 17}.String())
	f.Fuzz(func(t *testing.T, text string) {
		s, err := ParseServer(text)
		if err == nil && s.String() != text {
			t.Fatalf("%q is read as %v", text, s)
		}
	})
}
