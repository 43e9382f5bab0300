package catalog

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Below these amounts, old versions and delete markers are not worth an operator's attention.
const (
	manyVersions     = 10_000
	manyVersionBytes = 1 << 30
)

// MostlyNoncurrent reports whether there are many noncurrent versions, and they outweigh the
// current ones in number or in size.
func (u Usage) MostlyNoncurrent() bool {
	return u.NoncurrentObjects > max(u.Objects, manyVersions) || u.NoncurrentBytes > max(u.Bytes, manyVersionBytes)
}

// MostlyMarkers reports whether there are many delete markers, and they outnumber all versions.
func (u Usage) MostlyMarkers() bool {
	return u.DeleteMarkers > max(u.Objects+u.NoncurrentObjects, manyVersions)
}

// NoncurrentBucket is a bucket that consists mostly of noncurrent versions or delete markers.
type NoncurrentBucket struct {
	Name      string
	Usage     Usage
	Lifecycle []byte // its rules; nil if it has none
}

// LocalNoncurrentBuckets returns all such buckets by name. It reads this node's rows, which may lag.
func (r *Catalog) LocalNoncurrentBuckets() (buckets []NoncurrentBucket, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		return scan(rows, []byte{rowUsage}, func(key, value []byte) error {
			var u usageRow
			if err := codec.Decode(value, u.code); err != nil || !u.MostlyNoncurrent() && !u.MostlyMarkers() {
				return err
			}
			b := NoncurrentBucket{Name: string(key[1:]), Usage: u.Usage}
			_, err := getRow(rows, settingKey(b.Name, SettingLifecycle), codeSetting(&b.Lifecycle))
			buckets = append(buckets, b)
			return err
		})
	})
	return buckets, err
}
