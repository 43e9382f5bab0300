package mc

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/vfs"
)

const aliasFileName = "config.json"

// aliasFile is the configuration file of MinIO's mc. Its entries stay as they are until they are replaced.
type aliasFile struct {
	Version string                     `json:"version"`
	Aliases map[string]json.RawMessage `json:"aliases"`
	Hosts   map[string]json.RawMessage `json:"hosts,omitempty"` // the aliases of version 9
}

// homeDir returns the directory that the user named or has by default, or "".
func (s *session) homeDir() string {
	if home := s.getenv("HOME"); s.configDir == "" && home != "" {
		return filepath.Join(home, ".mc")
	}
	return s.configDir
}

// aliasDir returns the directory in which aliases are saved. Containers often run as a user who has
// no writable home, and then get a private directory among the temporary files.
func (s *session) aliasDir() (string, error) {
	if dir := s.homeDir(); s.configDir != "" || dir != "" && canCreateIn(dir) {
		return dir, nil
	}
	dir := filepath.Join(cmp.Or(s.getenv("TMPDIR"), "/tmp"), ".mc-"+strconv.Itoa(os.Geteuid()))
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return dir, nil // there is nothing to read, and saving reports the error
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return "", err
	}
	if uid, _ := vfs.Owner(info); uid != os.Geteuid() || !info.IsDir() || info.Mode().Perm()&0o077 != 0 {
		return "", fmt.Errorf("%s is not a private directory of this user; remove it, or set MC_CONFIG_DIR", dir)
	}
	return dir, nil
}

// canCreateIn checks dir, or the nearest directory above it that exists.
func canCreateIn(dir string) bool {
	const writeAndSearch = 2 | 1
	err := syscall.Access(dir, writeAndSearch)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return canCreateIn(filepath.Dir(dir))
	}
	return err == nil
}

// readAliases reads the saved aliases. A read-only home may have the first ones.
func (s *session) readAliases() (*aliasFile, error) {
	dir, err := s.aliasDir()
	if err != nil {
		return nil, err
	}
	file := &aliasFile{}
	for _, from := range []string{dir, cmp.Or(s.homeDir(), dir)} {
		path := filepath.Join(from, aliasFileName)
		data, err := textfile.ReadBytes(path, textfile.MaxMiB)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || from != dir && errors.Is(err, fs.ErrPermission) {
			continue
		}
		if err == nil && len(data) > 0 {
			err = json.Unmarshal(data, file)
		}
		if err != nil {
			return nil, fmt.Errorf("read the aliases in %s: %w", path, err)
		}
		break
	}
	if file.Aliases == nil {
		file.Aliases, file.Hosts = file.Hosts, nil
	}
	if file.Aliases == nil {
		file.Aliases = map[string]json.RawMessage{}
	}
	file.Version = "10"
	return file, nil
}

// changeAliases saves a change atomically. Commands that run at the same time keep each other's changes.
func (s *session) changeAliases(change func(map[string]json.RawMessage) error) error {
	dir, err := s.aliasDir()
	if err != nil {
		return err
	}
	cannotSave := func(err error) error {
		return fmt.Errorf("cannot save aliases: %w; set MC_CONFIG_DIR to a writable directory, or use MC_HOST_ALIAS", err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return cannotSave(err)
	}
	lock, err := os.Open(dir)
	if err != nil {
		return cannotSave(err)
	}
	defer lock.Close()
	_ = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX) // some shared file systems have no locks
	file, err := s.readAliases()
	if err != nil {
		return err
	}
	if err := change(file.Aliases); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return cannotSave(err)
	}
	defer func() { _ = root.Close() }()
	err = replaceFile(root, aliasFileName, 0o600, func(f *os.File) error {
		encoder := json.NewEncoder(f)
		encoder.SetIndent("", "\t")
		return encoder.Encode(file)
	})
	if err != nil {
		return cannotSave(err)
	}
	return nil
}
