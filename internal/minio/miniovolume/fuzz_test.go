package miniovolume

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

func writtenFile(t testing.TB, w *volumetest.Writer, name string) []byte {
	data, err := os.ReadFile(filepath.Join(w.Dir, name))
	noError(t, err)
	return data
}

// checkReadable fails unless every version of a key gives either exactly its size or a named error.
func checkReadable(t *testing.T, v *Volume, key string) {
	object, _ := v.lookUp("bkt", key)
	for _, version := range object.Versions {
		for _, offset := range []int64{0, version.Size / 2} {
			length := min(version.Size-offset, 1<<20)
			data, err := readRange(v, version, offset, length)
			if _, named := errors.AsType[*UnreadableError](err); !named && !version.DeleteMarker && (err != nil || int64(len(data)) != length) {
				t.Fatalf("read %d of %d bytes: %v", len(data), length, err)
			}
		}
	}
}

// Container 1.1 has no checksum, so mutations of it reach the versions and their data.
func FuzzXLMeta(f *testing.F) {
	for _, container := range []string{"1.0", "1.1", "1.2", "1.3"} {
		w := bucketWriter(f, volumetest.Options{Container: container, KMSKey: volumetest.KMSKey, BlockSize: 64})
		for i, o := range []volumetest.Object{{CRC32: true}, {Compress: true}, {Encrypt: true, Compress: true}, {DeleteMarker: true}, {Legacy: true}} {
			o.Data, o.Inline, o.VersionID = countingText(100), container != "1.0", volumetest.ID(i+1)
			w.Put("bkt", "k", o)
			f.Add(writtenFile(f, w, "bkt/k/xl.meta"))
		}
	}
	w := bucketWriter(f, volumetest.Options{})
	w.Put("bkt", "k", volumetest.Object{})
	v := openWritten(f, w, volumetest.KMSKey)
	f.Fuzz(func(t *testing.T, data []byte) {
		noError(t, os.WriteFile(filepath.Join(w.Dir, "bkt/k/xl.meta"), data, 0o644))
		checkReadable(t, v, "k")
		_, _ = splitEntries(3, data) // past the checksum
	})
}

func FuzzFSMeta(f *testing.F) {
	w := bucketWriter(f, volumetest.Options{FS: true, KMSKey: volumetest.KMSKey})
	for _, o := range []volumetest.Object{{}, {Snappy: true}, {Encrypt: true, Compress: true}} {
		o.Parts = [][]byte{countingText(100), countingText(10)}
		w.Put("bkt", "k", o)
		f.Add(writtenFile(f, w, w.MetadataFile("bkt", "k")), writtenFile(f, w, "bkt/k"))
	}
	v := openWritten(f, w, volumetest.KMSKey)
	f.Fuzz(func(t *testing.T, metadata, data []byte) {
		noError(t, os.WriteFile(filepath.Join(w.Dir, w.MetadataFile("bkt", "k")), metadata, 0o644))
		noError(t, os.WriteFile(filepath.Join(w.Dir, "bkt/k"), data, 0o644))
		checkReadable(t, v, "k")
	})
}

func FuzzInlineData(f *testing.F) {
	f.Add([]byte("\x01\x82\xa1a\xc4\x01x\xa4null\xc4\x02yz"))
	f.Fuzz(func(t *testing.T, data []byte) {
		found, err := findInline(io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), NullVersion, "")
		if err == nil {
			_, err = readAt(found, 0, found.Size())
			noError(t, err)
		}
	})
}

func FuzzFormat(f *testing.F) {
	f.Add(writtenFile(f, volumetest.New(f, volumetest.Options{}), formatFile))
	f.Fuzz(func(t *testing.T, data []byte) {
		if format, _, err := parseFormat(data); err == nil && format != FormatXL && format != FormatFS {
			t.Fatalf("accepted the format %q", format)
		}
	})
}

func FuzzBucketSettings(f *testing.F) {
	f.Add(writtenFile(f, bucketWriter(f, volumetest.Options{FS: true}), SystemBucket+"/buckets/bkt/.metadata.bin"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var b Bucket
		if b.parseSettings(data) == nil && !bytes.Contains(data, b.Policy) {
			t.Fatalf("the policy %q is not in the input", b.Policy)
		}
	})
}

func FuzzChecksum(f *testing.F) {
	f.Add([]byte("\xc8\x01abcd\x02efghijkl"))
	f.Fuzz(func(t *testing.T, data []byte) {
		version := Version{Parts: make([]Part, 2)}
		if version.setChecksum(data); (version.Checksum.Algorithm == "") != (version.Checksum.Value == "") {
			t.Fatalf("%+v", version.Checksum)
		}
	})
}

func FuzzEncryptedConfig(f *testing.F) {
	const key = "config/config.json"
	var v *Volume
	for _, wrap := range []volumetest.KeyWrapper{volumetest.WrapBinary, volumetest.WrapJSON, volumetest.WrapJSONChaCha, volumetest.WrapDARE} {
		w := volumetest.New(f, volumetest.Options{FS: true, KMSKey: volumetest.KMSKey, KeyWrap: wrap})
		f.Add(writtenFile(f, w, SystemBucket+"/"+key))
		v = openWritten(f, w, volumetest.KMSKey)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = v.kms.unwrap("name", data, nil)
		if _, _, ok := parseConfigHeader(data); !ok {
			return // package miniocrypt has its own fuzz target
		}
		if plain, err := v.decryptConfig(key, data); err == nil && string(plain) != "{}" {
			t.Fatalf("decrypted %q", plain)
		}
	})
}

func TestMessagePackLimits(t *testing.T) {
	for depth, wantErr := range map[int]bool{maxNesting: false, maxNesting + 1: true} {
		u := unpacker{rest: append(bytes.Repeat([]byte{0x91}, depth), 0)}
		if u.skip(); (u.err != nil) != wantErr {
			t.Errorf("depth %d: %v", depth, u.err)
		}
	}
	for length, wantErr := range map[int]bool{maxParts: false, maxParts + 1: true} {
		u := unpacker{rest: append([]byte{0xdc, byte(length >> 8), byte(length)}, make([]byte, length)...)}
		if readList(&u, u.integer); (u.err != nil) != wantErr {
			t.Errorf("%d parts: %v", length, u.err)
		}
	}
}

func TestMessagePackIntegers(t *testing.T) {
	for encoded, want := range map[string]int64{
		"\x7f": 127, "\xff": -1, "\xcc\xff": 255, "\xcd\x01\x00": 256, "\xce\xff\xff\xff\xff": 1<<32 - 1,
		"\xd0\x80": -128, "\xd1\xff\xfe": -2, "\xd2\x00\x10\x00\x00": 1 << 20, "\xd3\xff\xff\xff\xff\xff\xff\xff\xfd": -3,
	} {
		u := unpacker{rest: []byte(encoded)}
		if got := u.integer(); got != want || u.err != nil || len(u.rest) > 0 {
			t.Errorf("%x: %d, %v", encoded, got, u.err)
		}
	}
}
