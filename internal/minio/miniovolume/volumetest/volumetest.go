// Package volumetest writes small MinIO volumes for tests.
//
// It shares no code with the reader in package miniovolume, so that a mistake in one shows in the other.
// A failure ends the test.
package volumetest

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// KMSKey and OtherKMSKey are different values of MINIO_KMS_SECRET_KEY with the same name.
const (
	KMSKey      = "test-key:MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	OtherKMSKey = "test-key:ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA="
)

// DeploymentID is the ID of every volume.
const DeploymentID = "11111111-2222-4333-8444-555555555555"

const system = ".minio.sys"

// Options describe a volume.
type Options struct {
	Dir    string // default: a temporary directory
	FS     bool   // FS mode instead of xl-single
	KMSKey string // NAME:BASE64; encrypts the configuration, and is needed for encrypted objects

	Container string     // the version of xl.meta, from "1.0" to "1.3" (default)
	BlockSize int        // default: 1 MiB
	KeyWrap   KeyWrapper // how data keys are encrypted
}

// Settings are the documents of a bucket.
type Settings struct {
	Policy, Quota                                                                     string // JSON
	Versioning, ObjectLock, Lifecycle, Encryption, Tagging, Notification, Replication string // XML
}

// Writer writes one volume.
type Writer struct {
	Dir string

	t        testing.TB
	options  Options
	versions map[string][]*version // by BUCKET/KEY, newest first
	written  int
}

// New formats a volume.
func New(t testing.TB, options Options) *Writer {
	t.Helper()
	if options.Dir == "" {
		options.Dir = t.TempDir()
	}
	if options.BlockSize == 0 {
		options.BlockSize = 1 << 20
	}
	w := &Writer{Dir: options.Dir, t: t, options: options, versions: map[string][]*version{}}
	layout := fmt.Sprintf(`"format":"xl-single","xl":{"version":"3","this":%q,"sets":[[%[1]q]]}`, ID(1))
	if options.FS {
		layout = `"format":"fs","fs":{"version":"2"}`
	}
	w.WriteFile(system+"/format.json", fmt.Appendf(nil, `{"version":"1","id":%q,%s}`, DeploymentID, layout))
	w.PutConfig("config/config.json", []byte("{}"))
	w.PutConfig("config/iam/format.json", []byte(`{"version":1}`))
	return w
}

// ID returns a version ID for each positive number.
func ID(n int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012x", n) }

// Created returns the time at which every bucket was created. Versions follow it at intervals of a second.
func Created() time.Time { return time.Date(2024, 1, 2, 3, 4, 5, 0, time.UTC) }

// Bucket creates a bucket, or replaces its settings.
func (w *Writer) Bucket(name string, s Settings) {
	w.t.Helper()
	w.check(os.MkdirAll(filepath.Join(w.Dir, name), 0o755))
	w.PutSystem("buckets/"+name+"/.metadata.bin", pack([]byte{1, 0, 1, 0}, fields{
		"Name": name, "Created": Created(), "LockEnabled": false,
		"PolicyConfigJSON": []byte(s.Policy), "QuotaConfigJSON": []byte(s.Quota),
		"VersioningConfigXML": []byte(s.Versioning), "ObjectLockConfigXML": []byte(s.ObjectLock),
		"LifecycleConfigXML": []byte(s.Lifecycle), "EncryptionConfigXML": []byte(s.Encryption),
		"TaggingConfigXML": []byte(s.Tagging), "NotificationConfigXML": []byte(s.Notification),
		"ReplicationConfigXML": []byte(s.Replication),
	}))
}

// PutSystem stores one of MinIO's own objects as it is. key is relative to .minio.sys.
func (w *Writer) PutSystem(key string, data []byte) {
	w.t.Helper()
	if w.options.FS {
		w.WriteFile(system+"/"+key, data)
		return
	}
	w.Put(system, key, Object{Data: data, Inline: w.options.Container != "1.0", ModTime: Created()})
}

// PutConfig is PutSystem, and encrypts the object if the volume has a KMS key.
func (w *Writer) PutConfig(key string, data []byte) {
	w.t.Helper()
	if w.options.KMSKey != "" {
		header, ciphertext := w.encryptConfig(key, data)
		data = append(append(binary.LittleEndian.AppendUint32([]byte{1}, uint32(len(header))), header...), ciphertext...)
	}
	w.PutSystem(key, data)
}

// WriteFile writes any file. name is relative to the volume.
func (w *Writer) WriteFile(name string, data []byte) {
	w.t.Helper()
	name = filepath.Join(w.Dir, name)
	w.check(os.MkdirAll(filepath.Dir(name), 0o755))
	w.check(os.WriteFile(name, data, 0o644))
}

// MetadataFile returns the path of a key's xl.meta or fs.json, relative to the volume.
func (w *Writer) MetadataFile(bucket, key string) string {
	if w.options.FS {
		return system + "/buckets/" + bucket + "/" + key + "/fs.json"
	}
	return folderOf(bucket, key) + "/xl.meta"
}

// DataFile returns the path of the file that has the last byte of a key's newest version, relative to the volume.
func (w *Writer) DataFile(bucket, key string) string {
	v := w.versions[bucket+"/"+key][0]
	switch {
	case w.options.FS:
		return bucket + "/" + key
	case v.Inline:
		return w.MetadataFile(bucket, key)
	}
	return fmt.Sprintf("%s/%s/part.%d", folderOf(bucket, key), v.dataDir, len(v.parts))
}

// DamageData changes the last stored byte of a key's newest version.
func (w *Writer) DamageData(bucket, key string) {
	w.t.Helper()
	w.edit(w.DataFile(bucket, key), func(data []byte) { data[len(data)-1] ^= 1 })
}

// DamageMetadata overwrites a few bytes of a key's xl.meta or fs.json.
func (w *Writer) DamageMetadata(bucket, key string) {
	w.t.Helper()
	w.edit(w.MetadataFile(bucket, key), func(data []byte) { copy(data[16:], "\x00\xc1\xc1\xc1") })
}

func (w *Writer) edit(name string, change func([]byte)) {
	w.t.Helper()
	data, err := os.ReadFile(filepath.Join(w.Dir, name))
	w.check(err)
	change(data)
	w.WriteFile(name, data)
}

func (w *Writer) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func folderOf(bucket, key string) string {
	if stem, ok := strings.CutSuffix(key, "/"); ok {
		key = stem + "__XLDIR__"
	}
	return bucket + "/" + key
}
