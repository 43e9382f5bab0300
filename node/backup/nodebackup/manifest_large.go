package nodebackup

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
)

// largeManifest is the size above which a manifest is verified as a stream before it gets any memory.
const largeManifest = 4 << 20

func readManifestText(path string) ([]byte, error) {
	if size := fileSize(path); size > largeManifest && size <= maxManifestBytes {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		if err := checkLargeManifest(f); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return readSmallFile(path, maxManifestBytes)
}

// checkLargeManifest relies on the form in which every release has encoded a checkedManifest.
func checkLargeManifest(file io.Reader) error {
	const headBytes = len(`{"sha256":"","backup":`) + 2*sha256.Size
	r, sum := bufio.NewReaderSize(io.LimitReader(file, maxManifestBytes), 1<<20), sha256.New()
	peeked, err := r.Peek(headBytes)
	if err != nil && err != io.EOF {
		return err
	}
	head := string(peeked)
	_, _ = r.Discard(len(head))
	for {
		b, err := r.Peek(r.Size())
		if err != nil && err != io.EOF {
			return err
		}
		body := b[:max(0, len(b)-1)] // the last byte of the file closes the outer object
		sum.Write(body)
		if err == io.EOF {
			break
		}
		_, _ = r.Discard(len(body)) // it is buffered
	}
	if head != `{"sha256":"`+hex.EncodeToString(sum.Sum(nil))+`","backup":` {
		return fmt.Errorf("%w: wrong checksum", ErrDamaged)
	}
	return nil
}
