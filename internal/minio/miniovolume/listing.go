package miniovolume

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
)

const (
	maxFolderEntries = 20_000_000
	// Sorted listings of large folders are cached, so that a walk in pages does not read and sort a folder
	// for each page.
	minCachedEntries = 256
)

// firstEntries returns up to n entries of a folder, in no order.
func (v *Volume) firstEntries(folder string, n int) ([]fs.DirEntry, error) {
	f, err := v.openFolder(folder)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	entries, err := f.ReadDir(n)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return entries, notFoundIfAbsent(err)
}

// list returns the sorted entries of a folder. The caller must not change them.
//
// In FS mode, they are the files, and the folders with a slash. Otherwise they are the folders, each of
// which can be both an object and a prefix, and a name with a slash for each folder that ends with dirSuffix.
func (v *Volume) list(folder string) ([]string, error) {
	f, err := v.openFolder(folder)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	if names, complete, err := v.readNames(f, minCachedEntries-1); complete || err != nil {
		return names, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return v.listings.get(folder, info, func() ([]string, int, error) { return v.readAllNames(f) })
}

// readAllNames reads a listing from its start, and estimates its size in memory.
func (v *Volume) readAllNames(f *os.File) (names []string, size int, err error) {
	const overhead = 24
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, 0, err
	}
	names, complete, err := v.readNames(f, maxFolderEntries)
	if err == nil && !complete {
		err = failure(ReasonUnsupported, "the folder has more than %d entries", maxFolderEntries)
	}
	for _, name := range names {
		size += len(name) + overhead
	}
	return names, size, err
}

// readNames reads and sorts a listing, unless it has more than limit names.
func (v *Volume) readNames(f *os.File, limit int) (names []string, complete bool, err error) {
	for len(names) <= limit {
		entries, err := f.ReadDir(minCachedEntries)
		if errors.Is(err, io.EOF) {
			slices.Sort(names)
			return names, true, nil
		} else if err != nil {
			return nil, false, notFoundIfAbsent(err)
		}
		names = v.appendNames(names, entries)
	}
	return nil, false, nil
}

func (v *Volume) appendNames(names []string, entries []fs.DirEntry) []string {
	for _, entry := range entries {
		name := entry.Name()
		switch {
		case v.format == FormatFS && entry.IsDir():
			name += "/"
		case v.format == FormatFS:
		case entry.IsDir() || entry.Type()&fs.ModeSymlink != 0 && name != xlMeta:
			if stem, ok := strings.CutSuffix(name, dirSuffix); ok {
				names = append(names, stem+"/")
			}
		default:
			continue
		}
		names = append(names, name)
	}
	return names
}
