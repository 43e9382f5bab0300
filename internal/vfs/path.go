package vfs

import (
	"os"
	"path/filepath"
	"strings"
)

// Within reports whether path is dir or lies below it. It does not follow links.
func Within(path, dir string) bool {
	const slash = string(filepath.Separator)
	return strings.HasPrefix(filepath.Clean(path)+slash, strings.TrimSuffix(filepath.Clean(dir), slash)+slash)
}

// Resolve follows the symbolic links in an absolute, clean path whose last elements may be missing.
func Resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if up := filepath.Dir(path); up != path {
		return filepath.Join(Resolve(up), filepath.Base(path))
	}
	return path
}

// SameFile reports whether two paths of the real file system lead to the same existing file.
func SameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
