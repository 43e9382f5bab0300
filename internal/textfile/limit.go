package textfile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
)

// MaxMiB limits settings files, secrets, certificates and other hand-written files.
const MaxMiB = 4

// ReadBytes returns the contents of a file, pipe or device. It fails as soon as they exceed limitMiB.
func ReadBytes(path string, limitMiB int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	limit := limitMiB << 20
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > limit {
		return nil, tooLarge(path, limitMiB)
	}
	b, err := io.ReadAll(io.LimitReader(f, limit+1))
	if int64(len(b)) > limit {
		return nil, tooLarge(path, limitMiB)
	}
	return b, err
}

func tooLarge(path string, limitMiB int64) error {
	return &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("the file is larger than the limit of %d MiB; check the path", limitMiB)}
}
