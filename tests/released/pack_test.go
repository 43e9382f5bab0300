package released

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// fullSize is the archive record that holds the length of a file whose trailing zeros were left out. Otherwise,
// preallocated space would make up most of the archive.
const fullSize = "PARTSTORE.size"

// pack writes a directory to a compressed archive.
func pack(dir, archive string) (err error) {
	var b bytes.Buffer
	compressed, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return err
	}
	out := tar.NewWriter(compressed)
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		if d.IsDir() {
			return out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: filepath.ToSlash(name), Mode: 0o700})
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		kept := bytes.TrimRight(content, "\x00")
		h := &tar.Header{Name: filepath.ToSlash(name), Mode: 0o600, Size: int64(len(kept)), PAXRecords: map[string]string{fullSize: strconv.Itoa(len(content))}}
		if err := out.WriteHeader(h); err != nil {
			return err
		}
		_, err = out.Write(kept)
		return err
	})
	if err := errors.Join(err, out.Close(), compressed.Close()); err != nil {
		return err
	}
	return os.WriteFile(archive, b.Bytes(), 0o600)
}

// unpack makes a directory of an archive.
func unpack(archive, dir string) error {
	f, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	compressed, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	in := tar.NewReader(compressed)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		if strings.HasSuffix(h.Name, "/") || h.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o700)
		} else {
			err = unpackFile(in, h, path)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", h.Name, err)
		}
	}
}

func unpackFile(in io.Reader, h *tar.Header, path string) error {
	size, err := strconv.ParseInt(h.PAXRecords[fullSize], 10, 64)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, in)
	return errors.Join(err, f.Truncate(size), f.Close())
}
