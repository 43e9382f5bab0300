package miniovolume

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/minio/miniocrypt"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

func TestOpenRefusesOtherFormats(t *testing.T) {
	if _, err := Open(t.TempDir(), Keys{}); !errors.Is(err, ErrNotVolume) {
		t.Errorf("an empty directory: %v", err)
	}
	for format, want := range map[string]error{
		`{"version":"1","format":"xl","xl":{"version":"3","sets":[["a","b","c","d"]]}}`:  ErrSeveralDrives,
		`{"version":"1","format":"xl-single","xl":{"version":"3","sets":[["a"],["b"]]}}`: ErrSeveralDrives,
		`{"version":"1","format":"xl-single","xl":{"version":"4","sets":[["a"]]}}`:       errors.ErrUnsupported,
		`{"version":"1","format":"cache"}`:                                               errors.ErrUnsupported,
	} {
		w := volumetest.New(t, volumetest.Options{})
		w.WriteFile(formatFile, []byte(format))
		if _, err := Open(w.Dir, Keys{}); !errors.Is(err, want) || !IsVolume(w.Dir) {
			t.Errorf("%s: %v", format, err)
		}
	}
}

func TestEveryKeyFormat(t *testing.T) {
	name, encoded, _ := strings.Cut(volumetest.KMSKey, ":")
	secret, err := base64.StdEncoding.DecodeString(encoded)
	noError(t, err)
	for _, wrap := range []volumetest.KeyWrapper{volumetest.WrapBinary, volumetest.WrapJSON, volumetest.WrapJSONChaCha, volumetest.WrapDARE} {
		w := bucketWriter(t, volumetest.Options{KMSKey: volumetest.KMSKey, KeyWrap: wrap})
		w.Put("bkt", "s3", volumetest.Object{Data: []byte("data"), Encrypt: true})
		w.Put("bkt", "kms", volumetest.Object{Data: []byte("data"), SSEKMS: true})
		for _, key := range []string{volumetest.KMSKey, name + ":" + hex.EncodeToString(secret)} {
			v := openWritten(t, w, key)
			for _, object := range []string{"s3", "kms"} {
				if got, err := readRange(v, newestOf(t, v, object), 0, 4); string(got) != "data" {
					t.Errorf("format %d, %s: %q, %v", wrap, object, got, err)
				}
			}
		}
		for _, key := range []string{"", volumetest.OtherKMSKey, encoded, "name:" + encoded[4:]} {
			if _, err := Open(w.Dir, Keys{KMSSecretKey: key}); !errors.Is(err, ErrKey) || strings.Contains(err.Error(), encoded[4:]) {
				t.Errorf("format %d, key %q: %v", wrap, key, err)
			}
		}
		w.DamageMetadata(SystemBucket, "config/config.json")
		openWritten(t, w, volumetest.KMSKey)
	}
}

func TestOpenTriesTheKeyOnObjectsInFSMode(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{FS: true, KMSKey: volumetest.KMSKey, KeyWrap: volumetest.WrapDARE})
	noError(t, os.RemoveAll(filepath.Join(w.Dir, SystemBucket, "config")))
	w.Bucket("bkt", volumetest.Settings{Encryption: "<ServerSideEncryptionConfiguration/>"})
	w.Put("bkt", "a", volumetest.Object{KES: true})
	w.Put("bkt", "b", volumetest.Object{Encrypt: true})
	openWritten(t, w, volumetest.KMSKey)
	if _, err := Open(w.Dir, Keys{KMSSecretKey: volumetest.OtherKMSKey}); !errors.Is(err, ErrKey) {
		t.Errorf("a wrong key: %v", err)
	}
}

func TestBucketsAndTheirSettings(t *testing.T) {
	for _, fsMode := range []bool{false, true} {
		w := volumetest.New(t, volumetest.Options{FS: fsMode})
		w.Bucket("full", volumetest.Settings{
			Policy: "p", Quota: "q", Versioning: "v", ObjectLock: "o", Lifecycle: "l", Encryption: "e", Tagging: "t", Notification: "n", Replication: "r",
		})
		w.Bucket("damaged", volumetest.Settings{})
		w.PutSystem("buckets/damaged/.metadata.bin", []byte{1, 0, 1, 0, 0x81})
		w.PutSystem("buckets/old/policy.json", []byte("policy"))
		for _, file := range []string{"old/file", ".partstore/file", "lost+found/file", "notes.txt"} {
			w.WriteFile(file, nil)
		}
		buckets, err := openWritten(t, w, "").Buckets()
		if noError(t, err); len(buckets) != 3 {
			t.Fatalf("%+v", buckets)
		}
		wantReason(t, buckets[0].Unreadable, "buckets/damaged/.metadata.bin", ReasonDamaged)
		want := Bucket{
			Name: "full", Created: volumetest.Created(), Policy: []byte("p"), Quota: []byte("q"), Versioning: []byte("v"), ObjectLock: []byte("o"),
			Lifecycle: []byte("l"), Encryption: []byte("e"), Tagging: []byte("t"), Notification: []byte("n"), Replication: []byte("r"),
		}
		if !reflect.DeepEqual(buckets[1], want) || string(buckets[2].Policy) != "policy" || buckets[2].Created.IsZero() {
			t.Errorf("%+v", buckets)
		}
	}
}

func TestSystemObjects(t *testing.T) {
	for _, fsMode := range []bool{false, true} {
		w := volumetest.New(t, volumetest.Options{FS: fsMode, KMSKey: volumetest.KMSKey})
		w.PutConfig("config/iam/users/a/identity.json", []byte("secret"))
		w.PutConfig("config/iam/users/b/identity.json", []byte("secret"))
		if fsMode {
			w.WriteFile(SystemBucket+"/config/iam/users/b/identity.json", []byte{0xff})
		} else {
			w.DamageMetadata(SystemBucket, "config/iam/users/b/identity.json")
		}
		noError(t, os.Mkdir(filepath.Join(w.Dir, SystemBucket, "config/iam/users/empty"), 0o755))
		v := openWritten(t, w, volumetest.KMSKey)
		var keys []string
		for key, err := range v.ListSystem("config/iam/users/") {
			noError(t, err)
			keys = append(keys, key)
		}
		if !slices.Equal(keys, []string{"config/iam/users/a/identity.json", "config/iam/users/b/identity.json"}) {
			t.Fatalf("keys %q", keys)
		}
		if got, err := v.ReadConfig(keys[0]); string(got) != "secret" {
			t.Errorf("%q, %v", got, err)
		}
		_, err := v.ReadConfig(keys[1])
		wantReason(t, err, keys[1], ReasonDamaged)
		if _, err := v.ReadConfig("config/missing"); !errors.Is(err, ErrNotFound) {
			t.Errorf("a missing object: %v", err)
		}
	}
}

func TestConfigEncryptedWithTheRootCredentials(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{FS: true})
	data, err := miniocrypt.Encrypt("root:password", []byte("{}"))
	noError(t, err)
	w.PutSystem("config/config.json", data)
	v := openWritten(t, w, "")
	_, err = v.ReadConfig("config/config.json")
	wantReason(t, err, "config/config.json", ReasonKey)
	v.keys = Keys{RootUser: "root", RootPassword: "password"}
	if got, err := v.ReadConfig("config/config.json"); string(got) != "{}" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestReadingChangesNothing(t *testing.T) {
	for _, fsMode := range []bool{false, true} {
		w := bucketWriter(t, volumetest.Options{FS: fsMode})
		w.Put("bkt", "a/b", volumetest.Object{Data: []byte("data")})
		times := func(reset bool) map[string]time.Time {
			found := map[string]time.Time{}
			noError(t, filepath.Walk(w.Dir, func(name string, info fs.FileInfo, err error) error {
				if noError(t, err); reset {
					found[name] = volumetest.Created()
					return os.Chtimes(name, found[name], found[name])
				}
				found[name] = info.ModTime()
				return nil
			}))
			return found
		}
		before, v := times(true), openWritten(t, w, "")
		_, err := readRange(v, newestOf(t, v, walkedKeys(t, v, "", "")[0]), 0, 4)
		if noError(t, err); !maps.EqualFunc(before, times(false), time.Time.Equal) {
			t.Errorf("FS %t: the volume changed", fsMode)
		}
	}
}

func TestAFileIsDecryptedOncePerProcess(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{FS: true})
	data, err := miniocrypt.Encrypt("root:password", []byte("{}"))
	noError(t, err)
	w.PutSystem("config/config.json", data)
	want := func(text string) {
		t.Helper()
		v := openWritten(t, w, "")
		v.keys = Keys{RootUser: "root", RootPassword: "password"}
		got, err := v.ReadConfig("config/config.json")
		if string(got) != text {
			t.Fatalf("%q, %v; want %q", got, err, text)
		}
		clear(got) // must not change the cache
	}
	want("{}")
	want("{}")
	input := decryptionInput{sha256.Sum256([]byte("root:password")), sha256.Sum256(data)}
	if _, ok := decryptedFiles.Take(input); !ok {
		t.Fatal("the file is not in the cache")
	}
	decryptedFiles.Put(input, decryption{plain: []byte("cached")}, 1, maxDecryptedBytes)
	want("cached")
	data[len(data)-1]++
	w.PutSystem("config/config.json", data)
	want("")
}
