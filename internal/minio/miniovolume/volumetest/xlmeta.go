package volumetest

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/minio/highwayhash"

	"github.com/partstore/partstore/internal/checksum"
)

// writeXL writes the parts of the newest version, and xl.meta with all versions.
func (w *Writer) writeXL(bucket, key string, versions []*version) {
	if v := versions[0]; v.hasData() && !v.Inline {
		for i, p := range v.parts {
			w.WriteFile(fmt.Sprintf("%s/%s/part.%d", folderOf(bucket, key), v.dataDir, i+1), w.withHashes(p.stored))
		}
	}
	container := cmp.Or(w.options.Container, "1.3")
	metadata := pack(pack(pack(nil, 3), 3), len(versions))
	var oldestFirst []any
	var inline []byte
	inlined := 0
	for _, v := range versions {
		entry := w.entry(v)
		header := []any{w.uuid(v.VersionID), int(v.ModTime.UnixNano()), make([]byte, 4), entry["Type"], 0, 0, 1}
		metadata = pack(pack(metadata, pack(nil, header)), pack(nil, entry))
		oldestFirst = slices.Insert(oldestFirst, 0, any(entry))
		if v.hasData() && v.Inline { // the newest comes last, where DamageData expects it
			inline = append(pack(pack(nil, cmp.Or(v.VersionID, "null")), w.withHashes(v.parts[0].stored)), inline...)
			inlined++
		}
	}
	if container != "1.3" {
		metadata = pack(nil, fields{"Versions": oldestFirst})
	}
	file := append([]byte("XL2 1   "), metadata...)
	if container != "1.0" {
		file = pack([]byte{'X', 'L', '2', ' ', 1, 0, container[2] - '0', 0}, metadata)
	}
	if container >= "1.2" {
		h := checksum.XXHASH64.New()
		h.Write(metadata)
		file = append(append(file, 0xce), h.Sum(nil)[4:]...)
	}
	if inlined > 0 {
		file = append(withLength(append(file, 1), 0xdf, inlined), inline...)
	}
	w.WriteFile(w.MetadataFile(bucket, key), file)
}

func (v *version) hasData() bool { return !v.DeleteMarker && !v.Free && !v.Tiered && !v.Legacy }

func (w *Writer) entry(v *version) fields {
	user, system := fields{}, fields{}
	for name, value := range v.user {
		user[name] = value
	}
	for name, value := range v.system {
		system[name] = []byte(value)
	}
	body := fields{"ID": w.uuid(v.VersionID), "MTime": int(v.ModTime.UnixNano()), "MetaSys": system}
	switch {
	case v.Legacy:
		return fields{"Type": 3, "V1Obj": fields{"Format": "xl", "Stat": fields{"Size": len(v.Data), "ModTime": v.ModTime}}}
	case v.DeleteMarker || v.Free:
		return fields{"Type": 2, "DelObj": body}
	case v.Inline && cmp.Or(w.options.Container, "1.3") == "1.3":
		system["x-minio-internal-inline-data"] = []byte("true")
	}
	var numbers, sizes, actualSizes, indexes []any
	size := 0
	for i, p := range v.parts {
		numbers, sizes = append(numbers, i+1), append(sizes, len(p.stored))
		actualSizes, indexes = append(actualSizes, p.actualSize), append(indexes, p.index)
		size += len(p.stored)
	}
	maps.Copy(body, fields{
		"DDir": w.uuid(v.dataDir), "EcAlgo": 1, "EcM": 1, "EcN": 0, "EcBSize": w.options.BlockSize, "EcIndex": 1, "EcDist": []any{1},
		"CSumAlgo": 1, "PartNums": numbers, "PartSizes": sizes, "PartASizes": actualSizes, "PartIdx": indexes, "Size": size, "MetaUsr": user,
	})
	return fields{"Type": 1, "V2Obj": body}
}

func (w *Writer) uuid(id string) []byte {
	if id == "" {
		return make([]byte, 16)
	}
	return w.unhex(strings.ReplaceAll(id, "-", ""))
}

func (w *Writer) unhex(text string) []byte {
	data, err := hex.DecodeString(text)
	w.check(err)
	return data
}

// withHashes puts the bitrot hash before each block.
func (w *Writer) withHashes(data []byte) (stored []byte) {
	key := w.unhex("4be734fa8e238acd263e83e6bb968552040f935da39f441497e09d1322de36a0")
	for block := range slices.Chunk(data, w.options.BlockSize) {
		sum := highwayhash.Sum(block, key)
		stored = append(append(stored, sum[:]...), block...)
	}
	return stored
}

type fields map[string]any

// pack appends a value in MessagePack.
func pack(to []byte, value any) []byte {
	switch v := value.(type) {
	case bool:
		if v {
			return append(to, 0xc3)
		}
		return append(to, 0xc2)
	case int:
		if v >= 0 && v < 0x80 {
			return append(to, byte(v))
		}
		return binary.BigEndian.AppendUint64(append(to, 0xd3), uint64(v))
	case string:
		return append(withLength(to, 0xdb, len(v)), v...)
	case []byte:
		return append(withLength(to, 0xc6, len(v)), v...)
	case time.Time:
		to = binary.BigEndian.AppendUint64(append(to, 0xc7, 12, 5), uint64(v.Unix()))
		return binary.BigEndian.AppendUint32(to, uint32(v.Nanosecond()))
	case []any:
		to = withLength(to, 0xdd, len(v))
		for _, element := range v {
			to = pack(to, element)
		}
		return to
	case fields:
		to = withLength(to, 0xdf, len(v))
		for _, name := range slices.Sorted(maps.Keys(v)) {
			to = pack(pack(to, name), v[name])
		}
		return to
	}
	panic(fmt.Sprintf("cannot pack %T", value))
}

func withLength(to []byte, marker byte, n int) []byte {
	return binary.BigEndian.AppendUint32(append(to, marker), uint32(n))
}
