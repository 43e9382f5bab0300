package miniovolume

import (
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"path"
	"strings"
)

const (
	placeholderETag = "00000000000000000000000000000000-1"
	emptyETag       = "d41d8cd98f00b204e9800998ecf8427e"
	defaultType     = "application/octet-stream"
	maxFSMetaSize   = 4 << 20
)

// loadFS describes a file, or an empty folder, of a volume in FS mode.
func (v *Volume) loadFS(bucket, key string) ([]*storedVersion, error) {
	name := bucket + "/" + key
	if folder, ok := strings.CutSuffix(name, "/"); ok && key != "" {
		return v.loadEmptyFolder(folder)
	}
	info, err := v.statFile(name)
	if err != nil {
		return nil, err
	}
	s := &storedVersion{id: NullVersion, path: name, file: info, size: info.Size(), modTime: info.ModTime().UTC(), metadata: map[string]string{}}
	var data []byte
	if bucket != SystemBucket {
		if data, err = v.readFile(fsMetaFile(bucket, key), maxFSMetaSize); err != nil && !errors.Is(err, ErrNotFound) {
			return nil, err
		}
	}
	if len(data) == 0 { // MinIO did not write the file, or has only used fs.json as a lock
		if _, err := v.statFile(name); err != nil { // both files were deleted just now
			return nil, err
		}
		s.metadata["content-type"] = typeOfName(key)
	} else if err := s.parseFSMeta(data); err != nil {
		return nil, err
	}
	if s.metadata["etag"] == "" && s.metadata["md5sum"] == "" {
		s.metadata["etag"] = placeholderETag
	}
	return []*storedVersion{s}, nil
}

func fsMetaFile(bucket, key string) string {
	return SystemBucket + "/buckets/" + bucket + "/" + key + "/fs.json"
}

// loadEmptyFolder describes a folder, which is an object only while it is empty.
func (v *Volume) loadEmptyFolder(folder string) ([]*storedVersion, error) {
	entries, err := v.firstEntries(folder, 1)
	if err != nil || len(entries) > 0 {
		return nil, err
	}
	info, err := v.stat(folder)
	if err != nil {
		return nil, err
	}
	if emptied, err := v.emptiedByFreeing(info); err != nil || emptied {
		return nil, err
	}
	metadata := map[string]string{"etag": emptyETag, "content-type": defaultType}
	return []*storedVersion{{id: NullVersion, modTime: info.ModTime().UTC(), metadata: metadata}}, nil
}

// parseFSMeta adds the contents of fs.json to a version that has its file's size.
func (s *storedVersion) parseFSMeta(data []byte) error {
	var file struct {
		Version string
		Meta    map[string]string
		Parts   []struct {
			Number           int
			Size, ActualSize int64
		}
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return fmt.Errorf("fs.json: %w", err)
	}
	if !strings.HasPrefix(file.Version, "1.0.") {
		return failure(ReasonUnsupported, "fs.json has the unknown version %.20q", file.Version)
	}
	if len(file.Parts) > maxParts || len(file.Meta) > maxFields {
		return failure(ReasonUnsupported, "fs.json has more than %d parts or %d metadata entries", maxParts, maxFields)
	}
	for name, value := range file.Meta {
		s.metadata[strings.ToLower(name)] = value
	}
	var total int64
	for _, p := range file.Parts {
		s.parts = append(s.parts, storedPart{number: p.Number, size: p.Size, actualSize: p.ActualSize})
		total += p.Size
	}
	// A plain file may have been replaced without MinIO, which then serves it whole.
	if _, compressed := s.internal("compression"); total != s.size && !compressed && s.encryption() == "" {
		s.parts = nil
	}
	return nil
}

// typeOfName guesses a content type from the extension, as MinIO does for a file without fs.json.
func typeOfName(key string) string {
	if kind, _, _ := strings.Cut(mime.TypeByExtension(path.Ext(key)), ";"); kind != "" {
		return kind
	}
	return defaultType
}
