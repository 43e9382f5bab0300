package catalog

import "github.com/cockroachdb/pebble/v2"

// findObject is Catalog.Object on given rows.
func findObject(rows pebble.Reader, bucket, key string) (Object, error) {
	o, err := readVersion(rows, bucket, key, "")
	if err == nil && o.DeleteMarker {
		return Object{}, ErrObjectNotFound
	}
	return o, err
}
