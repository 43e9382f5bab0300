package mc

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// localEntry returns the file or folder at l. It follows a symbolic link.
func localEntry(l location) (entry, error) {
	info, err := os.Stat(l.path)
	switch {
	case err != nil:
		return entry{}, err
	case info.IsDir():
		return entry{location: l.asFolder()}, nil
	case !info.Mode().IsRegular():
		return entry{}, fmt.Errorf("%s is not a regular file", l)
	}
	return entry{location: l, size: info.Size(), modified: info.ModTime()}, nil
}

// files lists everything below a local folder. It follows links to files, but not to folders.
func (s *session) files(folder location) (entries []entry, _ error) {
	children, err := os.ReadDir(folder.path)
	if err != nil {
		return nil, err
	}
	for _, child := range children {
		l := folder.join(child.Name())
		if child.IsDir() && child.Name() == "lost+found" { // that of a file system is empty, or readable only by root
			if found, _ := os.ReadDir(l.path); len(found) == 0 {
				continue
			}
		}
		e, err := localEntry(l)
		switch {
		case child.IsDir() && err == nil:
			below, err := s.files(e.location)
			if err != nil {
				return nil, err
			}
			entries = append(append(entries, e), below...)
		case err == nil && !e.isFolder():
			entries = append(entries, e)
		case child.IsDir() || child.Type().IsRegular():
			return nil, err
		default:
			s.warnf("skipped %s, which is not a regular file or a link to one", l)
		}
	}
	return entries, nil
}

// checkLocalTarget refuses a target that looks like a bucket of an alias that was never defined.
func checkLocalTarget(l location, wholeAlias bool) error {
	first, rest, _ := strings.Cut(l.path, "/")
	if aliasName.MatchString(first) && (rest != "" || wholeAlias) && !isDir(first) {
		return fmt.Errorf("%w, or write ./%s for a new local folder", unknownAlias(first), l.path)
	}
	return nil
}

// inFolder calls do with a local folder, which it creates, and a name in it. A key may contain
// anything, so neither ".." nor a symbolic link can lead out of the folder.
func inFolder(folder location, name string, do func(root *os.Root, name string) error) error {
	if name = strings.TrimSuffix(name, "/"); !filepath.IsLocal(name) || path.Clean(name) != name || name == "." {
		return fmt.Errorf(`%q is not a safe file name; download this object with "aws --endpoint-url URL s3 cp", `+
			"to a name that you choose", name)
	}
	dir := folder.path + "." // the path is empty or ends with a slash
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	return errors.Join(do(root, name), root.Close())
}

// replaceFile writes a file completely or not at all. An existing file keeps at most its permissions.
func replaceFile(root *os.Root, name string, mode fs.FileMode, write func(*os.File) error) error {
	if info, err := root.Lstat(name); err == nil {
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s exists and is not a regular file", name)
		}
		mode &= info.Mode().Perm()
	}
	temporary := path.Join(path.Dir(name), ".mc-"+rand.Text())
	f, err := root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = root.Rename(temporary, name)
	}
	if err != nil {
		_ = root.Remove(temporary)
	}
	return err
}
