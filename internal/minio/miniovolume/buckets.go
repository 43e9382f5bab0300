package miniovolume

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
)

// bucketName matches the folders that MinIO shows as buckets. It excludes dot folders and lost+found.
var bucketName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._:-]{1,61}[A-Za-z0-9]$`)

// Buckets returns all buckets in name order.
func (v *Volume) Buckets() ([]Bucket, error) {
	entries, err := os.ReadDir(v.dir)
	if err != nil {
		return nil, fmt.Errorf("list the buckets of the MinIO volume: %w", err)
	}
	var buckets []Bucket
	for _, entry := range entries {
		if bucket, err := v.Bucket(entry.Name()); err == nil {
			buckets = append(buckets, bucket)
		}
	}
	return buckets, nil
}

// Bucket returns one bucket, or ErrNoBucket. Any other failure is in the result's Unreadable.
func (v *Volume) Bucket(name string) (Bucket, error) {
	err := v.checkBucket(name)
	if errors.Is(err, ErrNoBucket) {
		return Bucket{}, err
	} else if err != nil {
		return Bucket{Name: name, Unreadable: nameFailure(name, "", "", err)}, nil
	}
	bucket, key := Bucket{Name: name}, "buckets/"+name+"/.metadata.bin"
	data, err := v.ReadSystem(key)
	if errors.Is(err, ErrNotFound) {
		err = v.readOldSettings(&bucket)
	} else if err == nil {
		err = bucket.parseSettings(data)
	}
	if err != nil {
		bucket = Bucket{Name: name, Unreadable: nameFailure(SystemBucket, key, "", err)}
	}
	if bucket.Created.Unix() <= 0 {
		if info, err := v.stat(name); err == nil {
			bucket.Created = info.ModTime().UTC()
		}
	}
	return bucket, nil
}

// checkBucket returns ErrNoBucket or an *UnreadableError, unless name is the folder of a bucket.
func (v *Volume) checkBucket(name string) error {
	if !bucketName.MatchString(name) {
		return ErrNoBucket
	}
	info, err := v.stat(name)
	if errors.Is(err, ErrNotFound) || err == nil && !info.IsDir() {
		return ErrNoBucket
	} else if err != nil {
		return nameFailure(name, "", "", err)
	}
	return nil
}

// setting is a document of a bucket, its field in .metadata.bin, and the file that held it before that existed.
type setting struct {
	document    *[]byte
	field, file string
}

func (b *Bucket) settings() []setting {
	return []setting{
		{&b.Policy, "PolicyConfigJSON", "policy.json"},
		{&b.Quota, "QuotaConfigJSON", "quota.json"},
		{&b.Versioning, "VersioningConfigXML", "versioning.xml"},
		{&b.ObjectLock, "ObjectLockConfigXML", "object-lock.xml"},
		{&b.Lifecycle, "LifecycleConfigXML", "lifecycle.xml"},
		{&b.Encryption, "EncryptionConfigXML", "bucket-encryption.xml"},
		{&b.Tagging, "TaggingConfigXML", "tagging.xml"},
		{&b.Notification, "NotificationConfigXML", "notification.xml"},
		{&b.Replication, "ReplicationConfigXML", "replication.xml"},
	}
}

// parseSettings reads .metadata.bin: a format, a version, and a MessagePack map.
func (b *Bucket) parseSettings(data []byte) error {
	body, ok := bytes.CutPrefix(data, []byte{1, 0, 1, 0})
	if !ok {
		return failure(ReasonUnsupported, "the bucket's settings have the unknown format %.4x", data)
	}
	documents := map[string]*[]byte{}
	for _, s := range b.settings() {
		documents[s.field] = s.document
	}
	u, locked := unpacker{rest: body}, false
	for name := range u.fields() {
		switch document := documents[name]; {
		case document != nil:
			if text := u.bytes(); len(text) > 0 {
				*document = text
			}
		case name == "Created":
			b.Created = u.time()
		case name == "LockEnabled":
			locked = u.boolean()
		default:
			u.skip()
		}
	}
	if locked && b.ObjectLock == nil { // old releases had only this flag
		b.ObjectLock = []byte("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
	}
	if locked && b.Versioning == nil {
		b.Versioning = []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	}
	return u.err
}

// readOldSettings reads the separate files of releases before .metadata.bin.
func (v *Volume) readOldSettings(b *Bucket) error {
	for _, s := range b.settings() {
		data, err := v.ReadSystem("buckets/" + b.Name + "/" + s.file)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
		if len(data) > 0 {
			*s.document = data
		}
	}
	return nil
}
