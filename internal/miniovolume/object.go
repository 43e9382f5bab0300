package miniovolume

import (
	"errors"
	"fmt"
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
	if errors.Is(err, ErrNotFound) || err == nil && len(stored) == 0 {
		return Object{}, false
	}
	if err == nil && (len(key) > maxKeyLength || !utf8.ValidString(key)) {
		err = failure(ReasonUnsupported, "a key must be UTF-8 of at most %d bytes", maxKeyLength)
	}
	if err != nil {
		return Object{Key: key, Unreadable: nameFailure(bucket, key, "", err)}, true
	}
	object := Object{Key: key, Versions: make([]Version, len(stored))}
	for i, s := range stored {
		object.Versions[i] = v.describe(bucket, key, s)
	}
	return object, true
}

// loadXL reads the xl.meta of a key.
func (v *Volume) loadXL(bucket, key string) ([]*storedVersion, error) {
	if strings.HasSuffix(key, dirSuffix) {
		return nil, ErrNotFound
	}
	folder := bucket + "/" + key
	if key != "" && strings.HasSuffix(key, "/") {
		folder = strings.TrimSuffix(folder, "/") + dirSuffix
	}
	f, size, err := v.openFile(folder + "/" + xlMeta)
	if errors.Is(err, ErrNotFound) {
		return nil, v.explainMissingMetadata(folder)
	} else if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	versions, err := parseXLMeta(f, size)
	for _, s := range versions {
		s.path = folder
	}
	return versions, err
}

var uuidPattern = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// explainMissingMetadata returns ErrNotFound for a folder without xl.meta, unless it holds an object's data.
func (v *Volume) explainMissingMetadata(folder string) error {
	if _, err := v.statFile(folder + "/xl.json"); err == nil {
		return errLegacy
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
			return fmt.Errorf("its xl.meta is missing; restore it, or delete the leftover data in %q", folder+"/"+entry.Name())
		}
	}
	return ErrNotFound
}
