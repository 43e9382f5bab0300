package checksum

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/partstore/partstore/internal/test/testrand"
)

func TestSums(t *testing.T) {
	tests := []struct {
		input string
		want  map[Algorithm]string
	}{
		{"", map[Algorithm]string{CRC32: "AAAAAA==", CRC32C: "AAAAAA==", CRC64NVME: "AAAAAAAAAAA=", SHA1: "2jmj7l5rSw0yVb/vlWAYkK/YBwk=",
			MD5: "1B2M2Y8AsgTpgAmY7PhCfg==", SHA256: "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=",
			SHA512:   "z4PhNX7vuL3xVChQ1m2AB9Yg5AULVxXcg/SpIdNs6c5H0NE8XYXysP+DGNKHfuwvY7kxvUdBeoGlODJ6+SfaPg==",
			XXHASH64: "70bbN1HY6Zk=", XXHASH3: "LQaABTjTlMI=", XXHASH128: "maoG0wFHmNhgAcMkRo1Jfw=="}},
		{"hello", map[Algorithm]string{CRC32: "NhCmhg==", CRC32C: "mnG7TA==", CRC64NVME: "M3eFcAZSQlc=", SHA1: "qvTGHdzF6KLavt4PO0gs2a6pQ00=",
			MD5: "XUFAKrxLKna5cZ2REBfFkg==", SHA256: "LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=",
			SHA512:   "m3HSJL1i83hdltRq0+o9czGb+8KJDKra4t/3JRlnPKcjI8PZm6XBHXx6zG4UuMXaDEZjR1wuXDre9G9zvN7AQw==",
			XXHASH64: "JseCfYifbaM=", XXHASH3: "lVXoVVxi3P0=", XXHASH128: "tenBrQcbPn/Hec+qXlI4GA=="}},
		{"123456789", map[Algorithm]string{CRC32: "y/Q5Jg==", CRC32C: "4waSgw==", CRC64NVME: "rosUhgp5mIg=", SHA1: "98O8HYCOBHMq32eZZczDTKeuNEE=",
			MD5: "JfnnlDI7RTiF9RgfG2JNCw==", SHA256: "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
			SHA512:   "2eZ2LdHI6vbWGzxhkvxAjU1tXxF20MKRabwk5xw/J0rSf81YEbMT1oH35V7ALXPUmclUVba1u1A6z1dPuo/+hQ==",
			XXHASH64: "jLhB20DmroM=", XXHASH3: "ctyxi2ehff8=", XXHASH128: "MxGUd+3l3NXpcWQnaB1YYA=="}},
	}
	for _, tc := range tests {
		for a := CRC32; a.Known(); a++ {
			h := a.New()
			io.WriteString(h, tc.input)
			if got := Encode(h.Sum(nil)); got != tc.want[a] {
				t.Errorf("%v of %q = %s, want %s", a, tc.input, got, tc.want[a])
			}
			if sum, ok := a.Decode(tc.want[a]); !ok || !bytes.Equal(sum, h.Sum(nil)) {
				t.Errorf("%v: Decode(%q) = %x, %v", a, tc.want[a], sum, ok)
			}
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	for _, text := range []string{"", "NhCmhg", "NhCmhh==", "M3eFcAZSQlc=", "3610a686"} {
		if sum, ok := CRC32.Decode(text); ok {
			t.Errorf("Decode(%q) = %x", text, sum)
		}
	}
}

func TestParse(t *testing.T) {
	for a := CRC32; a.Known(); a++ {
		for _, name := range []string{a.String(), strings.ToLower(a.String())} {
			if got, ok := Parse(name); !ok || got != a {
				t.Errorf("Parse(%q) = %v, %v", name, got, ok)
			}
		}
	}
	for _, name := range []string{"", "CRC", "XXHASH32"} {
		if got, ok := Parse(name); ok {
			t.Errorf("Parse(%q) = %v", name, got)
		}
	}
}

func sumOf(a Algorithm, b []byte) []byte {
	h := a.New()
	h.Write(b)
	return h.Sum(nil)
}

func TestObjectsOfParts(t *testing.T) {
	parts := []Part{{sumOf(CRC32, []byte("hello")), 5}, {sumOf(CRC32, []byte("world")), 5}}
	if got := Encode(CRC32.Composite(parts)); got != "wpn7tg==" {
		t.Errorf("composite %s", got)
	}
	if got := Encode(CRC32.FullObject(parts)); got != "+esgrQ==" {
		t.Errorf("full object %s", got)
	}
}

// The checksum of an object is the same however it is cut.
func TestFullObjectIsThatOfAllBytes(t *testing.T) {
	random := testrand.New(t)
	for range 200 {
		whole := make([]byte, random.IntN(20000))
		for i := range whole {
			whole[i] = byte(random.Uint32())
		}
		var cuts [][]byte
		for rest := whole; len(rest) > 0; {
			n := min(len(rest), random.IntN(5000))
			cuts, rest = append(cuts, rest[:n]), rest[n:]
		}
		for a := CRC32; a.Known(); a++ {
			if !a.HasFullObject() {
				continue
			}
			var parts []Part
			for _, cut := range cuts {
				parts = append(parts, Part{sumOf(a, cut), int64(len(cut))})
			}
			if got, want := a.FullObject(parts), sumOf(a, whole); !bytes.Equal(got, want) {
				t.Fatalf("%v of %d bytes in %d parts: %x, want %x", a, len(whole), len(parts), got, want)
			}
		}
	}
}

func TestReader(t *testing.T) {
	wrong := errors.New("wrong")
	payload := bytes.Repeat([]byte("hello"), 1000)
	for _, result := range []error{nil, wrong} {
		var sum []byte
		r := NewReader(iotest.HalfReader(bytes.NewReader(payload)), CRC64NVME, func(s []byte) error {
			sum = s
			return result
		})
		got, err := io.ReadAll(r)
		if !bytes.Equal(got, payload) || !errors.Is(err, result) || !bytes.Equal(sum, sumOf(CRC64NVME, payload)) {
			t.Errorf("%d bytes, %v, checksum %x", len(got), err, sum)
		}
	}
	broken := NewReader(iotest.TimeoutReader(iotest.OneByteReader(bytes.NewReader(payload))), CRC32, func([]byte) error {
		t.Error("a broken payload was checked")
		return nil
	})
	if _, err := io.ReadAll(broken); !errors.Is(err, iotest.ErrTimeout) {
		t.Errorf("a broken source: %v", err)
	}
}

func BenchmarkFullObject(b *testing.B) {
	parts := make([]Part, 10000)
	for i := range parts {
		parts[i] = Part{make([]byte, 8), int64(8<<20 + i)}
	}
	for b.Loop() {
		CRC64NVME.FullObject(parts)
	}
}

func BenchmarkSum(b *testing.B) {
	block := make([]byte, 64<<10)
	for a := CRC32; a.Known(); a++ {
		b.Run(a.String(), func(b *testing.B) {
			b.SetBytes(int64(len(block)))
			h := a.New()
			for b.Loop() {
				h.Write(block)
			}
		})
	}
}
