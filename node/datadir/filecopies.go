package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"

	"github.com/partstore/partstore/internal/vfs"
)

// The contents of node.json (the node's identity) and secrets.json cannot be derived from anything else in the
// data directory. Both files therefore carry a checksum, and the node keeps a copy next to each. Only Repair,
// which an operator runs, restores a file from its copy. A starting node never restores one automatically, because
// the file may have been removed on purpose.

// copied lists the files that have a copy.
var copied = []string{SecretsFile, IdentityFile}

const copySuffix = ".copy"

// copyMu prevents a file from changing while keepCopies copies it. keepCopies takes the exclusive lock. The shared
// lock is enough for writeChecked, although it writes, because its callers already serialize the writes to each
// data directory.
var copyMu sync.RWMutex

// checksumLine matches the line with the "checksum" field, which is the first JSON field of a file. The field
// holds two numbers, the CRC-32C and the length, both computed over the file with that line removed. Older
// releases ignore the field, and drop it when they write the file.
var checksumLine = regexp.MustCompile(`^\{\n(  "checksum": "([0-9a-f]{8})/([0-9]+)",\n)`)

func checksum(b []byte) string {
	return fmt.Sprintf("%08x", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// encodeChecked returns the JSON encoding of the struct v, with a checksum as the first field. An empty JSON
// object gets no checksum.
func encodeChecked(v any) ([]byte, error) {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return nil, err
	}
	b = append(b, '\n')
	fields, ok := bytes.CutPrefix(b, []byte("{\n"))
	if !ok {
		return b, nil
	}
	return fmt.Appendf(nil, "{\n  \"checksum\": \"%s/%d\",\n%s", checksum(b), len(b), fields), nil
}

var errChecksum = errors.New(`its checksum does not match (if you edited the file, delete its "checksum" line)`)

// decodeChecked parses the output of encodeChecked into v and verifies the checksum, if there is one. It skips the
// verification if the file's length differs from the recorded length. Such a file is assumed to have been edited
// by hand, because corruption is very unlikely to change the length and still leave valid JSON.
func decodeChecked(b []byte, v any) error {
	if err := json.Unmarshal(b, v); err != nil {
		return err
	}
	m := checksumLine.FindSubmatch(b)
	if m == nil {
		return nil
	}
	rest := bytes.Replace(b, m[1], nil, 1)
	if strconv.Itoa(len(rest)) == string(m[3]) && checksum(rest) != string(m[2]) {
		return errChecksum
	}
	return nil
}

// writeChecked durably writes v, with a checksum, to the named file in dir. If a backup copy of the file exists,
// writeChecked then updates that copy too.
func writeChecked(dir, name string, v any) error {
	copyMu.RLock()
	defer copyMu.RUnlock()
	b, err := encodeChecked(v)
	if err != nil {
		return err
	}
	if err := writeFile(dir, name, b); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, name+copySuffix)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if writeFile(dir, name+copySuffix, b) == nil {
		return nil
	}
	// The copy could not be updated. Remove it, because an outdated copy must never be restored. The next start
	// creates a new copy.
	if err := os.Remove(filepath.Join(dir, name+copySuffix)); err != nil {
		return err
	}
	return syncDir(dir)
}

// readIntact returns the contents of the file at path, or an error that wraps errDamaged if they do not parse or
// fail the checksum. name is IdentityFile or SecretsFile, and selects the format. path may be that file or its
// copy.
func readIntact(path, name string) ([]byte, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if name == IdentityFile {
		_, err = parseIdentity(b)
	} else {
		err = decodeChecked(b, &Secrets{})
	}
	if err != nil {
		return nil, fmt.Errorf("%s %w: %w", path, errDamaged, err)
	}
	return b, nil
}

var errDamaged = errors.New("is damaged")

// keepCopies creates or updates the copies of node.json and secrets.json.
func keepCopies(dir string) error {
	copyMu.Lock()
	defer copyMu.Unlock()
	for _, name := range copied {
		b, err := readIntact(filepath.Join(dir, name), name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if old, err := os.ReadFile(filepath.Join(dir, name+copySuffix)); err == nil && bytes.Equal(old, b) {
			continue
		}
		if err := writeFile(dir, name+copySuffix, b); err != nil {
			return err
		}
	}
	return nil
}

// hasCopy reports whether the named file has a copy that is intact, or that may be because it cannot be read.
func hasCopy(dir, name string) bool {
	_, err := readIntact(filepath.Join(dir, name+copySuffix), name)
	return err == nil || vfs.Inconclusive(err)
}

// RestoreAdvice returns a message that tells an operator how to restore the named file in dir. The name is
// IdentityFile or SecretsFile.
func RestoreAdvice(dir, name string) string {
	if !hasCopy(dir, name) {
		return "restore it from a backup of the data directory"
	}
	return "to restore it from its copy, run: " + repairCommand(dir)
}
