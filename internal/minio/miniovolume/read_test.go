package miniovolume

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

// bucketWriter returns a volume with the bucket "bkt".
func bucketWriter(t testing.TB, options volumetest.Options) *volumetest.Writer {
	w := volumetest.New(t, options)
	w.Bucket("bkt", volumetest.Settings{})
	return w
}

func openWritten(t testing.TB, w *volumetest.Writer, kmsKey string) *Volume {
	t.Helper()
	v, err := Open(w.Dir, Keys{KMSSecretKey: kmsKey})
	noError(t, err)
	t.Cleanup(func() { noError(t, v.Close()) })
	return v
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newestOf(t *testing.T, v *Volume, key string) Version {
	t.Helper()
	object, err := v.Object("bkt", key)
	noError(t, err)
	if object.Unreadable != nil {
		t.Fatal(object.Unreadable)
	}
	return object.Versions[0]
}

func readRange(v *Volume, version Version, offset, length int64) ([]byte, error) {
	r, err := v.Read(version, offset, length)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(r)
	return data, errors.Join(err, r.Close())
}

// countingText returns compressible bytes in which no stretch repeats.
func countingText(size int) (text []byte) {
	for i := int64(0); len(text) < size; i++ {
		text = append(strconv.AppendInt(text, i, 10), " bottles\n"...)
	}
	return text[:size]
}

func TestEveryEncodingReadsBackInAnyRange(t *testing.T) {
	const size = 200_000
	data := countingText(size)
	shapes := map[string]volumetest.Object{
		"empty":     {Data: []byte{}},
		"single":    {Data: data},
		"inline":    {Data: data, Inline: true},
		"multipart": {Parts: [][]byte{data[:65536], data[65536:140_000], {}, data[140_000:]}},
	}
	for _, fs := range []bool{false, true} {
		w := bucketWriter(t, volumetest.Options{FS: fs, KMSKey: volumetest.KMSKey, BlockSize: 10_000})
		v := openWritten(t, w, volumetest.KMSKey)
		for shape, o := range shapes {
			for mode := range 6 {
				o.Encrypt, o.Compress, o.Snappy = mode%2 == 1, mode/2 == 1, mode/2 == 2
				key := fmt.Sprintf("<%s>/fs=%t&mode=%d", shape, fs, mode)
				w.Put("bkt", key, o)
				version, want := newestOf(t, v, key), slices.Concat(append(o.Parts, o.Data)...)
				if version.Size != int64(len(want)) || version.ETag != o.ETag() || version.Multipart != (o.Parts != nil) {
					t.Fatalf("%s: %+v", key, version)
				}
				edges := slices.DeleteFunc([]int64{0, 9_999, 10_000, 65_536, 131_073, 140_000, size}, func(n int64) bool { return n > version.Size })
				for i, start := range edges {
					for _, end := range edges[i:] {
						if got, err := readRange(v, version, start, end-start); err != nil || !bytes.Equal(got, want[start:end]) {
							t.Fatalf("%s: range %d-%d: %d bytes, %v", key, start, end, len(got), err)
						}
					}
				}
				if _, err := v.Read(version, 1, version.Size); !errors.Is(err, ErrRange) {
					t.Errorf("%s: a range past the end: %v", key, err)
				}
			}
		}
	}
}

// The start of the part is damaged, so its end is only readable through the index.
func TestCompressedRangeUsesTheIndex(t *testing.T) {
	w, data := bucketWriter(t, volumetest.Options{KMSKey: volumetest.KMSKey, BlockSize: 4096}), countingText(3<<20)
	v := openWritten(t, w, volumetest.KMSKey)
	for _, encrypt := range []bool{false, true} {
		w.Put("bkt", "k", volumetest.Object{Data: data, Compress: true, Encrypt: encrypt})
		f, err := os.OpenFile(filepath.Join(w.Dir, w.DataFile("bkt", "k")), os.O_WRONLY, 0)
		noError(t, err)
		_, err = f.WriteString("damage")
		noError(t, errors.Join(err, f.Close()))
		if got, err := readRange(v, newestOf(t, v, "k"), 3<<20-100, 100); err != nil || !bytes.Equal(got, data[3<<20-100:]) {
			t.Errorf("encrypted %t: %q, %v", encrypt, got, err)
		}
	}
}

func TestDamagedBlockIsNeverReturned(t *testing.T) {
	data := countingText(250)
	for name, damage := range map[string]func(w *volumetest.Writer, file string){
		"flipped bit": func(w *volumetest.Writer, _ string) { w.DamageData("bkt", "k") },
		"truncated": func(_ *volumetest.Writer, file string) {
			info, err := os.Stat(file)
			noError(t, err)
			noError(t, os.Truncate(file, info.Size()-32-50)) // exactly the last block
		},
	} {
		for _, inline := range []bool{false, true} {
			w := bucketWriter(t, volumetest.Options{BlockSize: 100})
			w.Put("bkt", "k", volumetest.Object{Data: data, Inline: inline})
			damage(w, filepath.Join(w.Dir, w.DataFile("bkt", "k")))
			v := openWritten(t, w, "")
			got, err := readRange(v, newestOf(t, v, "k"), 0, 250)
			wantReason(t, err, "k", ReasonDamaged)
			if len(got) > 200 || !bytes.HasPrefix(data, got) || errors.Is(err, io.EOF) {
				t.Errorf("%s, inline %t: returned %q, %v", name, inline, got, err)
			}
		}
	}
}

func wantReason(t *testing.T, err error, key string, reason Reason) {
	t.Helper()
	if e, ok := errors.AsType[*UnreadableError](err); !ok || e == nil || e.Key != key || e.Reason != reason || errors.Is(err, ErrNotFound) {
		t.Errorf("%q: got %v, want the reason %s", key, err, reason)
	}
}

func TestUnreadableObjectsAreNamedAndCostNothingElse(t *testing.T) {
	w, data := bucketWriter(t, volumetest.Options{KMSKey: volumetest.KMSKey}), []byte("data")
	for key, o := range map[string]volumetest.Object{
		"ssec": {SSEC: true}, "kes": {KES: true}, "tiered": {Tiered: true}, "legacy": {Legacy: true}, "moved": {Encrypt: true},
		"bad-date": {Metadata: map[string]string{"x-amz-object-lock-retain-until-date": "soon"}},
		"bad-meta": {}, "bad-meta/good": {}, "no-data": {}, "\xfe": {}, "zz": {},
	} {
		o.Data = data
		w.Put("bkt", key, o)
	}
	w.DamageMetadata("bkt", "bad-meta")
	w.WriteFile("bkt/empty-meta/xl.meta", nil)
	w.WriteFile("bkt/future/xl.meta", []byte("XL2 \x01\x00\x04\x00\xc6\x00\x00\x00\x00"))
	w.WriteFile("bkt/json/xl.json", []byte("{}"))
	noError(t, os.Remove(filepath.Join(w.Dir, w.DataFile("bkt", "no-data"))))
	noError(t, os.Rename(filepath.Join(w.Dir, "bkt/moved"), filepath.Join(w.Dir, "bkt/renamed")))
	want := map[string]Reason{
		"ssec": ReasonSSEC, "kes": ReasonKES, "tiered": ReasonTiered, "renamed": ReasonKey,
		"legacy": ReasonUnsupported, "json": ReasonUnsupported, "future": ReasonUnsupported, "\xfe": ReasonUnsupported,
		"bad-date": ReasonDamaged, "bad-meta": ReasonDamaged, "empty-meta": ReasonDamaged, "no-data": ReasonDamaged,
		"bad-meta/good": "", "zz": "",
	}
	v := openWritten(t, w, volumetest.KMSKey)
	for object, err := range v.Walk("bkt", "", "") {
		noError(t, err)
		var got []byte
		if err = object.Unreadable; object.Unreadable == nil {
			got, err = readRange(v, object.Versions[0], 0, 4)
		}
		if reason, ok := want[object.Key]; reason != "" {
			wantReason(t, err, object.Key, reason)
		} else if !ok || err != nil || !bytes.Equal(got, data) {
			t.Errorf("%q: %q, %v", object.Key, got, err)
		}
		delete(want, object.Key)
	}
	if len(want) > 0 {
		t.Errorf("skipped: %q", want)
	}
}

func TestEveryChangedBitOfMetadataIsNoticed(t *testing.T) {
	w := bucketWriter(t, volumetest.Options{})
	w.Put("bkt", "k", volumetest.Object{Data: []byte("data")})
	file, err := os.ReadFile(filepath.Join(w.Dir, w.MetadataFile("bkt", "k")))
	noError(t, err)
	for i := range file {
		changed := slices.Clone(file)
		changed[i] ^= 0x10
		for _, damaged := range [][]byte{changed, file[:i]} {
			if _, err := parseXLMeta(bytes.NewReader(damaged), int64(len(damaged))); err == nil {
				t.Errorf("damage at byte %d of %d was accepted", i, len(damaged))
			}
		}
	}
}

func TestVersionsInEveryContainer(t *testing.T) {
	for _, container := range []string{"1.0", "1.1", "1.2", "1.3"} {
		w, inline := bucketWriter(t, volumetest.Options{Container: container}), container != "1.0"
		w.Put("bkt", "k", volumetest.Object{Data: []byte(NullVersion), Inline: inline})
		w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(1), Data: []byte(volumetest.ID(1))})
		w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(2), DeleteMarker: true})
		w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(3), Data: []byte(volumetest.ID(3)), Inline: inline})
		w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(4), Free: true})
		w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(6), Purged: true})
		w.Put("bkt", "only-free", volumetest.Object{VersionID: volumetest.ID(5), Free: true})
		v := openWritten(t, w, "")
		object, err := v.Object("bkt", "k")
		noError(t, err)
		var ids []string
		for _, version := range object.Versions {
			ids = append(ids, version.ID)
			got, err := readRange(v, version, 0, version.Size)
			if marker := version.ID == volumetest.ID(2); marker != version.DeleteMarker || !marker && string(got) != version.ID {
				t.Errorf("%s: version %s: %q, %v", container, version.ID, got, err)
			}
		}
		if !slices.Equal(ids, []string{volumetest.ID(3), volumetest.ID(2), volumetest.ID(1), NullVersion}) {
			t.Errorf("%s: versions %q, %v", container, ids, object.Unreadable)
		}
		if _, err := v.Object("bkt", "only-free"); !errors.Is(err, ErrNotFound) {
			t.Errorf("%s: a key with only a free version: %v", container, err)
		}
	}
}

func TestMetadataOfAVersion(t *testing.T) {
	w, when := bucketWriter(t, volumetest.Options{KMSKey: volumetest.KMSKey}), time.Date(2025, 1, 1, 0, 0, 0, 7, time.UTC)
	w.Put("bkt", "k", volumetest.Object{
		Parts: [][]byte{[]byte("a"), []byte("bc")}, Encrypt: true, Compress: true, CRC32: true, ModTime: when, Tags: "a=b%20c",
		Metadata: map[string]string{
			"content-type": "text/plain", "X-Amz-Meta-Color": "Red", "x-amz-object-lock-mode": "compliance",
			"X-Amz-Object-Lock-Retain-Until-Date": "2030-01-02T03:04:05.000Z", "x-amz-object-lock-legal-hold": "ON",
		},
	})
	got := newestOf(t, openWritten(t, w, volumetest.KMSKey), "k")
	crc := func(data []byte) []byte { return binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(data)) }
	first, second := crc([]byte("a")), crc([]byte("bc"))
	if !maps.Equal(got.Headers, map[string]string{"content-type": "text/plain", "x-amz-meta-color": "Red"}) ||
		got.Tags != "a=b%20c" || !got.ModTime.Equal(when) || got.Encryption != EncryptionS3 || !got.Compressed ||
		got.RetentionMode != "COMPLIANCE" || got.LegalHold != "ON" || !got.RetainUntil.Equal(time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)) ||
		got.Checksum != (Checksum{"CRC32", checksum.Encode(crc(slices.Concat(first, second))) + "-2", true}) ||
		!slices.Equal(got.Parts, []Part{{1, 1, checksum.Encode(first)}, {2, 2, checksum.Encode(second)}}) {
		t.Errorf("%+v", got)
	}
}

func TestFilesOfFSMode(t *testing.T) {
	w := bucketWriter(t, volumetest.Options{FS: true})
	w.WriteFile("bkt/dropped.html", []byte("<p>"))
	w.Put("bkt", "folder/", volumetest.Object{})
	w.Put("bkt", "bad", volumetest.Object{Data: []byte("data")})
	w.DamageMetadata("bkt", "bad")
	w.Put("bkt", "short", volumetest.Object{Data: countingText(1000), Compress: true})
	noError(t, os.Truncate(filepath.Join(w.Dir, "bkt/short"), 10))
	v := openWritten(t, w, "")
	if got := newestOf(t, v, "dropped.html"); !got.PlaceholderETag || got.Multipart || got.Size != 3 || got.Headers["content-type"] != "text/html" {
		t.Errorf("a file without fs.json: %+v", got)
	}
	if got := newestOf(t, v, "folder/"); got.Size != 0 || got.ETag != (volumetest.Object{}).ETag() {
		t.Errorf("an empty folder: %+v", got)
	}
	bad, err := v.Object("bkt", "bad")
	noError(t, err)
	wantReason(t, bad.Unreadable, "bad", ReasonDamaged)
	_, err = readRange(v, newestOf(t, v, "short"), 0, 1000)
	wantReason(t, err, "short", ReasonDamaged)
}
