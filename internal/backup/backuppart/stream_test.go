package backuppart

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func headerOf(data []byte) Header {
	return Header{Ref{Upload: layout.UploadID{1}, Number: 2, Size: int64(len(data)), ID: ID{3}}, []byte("label")}
}

func streamOf(parts ...[]byte) []byte {
	return writeStream(parts, func(w *Writer, data []byte) { w.End(sha256.Sum256(data)) })
}

func streamWithCRCs(parts ...[]byte) []byte {
	return writeStream(parts, func(w *Writer, data []byte) { w.EndWithCRC(crc32.ChecksumIEEE(data)) })
}

func writeStream(parts [][]byte, end func(w *Writer, data []byte)) []byte {
	var out bytes.Buffer
	w := NewWriter(&out)
	for _, data := range parts {
		w.Begin(headerOf(data))
		w.Write(data)
		end(w, data)
	}
	w.Close()
	return out.Bytes()
}

func TestTheStreamFormatIsStable(t *testing.T) {
	const want = "50330000000100000000000000000000000000000002000300000000000000030000000000000000000000000000006c6162656cc83ffc87" +
		"4403000000616263" +
		"5320000000ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad" +
		"4500000000"
	if got := fmt.Sprintf("%x", streamOf([]byte("abc"))); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	const wantEnd = "4403000000616263" + "4304000000c2412435" + "4500000000"
	if got := fmt.Sprintf("%x", streamWithCRCs([]byte("abc"))); !strings.HasSuffix(got, wantEnd) {
		t.Errorf("got %s, want it to end with %s", got, wantEnd)
	}
}

func TestPartsOfAnySizeArrive(t *testing.T) {
	checkPartsArrive(t, streamOf)
	checkPartsArrive(t, streamWithCRCs)
}

func checkPartsArrive(t *testing.T, encode func(...[]byte) []byte) {
	parts := [][]byte{{7}, {}, bytes.Repeat([]byte("abc"), maxDataSize), make([]byte, maxDataSize)}
	r := NewReader(bytes.NewReader(encode(parts...)))
	for i, want := range parts {
		h, err := r.Next()
		if err != nil || h.Ref != headerOf(want).Ref || string(h.Label) != "label" {
			t.Fatalf("header %d: %+v, %v", i, h, err)
		}
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) || r.Sum() != sha256.Sum256(want) {
			t.Errorf("part %d: %d bytes, want %d: %v", i, len(got), len(want), err)
		}
	}
	if _, err := r.Next(); err != io.EOF {
		t.Errorf("after the last part: %v", err)
	}
}

func TestAFailureSpoilsOnlyItsPart(t *testing.T) {
	data := []byte("content")
	for _, sent := range []int{0, 3, len(data)} {
		for _, want := range []Failure{{true, "gone"}, {false, "later"}} {
			var out bytes.Buffer
			w := NewWriter(&out)
			w.Begin(headerOf(data))
			w.Write(data[:sent])
			w.Fail(&want)
			w.Flush()
			out.Write(streamOf([]byte("skipped"), data))

			r := NewReader(&out)
			r.Next()
			var got *Failure
			if _, err := io.ReadFull(r, make([]byte, len(data))); !errors.As(err, &got) || *got != want {
				t.Errorf("after %d bytes: %v, want %+v", sent, err, want)
			}
			r.Next()
			r.Next()
			if last, err := io.ReadAll(r); err != nil || !bytes.Equal(last, data) {
				t.Errorf("a later part: %q, %v", last, err)
			}
		}
	}
}

// A caller that reads exactly the size of a part never sees its end.
func TestADamagedPartNeverArrivesInFull(t *testing.T) {
	data := []byte("content")
	checkDamageIsFound(t, data, streamOf(data))
	checkDamageIsFound(t, data, streamWithCRCs(data))
}

func checkDamageIsFound(t *testing.T, data, stream []byte) {
	for at := range stream {
		flipped := bytes.Clone(stream)
		flipped[at] ^= 1
		for _, bad := range [][]byte{flipped, stream[:at]} {
			r := NewReader(bytes.NewReader(bad))
			_, err := r.Next()
			if err == nil {
				_, err = io.ReadFull(r, make([]byte, len(data)))
			}
			if err == nil && at >= len(stream)-recordHeadSize {
				_, err = r.Next()
			}
			if err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("damage at byte %d of %d: %v", at, len(bad), err)
			}
		}
	}
}

func FuzzPartStream(f *testing.F) {
	f.Add(streamOf([]byte("one"), nil, []byte("three")))
	f.Add(streamWithCRCs([]byte("one"), nil))
	f.Fuzz(func(t *testing.T, stream []byte) {
		r := NewReader(bytes.NewReader(stream))
		for h, err := r.Next(); err == nil; h, err = r.Next() {
			data, err := io.ReadAll(r)
			sum := sha256.Sum256(data)
			crc := binary.LittleEndian.AppendUint32(nil, crc32.ChecksumIEEE(data))
			hasChecksum := bytes.Contains(stream, sum[:]) || bytes.Contains(stream, crc)
			if err == nil && (int64(len(data)) != h.Size || !hasChecksum) {
				t.Errorf("accepted %d bytes as %+v", len(data), h)
			}
		}
	})
}
