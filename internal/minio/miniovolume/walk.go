package miniovolume

import (
	"errors"
	"io/fs"
	"iter"
	"slices"
	"strings"
)

// maxPrefixLength limits the depth of a walk. It is above maxKeyLength, so that longer keys are still named.
const maxPrefixLength = 2 * maxKeyLength

// Walk yields the objects whose keys start with prefix and are at least from, in byte order. It includes
// keys that have only delete markers, and objects that cannot be read. An error ends the walk.
//
// To resume after a key, pass it with "\x00" appended. To skip all keys with a prefix, pass it with "\xff"
// appended. Resuming costs a binary search in each folder on the way.
func (v *Volume) Walk(bucket, prefix, from string) iter.Seq2[Object, error] {
	return walker{volume: v, bucket: bucket, prefix: prefix, from: from}.walkBucket
}

// WalkAll is Walk without a prefix. It also yields the keys that have only leftover data; see Object.Leftover.
func (v *Volume) WalkAll(bucket, from string) iter.Seq2[Object, error] {
	return walker{volume: v, bucket: bucket, from: from, leftovers: true}.walkBucket
}

// walker is one walk. Its methods return false when the walk is over.
type walker struct {
	volume               *Volume
	bucket, prefix, from string
	leftovers            bool   // whether to yield them
	last                 string // the key that was yielded last
	yield                func(Object, error) bool
}

// walkBucket is walk for a name that may not be that of a bucket.
func (w walker) walkBucket(yield func(Object, error) bool) {
	if err := w.volume.checkBucket(w.bucket); err != nil {
		yield(Object{}, err)
		return
	}
	w.walk(yield)
}

func (w walker) walk(yield func(Object, error) bool) {
	w.from, w.yield = max(w.from, w.prefix), yield
	w.folder("")
}

// folder visits the keys that start with base, which is empty or ends with a slash.
func (w *walker) folder(base string) bool {
	if w.isPastPrefix(base) {
		return false
	}
	start, inside := strings.CutPrefix(w.from, base)
	if !inside && w.from > base || inside && start == "\xff" {
		return true
	}
	if !inside {
		start = ""
	}
	names, err := w.volume.list(strings.TrimSuffix(w.bucket+"/"+base, "/"))
	if err == nil && len(base) > maxPrefixLength {
		err = failure(ReasonUnsupported, "the folder's path is longer than %d bytes", maxPrefixLength)
	}
	switch {
	case err != nil:
		return w.failed(base, err)
	case w.volume.format == FormatFS:
		return w.files(base, start, names)
	}
	return w.folders(base, start, names)
}

// isPastPrefix reports whether key, and so every later key, sorts after all keys with the prefix.
func (w *walker) isPastPrefix(key string) bool {
	return key > w.prefix && !strings.HasPrefix(key, w.prefix)
}

// failed reports a folder that cannot be listed as an object with the folder's prefix as its key. If that
// key has no place in this walk, the walk fails instead, so that the folder is never skipped unnoticed.
func (w *walker) failed(base string, err error) bool {
	if errors.Is(err, ErrNotFound) && base != "" {
		return true
	}
	if !strings.HasPrefix(w.prefix, base) && w.isLink(strings.TrimSuffix(base, "/")) {
		return true // a link is reported under its own name
	}
	problem := nameFailure(w.bucket, base, "", err)
	switch {
	case base != "" && base >= w.from && base != w.last:
		return w.emit(Object{Key: base, Unreadable: problem})
	case base != "" && w.from == base+"\x00":
		return true // the walk resumes after this report
	}
	w.yield(Object{}, problem)
	return false
}

// files visits a folder in FS mode, where the listing is already in key order.
func (w *walker) files(base, start string, names []string) bool {
	if len(names) == 0 && base != "" {
		return w.object(base)
	}
	if i := strings.IndexByte(start, '/'); i >= 0 {
		start = start[:i+1]
	}
	first, _ := slices.BinarySearch(names, start)
	for _, name := range names[first:] {
		visit := w.object
		if strings.HasSuffix(name, "/") {
			visit = w.folder
		}
		if !visit(base + name) {
			return false
		}
	}
	return true
}

// folders visits a folder in which each entry "a" stands for the key "a" and for the keys below "a/".
// Keys such as "a-b" sort between the two, so "a/" waits on a stack, which has its smallest name on top.
func (w *walker) folders(base, start string, names []string) bool {
	var waiting []string
	for i := 1; i < len(start) && start[i-1] != '/'; i++ {
		if _, found := slices.BinarySearch(names, start[:i]); found && start[i] <= '/' {
			waiting = append(waiting, start[:i]+"/")
		}
	}
	// descend visits the waiting folders that sort before name, or all of them if name is empty.
	descend := func(name string) bool {
		for len(waiting) > 0 && (name == "" || waiting[len(waiting)-1] < name) {
			top := waiting[len(waiting)-1]
			if waiting = waiting[:len(waiting)-1]; !w.folder(base + top) {
				return false
			}
		}
		return true
	}
	first, _ := slices.BinarySearch(names, start)
	for _, name := range names[first:] {
		if !descend(name) || !w.object(base+name) {
			return false
		}
		if !strings.HasSuffix(name, "/") {
			waiting = append(waiting, name+"/")
		}
	}
	return descend("")
}

func (w *walker) object(key string) bool {
	if w.isPastPrefix(key) {
		return false
	}
	if key < w.from {
		return true
	}
	object, ok := w.volume.lookUp(w.bucket, key)
	if !ok && w.leftovers {
		object = Object{Key: key, Leftover: w.volume.findLeftover(w.bucket, key)}
		ok = object.Leftover != ""
	}
	return !ok || w.emit(object)
}

func (w *walker) emit(object Object) bool {
	w.last = object.Key
	return w.yield(object, nil)
}

func (w *walker) isLink(key string) bool {
	info, err := w.volume.root.Lstat(w.bucket + "/" + key)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}
