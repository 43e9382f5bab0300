package miniovolume

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	xlMeta       = "xl.meta"
	dirSuffix    = "__XLDIR__" // stands for the slash at the end of a key
	maxKeyLength = 1024

	// A key with this much metadata is cached, or a request for each of its versions or parts would parse them all.
	minCachedMetadata = 4 << 10
	// memoryPerMetadata is about how many bytes an Object takes for each byte of its metadata.
	memoryPerMetadata = 6
)

// Object returns the versions of a key, or ErrNoBucket or ErrNotFound. Any other failure is in the
// result's Unreadable.
func (v *Volume) Object(bucket, key string) (Object, error) {
	if err := v.checkBucket(bucket); err != nil {
		return Object{}, err
	}
	object, ok := v.lookUp(bucket, key)
	if !ok {
		return Object{}, ErrNotFound
	}
	return object, nil
}

// lookUp returns an object, and whether it exists.
func (v *Volume) lookUp(bucket, key string) (Object, bool) {
	object, err := v.load(bucket, key)
	if errors.Is(err, ErrNotFound) || err == nil && len(object.Versions) == 0 {
		return Object{}, false
	}
	if err == nil && (len(key) > maxKeyLength || !utf8.ValidString(key)) {
		err = failure(ReasonUnsupported, "a key must be UTF-8 of at most %d bytes", maxKeyLength)
	}
	if err != nil {
		return Object{Key: key, Unreadable: nameFailure(bucket, key, "", err)}, true
	}
	return object, true
}

func (v *Volume) load(bucket, key string) (Object, error) {
	if v.format == FormatXL {
		return v.loadXL(bucket, key)
	}
	stored, err := v.loadFS(bucket, key)
	return v.newObject(bucket, key, stored), err
}

// newObject describes the versions of a key.
func (v *Volume) newObject(bucket, key string, stored []*storedVersion) Object {
	object := Object{Key: key, Versions: make([]Version, 0, len(stored))}
	for _, s := range stored {
		if s.isHidden() {
			object.hidden = append(object.hidden, s)
		} else {
			object.Versions = append(object.Versions, v.describe(bucket, key, s))
		}
	}
	return object
}

// indexOf returns the place of a version in o.Versions, or -1.
func (o Object) indexOf(id string) int {
	if i, ok := o.places[id]; ok {
		return i
	}
	return slices.IndexFunc(o.Versions, func(v Version) bool { return v.ID == id })
}

// xlFolder returns the folder of a key, or false if MinIO cannot store the key.
func xlFolder(bucket, key string) (string, bool) {
	if stem, ok := strings.CutSuffix(key, "/"); ok {
		return bucket + "/" + stem + dirSuffix, true
	}
	return bucket + "/" + key, !strings.HasSuffix(key, dirSuffix)
}

// loadXL reads the xl.meta of a key.
func (v *Volume) loadXL(bucket, key string) (Object, error) {
	folder, ok := xlFolder(bucket, key)
	if !ok {
		return Object{}, ErrNotFound
	}
	f, info, err := v.openFile(folder + "/" + xlMeta)
	if errors.Is(err, ErrNotFound) {
		if _, err = v.statFile(folder + "/xl.json"); err == nil {
			return Object{}, errLegacy
		}
	}
	if err != nil {
		return Object{}, err
	}
	defer func() { _ = f.Close() }()
	size := info.Size()
	if size >= minCachedMetadata { // most of it may be inline data
		if _, _, size, err = readHead(f, size); err != nil {
			return Object{}, err
		}
	}
	if size < minCachedMetadata {
		stored, err := readVersions(f, info, folder)
		return v.newObject(bucket, key, stored), err
	}
	return v.objects.get(folder, info, func() (Object, int, error) {
		stored, err := readVersions(f, info, folder)
		locateInline(f, stored)
		object := v.newObject(bucket, key, stored)
		object.places = make(map[string]int, len(object.Versions))
		for i, version := range slices.Backward(object.Versions) {
			object.places[version.ID] = i
		}
		return object, int(size) * memoryPerMetadata, err
	})
}

// readVersions parses the xl.meta of a folder.
func readVersions(f io.ReaderAt, info fs.FileInfo, folder string) ([]*storedVersion, error) {
	versions, err := parseXLMeta(f, info.Size())
	for _, s := range versions {
		s.path, s.file = folder, info
	}
	return versions, err
}
