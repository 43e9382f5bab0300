package chunked

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/frugal"
	"github.com/partstore/partstore/internal/test/testrand"
)

const crc32c = "x-amz-checksum-crc32c"

// form returns what a request in one of the three forms says of its body, with a
// chain of its own each time.
func form(content string) signature.Body {
	r, err := http.NewRequest(http.MethodPut, "http://s3.amazonaws.com/examplebucket/chunkObject.txt", nil)
	if err != nil {
		panic(err)
	}
	s := signature.Signer{AccessKeyID: "AKIAIOSFODNN7EXAMPLE", Secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", Region: "us-east-1"}
	r.Header.Set("Content-Encoding", "aws-chunked")
	r.Header.Set("X-Amz-Decoded-Content-Length", "66560")
	r.Header.Set("X-Amz-Storage-Class", "REDUCED_REDUNDANCY")
	if content == signature.SignedChunksTrailer {
		r.Header.Set("X-Amz-Trailer", crc32c)
	} else {
		r.Header.Set("Content-Length", "66824")
	}
	chain := s.Sign(r, content, time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC))
	if content == signature.UnsignedChunksTrailer {
		chain = nil
	}
	return signature.Body{Chunked: true, Trailer: content != signature.SignedChunks, Chain: chain}
}

// encode writes a payload as clients do, with the line of the trailer if there is one.
func encode(form signature.Body, payload []byte, size int, trailer, feed string) []byte {
	var b bytes.Buffer
	for last := false; !last; {
		data := payload[:min(size, len(payload))]
		payload, last = payload[len(data):], len(data) == 0
		fmt.Fprintf(&b, "%x", len(data))
		if form.Chain != nil {
			fmt.Fprintf(&b, ";chunk-signature=%s", form.Chain.Chunk(sha256.Sum256(data)))
		}
		fmt.Fprintf(&b, "\r\n%s", data)
		if !last {
			b.WriteString("\r\n")
		}
	}
	if trailer != "" {
		b.WriteString(trailer + feed)
		if form.Chain != nil {
			fmt.Fprintf(&b, "x-amz-trailer-signature:%s\r\n", form.Chain.Trailer(sha256.Sum256([]byte(trailer+"\n"))))
		}
	}
	b.WriteString("\r\n")
	return b.Bytes()
}

// kind is one of the three forms, with the trailer it has here.
type kind struct{ content, trailer, value string }

var kinds = []kind{
	{signature.SignedChunks, "", ""},
	{signature.SignedChunksTrailer, crc32c, "sOO8/Q=="},
	{signature.UnsignedChunksTrailer, crc32c, "sOO8/Q=="},
}

// line is the trailer, or empty.
func (k kind) line() string {
	if k.trailer == "" {
		return ""
	}
	return k.trailer + ":" + k.value
}

// The bodies of Amazon's documents, whose signatures are known.
func TestVectors(t *testing.T) {
	a := bytes.Repeat([]byte("a"), 66560)
	signed := "10000;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648\r\n" + string(a[:65536]) +
		"\r\n400;chunk-signature=0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497\r\n" + string(a[:1024]) +
		"\r\n0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9\r\n\r\n"
	trailing := "10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2\r\n" + string(a[:65536]) +
		"\r\n400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7\r\n" + string(a[:1024]) +
		"\r\n0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n" +
		crc32c + ":sOO8/Q==\n\r\nx-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n"
	tests := []struct {
		name, content, body string
		trailer, value      string
		want                string
	}{
		{"N", signature.SignedChunks, signed, "", "", string(a)},
		{"O", signature.SignedChunksTrailer, trailing, crc32c, "sOO8/Q==", string(a)},
		{"O with usual line breaks", signature.SignedChunksTrailer, strings.Replace(trailing, "\n\r\nx-amz-t", "\r\nx-amz-t", 1), crc32c, "sOO8/Q==", string(a)},
		{"P", signature.UnsignedChunksTrailer, "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", "x-amz-checksum-crc32", "NhCmhg==", "hello"},
		{"P by minio-go", signature.UnsignedChunksTrailer, "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\n\r\n\r\n", "x-amz-checksum-crc32", "NhCmhg==", "hello"},
		{"P without a trailer", signature.UnsignedChunksTrailer, "5\r\nhello\r\n0\r\n\r\n", "", "", "hello"},
		{"nothing", signature.UnsignedChunksTrailer, "0\r\n\r\n", "", "", ""},
	}
	for _, tc := range tests {
		r := NewReader(strings.NewReader(tc.body), form(tc.content), int64(len(tc.want)), tc.trailer)
		got, err := io.ReadAll(r)
		if err != nil || string(got) != tc.want || r.Trailer() != tc.value {
			t.Errorf("%s: %d bytes, %v, trailer %q", tc.name, len(got), err, r.Trailer())
		}
	}
}

// A payload is decoded correctly for any chunk and read sizes, with or without a declared length.
func TestWhatIsEncodedIsRead(t *testing.T) {
	random := testrand.New(t)
	for range 300 {
		k := kinds[random.IntN(len(kinds))]
		payload := make([]byte, random.IntN(40000))
		for i := range payload {
			payload[i] = byte(random.Uint32())
		}
		body := encode(form(k.content), payload, 1+random.IntN(20000), k.line(), []string{"\n", "\r\n"}[random.IntN(2)])
		src := []io.Reader{bytes.NewReader(body), iotest.HalfReader(bytes.NewReader(body)), iotest.DataErrReader(bytes.NewReader(body))}[random.IntN(3)]
		size := []int64{-1, int64(len(payload))}[random.IntN(2)]
		r := NewReader(src, form(k.content), size, k.trailer)
		if err := iotest.TestReader(r, payload); err != nil || r.Trailer() != k.value {
			t.Fatalf("%s, %d bytes, announced %d: %v, trailer %q", k.content, len(payload), size, err, r.Trailer())
		}
		if k.content != signature.UnsignedChunksTrailer && r.Sums().MD5 != md5.Sum(payload) {
			t.Fatalf("%s, %d bytes: MD5 %x", k.content, len(payload), r.Sums().MD5)
		}
	}
}

// Once the announced length has been read, the whole body is verified.
func TestNothingGoodIsCutOff(t *testing.T) {
	payload := []byte(strings.Repeat("some text ", 50))
	for _, k := range kinds {
		body := encode(form(k.content), payload, 200, k.line(), "\r\n")
		for n := range body {
			r := NewReader(bytes.NewReader(body[:n]), form(k.content), int64(len(payload)), k.trailer)
			got, err := io.ReadFull(r, make([]byte, len(payload)))
			if err == nil {
				t.Errorf("%s cut at %d of %d: %d bytes of payload", k.content, n, len(body), got)
			}
			if _, again := r.Read(make([]byte, 1)); !errors.Is(again, ErrIncomplete) {
				t.Errorf("%s cut at %d of %d: %v", k.content, n, len(body), again)
			}
		}
	}
}

// A changed byte is noticed wherever a signature covers it.
func TestSignaturesCoverEveryByte(t *testing.T) {
	payload := []byte(strings.Repeat("some text ", 50))
	for _, k := range kinds[:2] {
		body := encode(form(k.content), payload, 200, k.line(), "\r\n")
		for i := range body {
			changed := bytes.Clone(body)
			changed[i] ^= 1
			got, err := io.ReadAll(NewReader(bytes.NewReader(changed), form(k.content), int64(len(payload)), k.trailer))
			if err == nil {
				t.Errorf("%s with %q for %q at %d: %d bytes", k.content, changed[i], body[i], i, len(got))
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	const unsigned = signature.UnsignedChunksTrailer
	zero := strings.Repeat("0", 64)
	tests := []struct {
		name, content, body string
		size                int64
		trailer             string
		want                error
	}{
		{"no digits", unsigned, "\r\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"a sign", unsigned, "+5\r\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"a blank", unsigned, "5 \r\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"17 digits", unsigned, "00000000000000005\r\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"more than announced", unsigned, "6\r\nhello!\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"more than announced, in two", unsigned, "5\r\nhello\r\n1\r\n!\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"more than any", unsigned, "5\r\nhello\r\nffffffffffffffff\r\n", -1, "", ErrMalformed},
		{"more than any, in two", unsigned, "5\r\nhello\r\n7fffffffffffffff\r\n", -1, "", ErrMalformed},
		{"less than announced", unsigned, "4\r\nhell\r\n0\r\n\r\n", 5, "", ErrIncomplete},
		{"a chunk longer than its size", unsigned, "4\r\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"a line feed alone", unsigned, "5\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"an endless head", unsigned, strings.Repeat("0", 5000), 5, "", ErrMalformed},
		{"another request behind the end", unsigned, "5\r\nhello\r\n0\r\n\r\nGET / HTTP/1.1\r\n\r\n", 5, "", ErrMalformed},
		{"a line break behind the end", signature.SignedChunks, string(encode(form(signature.SignedChunks), nil, 1, "", "")) + "\r\n", 0, "", ErrMalformed},
		{"a missing trailer", unsigned, "5\r\nhello\r\n0\r\n\r\n", 5, crc32c, ErrTrailer},
		{"another trailer", unsigned, "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", 5, crc32c, ErrTrailer},
		{"a trailer nobody announced", unsigned, "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", 5, "", ErrTrailer},
		{"two trailers", unsigned, "0\r\n" + crc32c + ":AAAAAA==\r\nx-amz-meta-k:v\r\n\r\n", 0, crc32c, ErrTrailer},
		{"a missing signature", signature.SignedChunks, "5\r\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"a short signature", signature.SignedChunks, "5;chunk-signature=00\r\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"a wrong signature", signature.SignedChunks, "5;chunk-signature=" + zero + "\r\nhello\r\n0;chunk-signature=" + zero + "\r\n\r\n", 5, "", signature.SignatureDoesNotMatch},
		{"a wrong last signature", signature.SignedChunks, "0;chunk-signature=" + zero + "\r\n\r\n", 0, "", signature.SignatureDoesNotMatch},
		{"a signature nobody announced", unsigned, "5;chunk-signature=" + zero + "\r\nhello\r\n0\r\n\r\n", 5, "", ErrMalformed},
		{"an unsigned trailer", signature.SignedChunksTrailer,
			string(encode(form(signature.SignedChunksTrailer), nil, 1, "", "")) + crc32c + ":AAAAAA==\r\n\r\n\r\n", 0, crc32c, ErrTrailer},
	}
	for _, tc := range tests {
		r := NewReader(strings.NewReader(tc.body), form(tc.content), tc.size, tc.trailer)
		if got, err := io.ReadAll(r); !errors.Is(err, tc.want) {
			t.Errorf("%s: %q, %v, want %v", tc.name, got, err, tc.want)
		}
	}
}

func TestErrorsOfTheSourceArePassedOn(t *testing.T) {
	broken := errors.New("broken")
	for _, text := range []string{"", "5", "5\r\nhel", "5\r\nhello", "5\r\nhello\r\n0\r\n", "5\r\nhello\r\n0\r\n\r\n"} {
		src := io.MultiReader(strings.NewReader(text), iotest.ErrReader(broken))
		if got, err := io.ReadAll(NewReader(src, form(signature.UnsignedChunksTrailer), 5, "")); !errors.Is(err, broken) {
			t.Errorf("after %q: %q, %v", text, got, err)
		}
	}
}

// Whatever is read without an error is what the encoding of it holds.
func FuzzReader(f *testing.F) {
	for i, k := range kinds {
		f.Add(encode(form(k.content), []byte("hello"), 3, k.line(), "\r\n"), int64(5), uint8(i))
	}
	f.Add([]byte("1\r\na\r\n1\r\nb\r\n0\r\n"+crc32c+":\n\r\n\r\n"), int64(-1), uint8(2))
	f.Add([]byte("ffffffffffffffff\r\n"), int64(-1), uint8(2))
	f.Fuzz(func(t *testing.T, body []byte, size int64, i uint8) {
		k := kinds[int(i)%len(kinds)]
		size = max(size, -1)
		var got []byte
		var err error
		var r *Reader
		chains := make([]signature.Body, 5) // as many as Check may read with
		for i := range chains {
			chains[i] = form(k.content)
		}
		try := 0
		frugal.Check(t, len(body), frugal.Base, func() {
			r = NewReader(bytes.NewReader(body), chains[try], size, k.trailer)
			try++
			got, err = io.ReadAll(r)
		})
		if err != nil {
			return
		}
		if size >= 0 && int64(len(got)) != size || len(got) > len(body) {
			t.Errorf("%d bytes of %d, in a body of %d", len(got), size, len(body))
		}
		k.value = r.Trailer()
		again := encode(form(k.content), got, 1<<20, k.line(), "\r\n")
		r = NewReader(bytes.NewReader(again), form(k.content), int64(len(got)), k.trailer)
		if back, err := io.ReadAll(r); err != nil || !bytes.Equal(back, got) || r.Trailer() != k.value {
			t.Errorf("%q encoded again is %q, %v", got, back, err)
		}
	})
}

func BenchmarkReader(b *testing.B) {
	payload := make([]byte, 5<<20)
	for _, k := range kinds {
		body := encode(form(k.content), payload, 64<<10, k.line(), "\r\n")
		b.Run(k.content, func(b *testing.B) {
			b.SetBytes(int64(len(payload)))
			b.ReportAllocs()
			buf := make([]byte, 256<<10)
			for b.Loop() {
				r := NewReader(bytes.NewReader(body), form(k.content), int64(len(payload)), k.trailer)
				if n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{r}, buf); err != nil || n != int64(len(payload)) {
					b.Fatal(n, err)
				}
			}
		})
	}
}
