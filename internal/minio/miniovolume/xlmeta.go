package miniovolume

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/checksum"
)

// Limits of an xl.meta file. Its inline data is not loaded, and so has no limit.
const (
	maxMetadataSize = 64 << 20
	maxVersions     = 100_000
	maxParts        = 10_000
	maxAllParts     = 1_000_000 // of all versions of a key
	maxBlockSize    = 16 << 20
)

// The types of an entry in xl.meta.
const (
	entryObject       = 1
	entryDeleteMarker = 2
	entryLegacy       = 3
)

const internalPrefix = "x-minio-internal-"

// storedVersion is a version as xl.meta or fs.json describes it.
type storedVersion struct {
	id           string
	deleteMarker bool
	modTime      time.Time
	size         int64 // after compression and encryption
	parts        []storedPart
	metadata     map[string]string // user and system metadata, with lower-case names
	err          error             // why this version cannot be read

	path      string      // the object's folder, or its file in FS mode
	file      fs.FileInfo // of xl.meta, or of the file in FS mode, when the version was read
	dataDir   string
	blockSize int64
	inlineAt  int64   // where the inline data of xl.meta starts; 0 if there is none
	inline    *extent // the version's data in that section, if it has been located

	objectKey []byte // nil unless the data is encrypted
	partKeys  bool   // each part has a key of its own
}

type storedPart struct {
	number     int
	size       int64  // after compression and encryption
	actualSize int64  // as the client sent it
	index      []byte // an S2 index, or nothing
}

// internal returns an entry of the system metadata.
func (s *storedVersion) internal(name string) (string, bool) {
	value, ok := s.metadata[internalPrefix+name]
	return value, ok
}

// isHidden reports whether MinIO does not show the version. A free version only records tiered data that is to be
// deleted. A version with a purge status was deleted by a client, and only waits for the deletion to be replicated.
func (s *storedVersion) isHidden() bool {
	_, free := s.internal("free-version")
	purge, _ := s.internal("purgestatus")
	return free || purge != ""
}

func (s *storedVersion) partFile(part storedPart) string {
	return s.path + "/" + s.dataDir + "/part." + strconv.Itoa(part.number)
}

// parseXLMeta returns the versions in an xl.meta file, newest first.
func parseXLMeta(r io.ReaderAt, size int64) ([]*storedVersion, error) {
	minor, metadata, inlineAt, err := readContainer(r, size)
	if err != nil {
		return nil, err
	}
	entries, err := splitEntries(minor, metadata)
	if err != nil {
		return nil, err
	}
	versions, parts := make([]*storedVersion, 0, len(entries)), 0
	for _, entry := range entries {
		s, err := parseEntry(entry)
		if err != nil {
			return nil, err
		}
		if parts += len(s.parts); parts > maxAllParts {
			return nil, failure(ReasonUnsupported, "its versions have more than %d parts", maxAllParts)
		}
		s.inlineAt = inlineAt
		versions = append(versions, s)
	}
	if minor < 3 { // older containers are in the order of writing
		slices.Reverse(versions)
		slices.SortStableFunc(versions, func(a, b *storedVersion) int { return b.modTime.Compare(a.modTime) })
	}
	return versions, nil
}

// The sizes of the start of xl.meta, and of a length or checksum in it.
const magicSize, numberSize = 8, 5

// readHead returns the container's minor version, and the offset and length of its metadata.
func readHead(r io.ReaderAt, size int64) (minor int, start, length int64, err error) {
	head, err := readAt(r, 0, magicSize+numberSize)
	if err != nil {
		return 0, 0, 0, err
	}
	if string(head[:4]) != "XL2 " {
		return 0, 0, 0, errors.New("xl.meta does not start with XL2")
	}
	major, minor := binary.LittleEndian.Uint16(head[4:]), int(binary.LittleEndian.Uint16(head[6:]))
	if string(head[4:magicSize]) == "1   " {
		major, minor = 1, 0
	}
	if major != 1 || minor > 3 {
		return 0, 0, 0, failure(ReasonUnsupported, "xl.meta has the unknown format %d.%d", major, minor)
	}
	start, length = magicSize, size-magicSize
	if minor > 0 {
		u := unpacker{rest: head[magicSize:]}
		length = u.binaryLength()
		if start = int64(len(head) - len(u.rest)); u.err != nil {
			return 0, 0, 0, u.err
		}
	}
	if length < 0 || start+length > size {
		return 0, 0, 0, errTruncated
	}
	if length > maxMetadataSize {
		return 0, 0, 0, failure(ReasonUnsupported, "xl.meta has %d bytes of metadata, and the limit is %d", length, maxMetadataSize)
	}
	return minor, start, length, nil
}

// readContainer returns the container's minor version, its verified metadata, and the offset of its inline data.
func readContainer(r io.ReaderAt, size int64) (minor int, metadata []byte, inlineAt int64, err error) {
	minor, start, length, err := readHead(r, size)
	if err != nil {
		return 0, nil, 0, err
	}
	data, err := readAt(r, start, min(length+numberSize, size-start))
	if err != nil {
		return 0, nil, 0, err
	}
	metadata, inlineAt = data[:length], start+length
	if minor >= 2 {
		u, h := unpacker{rest: data[length:]}, checksum.XXHASH64.New()
		h.Write(metadata)
		if sum := u.integer(); u.err != nil || sum != int64(binary.BigEndian.Uint32(h.Sum(nil)[4:])) {
			return 0, nil, 0, errors.New("xl.meta fails its checksum")
		}
		inlineAt = start + int64(len(data)-len(u.rest))
	}
	if inlineAt == size {
		inlineAt = 0
	}
	return minor, metadata, inlineAt, nil
}

// splitEntries returns the encoded entries of a container.
func splitEntries(minor int, metadata []byte) (entries [][]byte, err error) {
	u := unpacker{rest: metadata}
	if minor < 3 {
		for name := range u.fields() {
			if name != "Versions" {
				u.skip()
				continue
			}
			for range u.count(u.arrayLength(), int64(maxVersions-len(entries))) {
				entries = append(entries, u.skip())
			}
		}
		if u.err == nil && len(entries) == 0 { // a damaged field name must not hide an object
			return nil, errors.New("xl.meta has no versions")
		}
		return entries, u.err
	}
	header, body, n := u.integer(), u.integer(), u.integer()
	if header > 3 || body > 3 {
		return nil, failure(ReasonUnsupported, "xl.meta has the unknown header version %d or metadata version %d", header, body)
	}
	if n > maxVersions {
		return nil, failure(ReasonUnsupported, "it has %d versions, and the limit is %d", n, maxVersions)
	}
	for range u.count(n, maxVersions) {
		u.bytes() // the header only repeats parts of the body, so its three layouts do not matter
		entries = append(entries, u.bytes())
	}
	return entries, u.err
}

func parseEntry(entry []byte) (*storedVersion, error) {
	u := unpacker{rest: entry}
	var kind int64
	var bodies [entryLegacy + 1][]byte
	for name := range u.fields() {
		switch name {
		case "Type":
			kind = u.integer()
		case "V2Obj":
			bodies[entryObject] = u.skip()
		case "DelObj":
			bodies[entryDeleteMarker] = u.skip()
		case "V1Obj":
			bodies[entryLegacy] = u.skip()
		default:
			u.skip()
		}
	}
	if u.err != nil {
		return nil, u.err
	}
	if kind < entryObject || kind > entryLegacy {
		return nil, failure(ReasonUnsupported, "xl.meta has a version of the unknown type %d", kind)
	}
	s := &storedVersion{id: NullVersion, deleteMarker: kind == entryDeleteMarker, metadata: map[string]string{}}
	if u.rest = bodies[kind]; kind == entryLegacy {
		s.readLegacy(&u)
	} else {
		s.readBody(&u)
	}
	return s, u.err
}

// readBody reads an object or a delete marker.
func (s *storedVersion) readBody(u *unpacker) {
	var numbers, sizes, actualSizes []int64
	var indexes [][]byte
	var data, parity, bitrot int64
	for name := range u.fields() {
		switch name {
		case "ID":
			s.id = readUUID(u)
		case "DDir":
			s.dataDir = readUUID(u)
		case "EcM":
			data = u.integer()
		case "EcN":
			parity = u.integer()
		case "EcBSize":
			s.blockSize = u.integer()
		case "CSumAlgo":
			bitrot = u.integer()
		case "PartNums":
			numbers = readList(u, u.integer)
		case "PartSizes":
			sizes = readList(u, u.integer)
		case "PartASizes":
			actualSizes = readList(u, u.integer)
		case "PartIdx":
			indexes = readList(u, u.bytes)
		case "Size":
			s.size = u.integer()
		case "MTime":
			s.modTime = time.Unix(0, u.integer()).UTC()
		case "MetaSys", "MetaUsr":
			for key := range u.fields() {
				key, value := strings.ToLower(key), string(u.bytes())
				if name == "MetaUsr" || strings.HasPrefix(key, internalPrefix) {
					s.metadata[key] = value
				}
			}
		default:
			u.skip()
		}
	}
	switch {
	case s.deleteMarker:
	case data != 1 || parity != 0:
		s.err = failure(ReasonUnsupported, "it is erasure-coded as %d+%d, and so needs other drives", data, parity)
	case bitrot != 1 || s.blockSize <= 0 || s.blockSize > maxBlockSize:
		s.err = failure(ReasonUnsupported, "it has checksum algorithm %d and blocks of %d bytes", bitrot, s.blockSize)
	case len(sizes) != len(numbers):
		s.err = errors.New("its part numbers and part sizes differ in number")
	default:
		s.parts = make([]storedPart, len(numbers))
		for i := range s.parts {
			s.parts[i] = storedPart{number: int(numbers[i]), size: sizes[i]}
			if i < len(actualSizes) {
				s.parts[i].actualSize = actualSizes[i]
			}
			if i < len(indexes) {
				s.parts[i].index = bytes.Clone(indexes[i])
			}
		}
	}
}

var errLegacy = failure(ReasonUnsupported, "it has the xl.json format, which only servers with several drives wrote")

// readLegacy reads enough of a converted xl.json to name it and to put it in order.
func (s *storedVersion) readLegacy(u *unpacker) {
	s.err = errLegacy
	for name := range u.fields() {
		if name != "Stat" {
			u.skip()
			continue
		}
		for name := range u.fields() {
			if name == "ModTime" {
				s.modTime = u.time()
			} else {
				u.skip()
			}
		}
	}
}

func readList[T any](u *unpacker, read func() T) (list []T) {
	for range u.count(u.arrayLength(), maxParts) {
		list = append(list, read())
	}
	return list
}

// readUUID returns a UUID as text, or NullVersion if it is zero.
func readUUID(u *unpacker) string {
	b := u.bytes()
	if len(b) != 16 {
		u.fail()
		return ""
	}
	if [16]byte(b) == [16]byte{} {
		return NullVersion
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
