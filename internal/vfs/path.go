package vfs

import (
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
