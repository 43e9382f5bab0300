package zipstream

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestNamesAreSafeAndUnique(t *testing.T) {
	names, long := NewNames(), strings.Repeat("é", 200)
	for _, c := range [][2]string{
		{"docs/日本 1.txt", "docs/日本 1.txt"}, {".profile", ".profile"}, {"console.log", "console.log"},
		{"../../x", "__/__/x"}, {"/etc//./x", "_/etc/_/_/x"}, {`C:\..\x`, "C__.._x"}, {"a\r\n\u202e*", "a____"},
		{"nul/COM1 .tar.gz", "_nul/_COM1 .tar.gz"}, {"end. /end.", "end__/end_"}, {"data/", "data/_"},
		{"a.txt", "a.txt"}, {"A.TXT", "A (2).TXT"}, {"a (2).txt", "a (2) (2).txt"}, {"A.txt", "A (3).txt"},
		{"é", "é"}, {"e\u0301", "e\u0301 (2)"}, {"DOCS/日本 1.txt", "DOCS/日本 1 (2).txt"},
		{"f", "f"}, {"f/1", "f (2)/1"}, {"F", "F (3)"}, {"f/2", "f (2)/2"}, {"Docs", "Docs (2)"},
		{long + "1.jpg", long[:250] + ".jpg"}, {long + "2.jpg", long[:246] + " (2).jpg"},
	} {
		if got := names.File(c[0]); got != c[1] {
			t.Errorf("%q became %q, want %q", c[0], got, c[1])
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const hole = 1 << 20

// sparseFile skips writes of the size hole, which are all zeros.
type sparseFile struct{ file *os.File }

func (f sparseFile) Write(p []byte) (int, error) {
	if len(p) != hole {
		return f.file.Write(p)
	}
	_, err := f.file.Seek(hole, io.SeekCurrent)
	return hole, err
}

func TestOtherReadersOpenTheArchive(t *testing.T) {
	testtier.Gate(t)
	for name, c := range map[string]struct{ holes, files int }{"small": {1, 2}, "many entries": {0, 66000}, "above 4 GiB": {4097, 2}} {
		t.Run(name, func(t *testing.T) {
			file, err := os.Create(filepath.Join(t.TempDir(), "a.zip"))
			must(t, err)
			defer file.Close()
			w, zeros, modified := NewWriter(sparseFile{file}), make([]byte, hole), time.Unix(1700000001, 0)
			must(t, w.Create("zeros", uint64(c.holes)*hole, modified))
			for range c.holes {
				w.Write(zeros)
			}
			must(t, w.Create("é/", 0, modified))
			for i := range c.files {
				must(t, w.Create(fmt.Sprint("é/", i), 4, modified))
				io.WriteString(w, "data")
			}
			must(t, w.Close())
			r, err := zip.OpenReader(file.Name())
			must(t, err)
			defer r.Close()
			if first := r.File[0]; len(r.File) != c.files+2 || first.UncompressedSize64 != uint64(c.holes)*hole ||
				!first.Modified.Equal(modified) || !r.File[1].Mode().IsDir() || r.File[1].NonUTF8 {
				t.Errorf("%d entries, starting with %+v and %+v", len(r.File), first, r.File[1])
			}
			if _, err := exec.LookPath("unzip"); err != nil {
				t.Skip("SKIPPED: unzip is not installed")
			}
			if out, err := exec.Command("unzip", "-p", file.Name(), "-x", "zeros").CombinedOutput(); err != nil || string(out) != strings.Repeat("data", c.files) {
				t.Errorf("unzip: %v: %.500s", err, out)
			}
		})
	}
}

func TestIncompleteArchiveDoesNotOpen(t *testing.T) {
	var inner, outer bytes.Buffer
	must(t, zip.NewWriter(&inner).Close())
	w := NewWriter(&outer)
	must(t, w.Create("inner.zip", uint64(inner.Len())+1, time.Time{}))
	w.Write(inner.Bytes())
	if err := w.Close(); !errors.Is(err, ErrWrongSize) {
		t.Errorf("Close: %v", err)
	}
	w.Abort()
	if _, err := zip.NewReader(bytes.NewReader(outer.Bytes()), int64(outer.Len())); err == nil {
		t.Error("the archive opens")
	}
}
