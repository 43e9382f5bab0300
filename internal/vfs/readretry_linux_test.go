package vfs

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestADirectReadReturnsWhatACachedReadDoes(t *testing.T) {
	testtier.Gate(t)
	content := make([]byte, 3*directReadBytes+100)
	rand.Read(content)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(content); err != nil {
		t.Fatal(err)
	}
	for _, off := range []int64{0, 1, Align, Align + 7, int64(len(content)) - 5, int64(len(content))} {
		for _, length := range []int{1, Align, 2*directReadBytes + 3, len(content) + 1} {
			want, got := make([]byte, length), make([]byte, length)
			wantN, wantErr := bytes.NewReader(content).ReadAt(want, off)
			n, err := (&osFile{File: f}).readDirect(got, off)
			if errors.Is(err, syscall.EINVAL) && off == 0 && length == 1 {
				t.Skip("SKIPPED: the temporary directory has no direct I/O")
			}
			if n != wantN || !errors.Is(err, wantErr) || !bytes.Equal(got, want) {
				t.Errorf("%d bytes at %d: read %d, %v; want %d, %v", length, off, n, err, wantN, wantErr)
			}
		}
	}
}
