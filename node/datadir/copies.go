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
)

// Nothing else in a data directory can replace node.json or secrets.json. So both carry a
// checksum, and a running node keeps a copy of each. A copy is used only by Repair: a file
// may have been removed on purpose.

// copied are the files that have a copy.
var copied = []string{SecretsFile, IdentityFile}

const copySuffix = ".copy"

// copying keeps a file from changing while keepCopies copies it. Writers share the lock:
// a node orders its own writes.
var copying sync.RWMutex

// checksumLine is the first field of a file. It holds the CRC-32C and the length of the
// file without this line. Older programs ignore it, and drop it when they write the file.
var checksumLine = regexp.MustCompile(`^\{\n(  "checksum": "([0-9a-f]{8})/([0-9]+)",\n)`)

func checksum(b []byte) string {
	return fmt.Sprintf("%08x", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// encodeChecked returns the JSON of a struct, with a checksum unless it has no fields.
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

// decodeChecked parses what encodeChecked returned. Damage that leaves valid JSON does not
// change the length, so a file of another length was edited, and is accepted.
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

// writeChecked writes a file durably, and then its copy if it has one.
func writeChecked(dir, name string, v any) error {
	copying.RLock()
	defer copying.RUnlock()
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
	// An outdated copy must never be restored. The next start makes a new one.
	return errors.Join(os.Remove(filepath.Join(dir, name+copySuffix)), syncDir(dir))
}

// readIntact returns the contents of a file that is node.json or secrets.json (name), or a
// copy of it, unless it is damaged.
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
	copying.Lock()
	defer copying.Unlock()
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

func hasCopy(dir, name string) bool {
	_, err := readIntact(filepath.Join(dir, name+copySuffix), name)
	return err == nil
}

// RestoreAdvice tells an operator how to get back IdentityFile or SecretsFile (name).
func RestoreAdvice(dir, name string) string {
	if !hasCopy(dir, name) {
		return "restore it from a backup of the data directory"
	}
	return "to restore it from its copy, run: " + repairCommand(dir)
}
