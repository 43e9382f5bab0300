package miniovolume

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"time"
)

// partlyFreedName is a format that MinIO does not know, so it refuses to start.
const partlyFreedName = "partly-moved-to-partstore"

// partlyFreedFile is the format.json of a volume from which copied objects may have been deleted.
type partlyFreedFile struct {
	Version  string          `json:"version"`
	Format   string          `json:"format"`
	Note     string          `json:"note"`
	Original json.RawMessage `json:"original"`
}

// PartlyFreedFormat returns what must replace the content of format.json before the first object is deleted.
// Open accepts the result, and MinIO does not. A file that already has this format is returned as it is.
func PartlyFreedFormat(original []byte) ([]byte, error) {
	if _, _, err := parseFormat(original); err != nil {
		return nil, err
	}
	if _, partlyFreed := minioFormat(original); partlyFreed {
		return original, nil
	}
	return json.Marshal(partlyFreedFile{
		Version: "1", Format: partlyFreedName, Original: original,
		Note: "Some objects are now only in Partstore, and others are only here. Do not change or delete these files.",
	})
}

// minioFormat returns the format.json that MinIO wrote, which a partly freed volume has inside its own.
func minioFormat(data []byte) (original []byte, partlyFreed bool) {
	var f partlyFreedFile
	if json.Unmarshal(data, &f) != nil || f.Version != "1" || f.Format != partlyFreedName {
		return data, false
	}
	return f.Original, true
}

// ReadPartlyFreed reports whether the volume in dir has the format of PartlyFreedFormat.
func ReadPartlyFreed(dir string) (bool, error) {
	v := &Volume{dir: dir}
	defer func() { _ = v.Close() }()
	if err := v.openDir(); err != nil {
		return false, err
	}
	return v.isPartlyFreed()
}

// IsPartlyFreed is ReadPartlyFreed for messages and estimates. It returns true if the format cannot be read, so that
// nobody is sent back to MinIO on a doubt.
func IsPartlyFreed(dir string) bool {
	partlyFreed, err := ReadPartlyFreed(dir)
	return partlyFreed || err != nil && !isAbsent(err)
}

// isPartlyFreed reads the file each time, because freeing begins while the volume is open.
func (v *Volume) isPartlyFreed() (bool, error) {
	data, err := v.readFile(formatFile, maxFormatSize)
	if err != nil {
		return false, fmt.Errorf("read %s: %w", formatFile, err)
	}
	_, partlyFreed := minioFormat(data)
	return partlyFreed, nil
}

// emptiedByFreeing reports whether an empty folder has lost its last entry since freeing began.
func (v *Volume) emptiedByFreeing(folder fs.FileInfo) (bool, error) {
	format, err := v.statFile(formatFile)
	if err != nil || folder.ModTime().Before(format.ModTime()) || folder.ModTime().After(time.Now()) {
		return false, err
	}
	return v.isPartlyFreed()
}

// Files returns the existing files of an object that this volume returned, relative to the volume and in the order in
// which to delete them: xl.meta and the parts of all its versions, hidden ones too, or in FS mode the file and its fs.json.
//
// It returns nothing for a key that is unreadable or has changed since it was read, and for a folder in FS mode.
func (v *Volume) Files(bucket string, o Object) []string {
	if len(o.Versions) == 0 {
		return nil
	}
	newest := o.Versions[0].stored
	first := newest.path + "/" + xlMeta
	var rest []string
	if v.format == FormatFS {
		first, rest = newest.path, []string{fsMetaFile(bucket, o.Key)}
	} else {
		rest = o.partFiles()
	}
	if now, err := v.statFile(first); err != nil || !isUnchanged(newest.file, now) {
		return nil
	}
	files := []string{first}
	for _, name := range rest {
		if _, err := v.statFile(name); err == nil {
			files = append(files, name)
		}
	}
	return files
}

// partFiles returns the names that the parts of all versions have unless they are inline.
func (o Object) partFiles() (names []string) {
	versions := slices.Clone(o.hidden)
	for _, version := range o.Versions {
		versions = append(versions, version.stored)
	}
	for _, s := range versions {
		for _, part := range s.parts {
			names = append(names, s.partFile(part))
		}
	}
	slices.Sort(names)
	return slices.Compact(names) // versions can share their data
}
