package miniovolume

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	maxFolderEntries = 20_000_000
	// Sorted listings of large folders are cached, so that a walk in pages does not read and sort a folder
	// for each page. A listing counts as at most half of the cache, so even the largest one stays in it.
	minCachedEntries = 256
	listingCacheSize = 64 << 20
)

// listing is the sorted entries of a folder.
//
// In FS mode, they are the files, and the folders with a slash. Otherwise they are the folders, each of
// which can be both an object and a prefix, and a name with a slash for each folder that ends with dirSuffix.
type listing struct {
	names   []string
	modTime time.Time
}

// openFolder opens a folder, or returns ErrNotFound.
func (v *Volume) openFolder(folder string) (*os.File, time.Time, error) {
	info, err := v.stat(folder)
	if err != nil {
		return nil, time.Time{}, err
	}
	if !info.IsDir() {
		return nil, time.Time{}, ErrNotFound
	}
	// A folder that is opened through os.Root costs a system call for each entry.
	f, err := os.Open(v.dir + "/" + folder)
	return f, info.ModTime(), notFoundIfAbsent(err)
}

// firstEntries returns up to n entries of a folder, in no order.
func (v *Volume) firstEntries(folder string, n int) ([]fs.DirEntry, error) {
	f, _, err := v.openFolder(folder)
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

// list returns the names of a folder's listing. The caller must not change them.
func (v *Volume) list(folder string) ([]string, error) {
	f, modTime, err := v.openFolder(folder)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	result, err, _ := v.listing.Do(folder, func() (any, error) {
		if cached, ok := v.listings.Get(folder); ok && cached.modTime.Equal(modTime) {
			return cached.names, nil
		}
		names, size, err := v.readNames(f)
		if err == nil && len(names) >= minCachedEntries {
			v.listings.Put(folder, listing{names, modTime}, min(size, listingCacheSize/2), listingCacheSize)
		}
		return names, err
	})
	if err != nil {
		return nil, err
	}
	return result.([]string), nil
}

// readNames reads and sorts a listing, and estimates its size in memory.
func (v *Volume) readNames(f *os.File) (names []string, size int, err error) {
	const batch, overhead = 1024, 24
	for {
		entries, err := f.ReadDir(batch)
		if errors.Is(err, io.EOF) {
			slices.Sort(names)
			return names, size, nil
		} else if err != nil {
			return nil, 0, notFoundIfAbsent(err)
		}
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
			names, size = append(names, name), size+len(name)+overhead
		}
		if len(names) > maxFolderEntries {
			return nil, 0, failure(ReasonUnsupported, "the folder has more than %d entries", maxFolderEntries)
		}
	}
}
