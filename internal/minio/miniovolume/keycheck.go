package miniovolume

import "fmt"

// checkKey returns ErrKey if it finds something that is encrypted with a KMS key, and can decrypt nothing.
// One success is enough, so that a damaged file is not taken for a wrong key.
func (v *Volume) checkKey() error {
	var refusal error
	for _, key := range []string{"config/iam/format.json", "config/config.json"} {
		data, _ := v.ReadSystem(key) // whoever needs the object reports its damage
		if header, _, ok := parseConfigHeader(data); ok {
			_, err := v.configKey(key, header)
			if err == nil {
				return nil
			}
			refusal = nameFailure(SystemBucket, key, "", err)
		}
	}
	if refusal == nil && v.format == FormatFS {
		refusal = v.tryKeyOnObjects()
	}
	if refusal != nil {
		return fmt.Errorf("%w: %w", ErrKey, refusal)
	}
	return nil
}

// tryKeyOnObjects serves releases that did not encrypt their configuration with the KMS key. It examines
// the first objects of buckets with default encryption.
func (v *Volume) tryKeyOnObjects() (refusal error) {
	const objectsPerBucket = 16
	buckets, _ := v.Buckets() // the caller's own listing reports a failure
	for _, bucket := range buckets {
		if bucket.Encryption == nil {
			continue
		}
		examined := 0
		for object, err := range v.Walk(bucket.Name, "", "") {
			if err != nil {
				break // the caller's own walk reports it
			}
			for _, version := range object.Versions {
				if version.stored.objectKey != nil {
					return nil
				}
				if e := version.Unreadable; e != nil && (e.Reason == ReasonKey || e.Reason == ReasonKES) {
					refusal = e
				}
			}
			if examined++; examined == objectsPerBucket {
				break
			}
		}
	}
	return refusal
}
