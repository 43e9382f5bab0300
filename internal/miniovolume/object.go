package miniovolume

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	xlMeta       = "xl.meta"
	dirSuffix    = "__XLDIR__" // stands for the slash at the end of a key
	maxKeyLength = 1024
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
	load := v.loadXL
	if v.format == FormatFS {
		load = v.loadFS
	}
	stored, err := load(bucket, key)
	object := Object{Key: key}
	for _, s := range stored {
		if s.isHidden() {
			object.hidden = append(object.hidden, s)
		} else {
			object.Versions = append(object.Versions, v.describe(bucket, key, s))
		}
	}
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

// xlFolder returns the folder of a key, or false if MinIO cannot store the key.
func xlFolder(bucket, key string) (string, bool) {
	if stem, ok := strings.CutSuffix(key, "/"); ok {
		return bucket + "/" + stem + dirSuffix, true
	}
	return bucket + "/" + key, !strings.HasSuffix(key, dirSuffix)
}

// loadXL reads the xl.meta of a key.
func (v *Volume) loadXL(bucket, key string) ([]*storedVersion, error) {
	folder, ok := xlFolder(bucket, key)
	if !ok {
		return nil, ErrNotFound
	}
	f, info, err := v.openFile(folder + "/" + xlMeta)
	if errors.Is(err, ErrNotFound) {
		if _, err := v.statFile(folder + "/xl.json"); err == nil {
			return nil, errLegacy
		}
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	versions, err := parseXLMeta(f, info.Size())
	for _, s := range versions {
		s.path, s.file = folder, info
	}
	return versions, err
}

var uuidPattern = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// findLeftover returns a folder with data of a key that has no xl.meta, or "".
func (v *Volume) findLeftover(bucket, key string) string {
	folder, ok := xlFolder(bucket, key)
	if !ok || v.format != FormatXL {
		return ""
	}
	if _, err := v.statFile(folder + "/" + xlMeta); err == nil { // all its versions are hidden
		return ""
	}
	// Most such folders are prefixes, and may be huge, so only the first entries are examined.
	const examined = 16
	entries, _ := v.firstEntries(folder, examined) // the walk reports a folder that cannot be listed
	for _, entry := range entries {
		if !entry.IsDir() || !uuidPattern.MatchString(entry.Name()) {
			continue
		}
		files, _ := v.firstEntries(folder+"/"+entry.Name(), 1)
		if len(files) > 0 && files[0].Type().IsRegular() && strings.HasPrefix(files[0].Name(), "part.") {
			return folder + "/" + entry.Name()
		}
	}
	return ""
}
