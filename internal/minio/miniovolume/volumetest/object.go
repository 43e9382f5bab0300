package volumetest

import (
	"bytes"
	"crypto/md5"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"
)

const internal = "X-Minio-Internal-"

// Object is a version to write.
type Object struct {
	Data  []byte
	Parts [][]byte // instead of Data, for a multipart upload

	VersionID    string    // empty for the null version
	ModTime      time.Time // default: a second after the previous version
	DeleteMarker bool
	Metadata     map[string]string // headers, also those of Object Lock
	Tags         string            // URL-encoded
	CRC32        bool              // store an x-amz-checksum-crc32
	WrongCRC32   bool              // store that of other bytes, as CopyObject does with compression

	Inline   bool // store the data in xl.meta
	Compress bool // S2, with an index
	Snappy   bool // the compression of old releases
	Encrypt  bool // SSE-S3
	SSEKMS   bool // SSE-KMS with the static key

	// Versions that cannot be read, or are not shown.
	SSEC, KES, Tiered, Legacy, Free, Purged bool
}

// version is an Object in the form in which it is stored.
type version struct {
	Object
	dataDir      string
	user, system map[string]string
	parts        []part
}

type part struct {
	stored, index []byte
	actualSize    int
}

// Put adds the newest version of a key. It replaces a version with the same ID.
func (w *Writer) Put(bucket, key string, o Object) {
	w.t.Helper()
	if w.written++; o.ModTime.IsZero() {
		o.ModTime = Created().Add(time.Duration(w.written) * time.Second)
	}
	v, name := w.encode(bucket, key, o), bucket+"/"+key
	older := slices.DeleteFunc(w.versions[name], func(old *version) bool { return old.VersionID == o.VersionID })
	w.versions[name] = append([]*version{v}, older...)
	if w.options.FS {
		w.writeFS(bucket, key, v)
	} else {
		w.writeXL(bucket, key, w.versions[name])
	}
}

func (w *Writer) encode(bucket, key string, o Object) *version {
	v := &version{Object: o, dataDir: ID(1<<32 + w.written), system: map[string]string{}}
	v.user = map[string]string{"content-type": "application/octet-stream", "etag": o.ETag()}
	for name := range o.Metadata {
		delete(v.user, strings.ToLower(name))
	}
	if maps.Copy(v.user, o.Metadata); o.Tags != "" {
		v.user["X-Amz-Tagging"] = o.Tags
	}
	objectKey, size := w.encryptVersion(bucket, key, v), 0
	for i, data := range o.content() {
		p := part{stored: data, actualSize: len(data)}
		if size += len(data); o.Compress || o.Snappy {
			p.stored, p.index = w.compress(v, data)
			v.system[internal+"actual-size"] = strconv.Itoa(size)
		}
		if partKey := objectKey; objectKey != nil {
			if o.Parts != nil {
				partKey = mac(objectKey, string(binary.LittleEndian.AppendUint32(nil, uint32(i+1))))
			}
			p.stored, p.index = w.dare(partKey, p.stored), w.dare(mac(objectKey, "compression-index"), p.index)
		}
		v.parts = append(v.parts, p)
	}
	if o.CRC32 || o.WrongCRC32 {
		sum := o.storedCRC32()
		if o.WrongCRC32 {
			sum[len(sum)-1]++
		}
		if objectKey != nil {
			sum = w.dare(mac(objectKey, "object-checksum"), sum)
		}
		v.system["x-minio-internal-crc"] = string(sum)
	}
	if o.Tiered {
		v.system["x-minio-internal-transition-status"], v.system["x-minio-internal-transition-tier"] = "complete", "COLD"
	}
	if o.Free {
		v.system["x-minio-internal-free-version"] = ""
	}
	if o.Purged {
		v.system["x-minio-internal-purgestatus"] = "arn:minio:replication::1:target=PENDING;"
	}
	return v
}

func (o Object) content() [][]byte {
	if o.Parts != nil {
		return o.Parts
	}
	return [][]byte{o.Data}
}

// ETag returns the ETag that S3 gives the object, without quotes.
func (o Object) ETag() string {
	if o.Parts == nil {
		return fmt.Sprintf("%x", md5.Sum(o.Data))
	}
	h := md5.New()
	for _, data := range o.Parts {
		sum := md5.Sum(data)
		h.Write(sum[:])
	}
	return fmt.Sprintf("%x-%d", h.Sum(nil), len(o.Parts))
}

func (o Object) storedCRC32() []byte {
	const single, composite = 0x08, 0xc8
	var sums []byte
	for _, data := range o.content() {
		sums = binary.BigEndian.AppendUint32(sums, crc32.ChecksumIEEE(data))
	}
	if o.Parts == nil {
		return append([]byte{single}, sums...)
	}
	stored := binary.BigEndian.AppendUint32(binary.AppendUvarint(nil, composite), crc32.ChecksumIEEE(sums))
	return append(binary.AppendUvarint(stored, uint64(len(o.Parts))), sums...)
}

func (w *Writer) compress(v *version, data []byte) (compressed, index []byte) {
	options := []s2.WriterOption{s2.WriterConcurrency(1)}
	v.system[internal+"compression"] = "klauspost/compress/s2"
	if v.Snappy {
		options = append(options, s2.WriterSnappyCompat())
		v.system[internal+"compression"] = "golang/snappy/LZ77"
	} else if v.Encrypt {
		options = append(options, s2.WriterPadding(256))
	}
	var out bytes.Buffer
	compressor := s2.NewWriter(&out, options...)
	_, err := compressor.Write(data)
	w.check(err)
	index, err = compressor.CloseIndex()
	if w.check(err); v.Snappy {
		return out.Bytes(), nil
	}
	return out.Bytes(), s2.RemoveIndexHeaders(index)
}

func (w *Writer) writeFS(bucket, key string, v *version) {
	if strings.HasSuffix(key, "/") {
		w.check(os.MkdirAll(filepath.Join(w.Dir, bucket, key), 0o755))
		return
	}
	var data []byte
	var parts []map[string]int
	for i, p := range v.parts {
		if data = append(data, p.stored...); v.Parts != nil {
			parts = append(parts, map[string]int{"number": i + 1, "size": len(p.stored), "actualSize": p.actualSize})
		}
	}
	maps.Copy(v.user, v.system)
	metadata, err := json.Marshal(map[string]any{"version": "1.0.2", "meta": v.user, "parts": parts})
	w.check(err)
	w.WriteFile(w.MetadataFile(bucket, key), metadata)
	w.WriteFile(bucket+"/"+key, data)
	w.check(os.Chtimes(filepath.Join(w.Dir, bucket, key), v.ModTime, v.ModTime))
}
