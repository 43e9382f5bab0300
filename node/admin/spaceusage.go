package admin

// SpaceUsage says what uses the cluster's space:
//
//	DriveBytes = Stored.Total() - SharedBytes + WritingBytes + ParityBytes + FreeingBytes
type SpaceUsage struct {
	Stored
	// SharedBytes of the buckets take no space: copies that share their data, and what a migration or restore has yet to copy.
	SharedBytes int64 `json:"shared_bytes"`
	// WritingBytes belong to no bucket yet, such as the first parts of a very large PUT. Only the difference between them
	// and SharedBytes is known, so one of the two is always 0.
	WritingBytes int64 `json:"writing_bytes"`
	// ParityBytes include the extra copies of small objects, and what encryption adds.
	ParityBytes  int64 `json:"parity_bytes"`
	FreeingBytes int64 `json:"freeing_bytes"` // including their parity
	DriveBytes   int64 `json:"drive_bytes"`
	// Estimated says that only Stored is exact, because much was just deleted or the registry's index is unusable.
	Estimated bool `json:"estimated,omitempty"`

	MostNoncurrent BucketBytes `json:"most_noncurrent,omitzero"` // the bucket whose old versions are largest
}

// BucketBytes is an amount of data in one bucket.
type BucketBytes struct {
	Bucket string `json:"bucket"`
	Bytes  int64  `json:"bytes"`
}

// Total returns the size of current objects, old versions and incomplete uploads.
func (s Stored) Total() int64 { return s.Bytes + s.NoncurrentBytes + s.UploadBytes }

// Stored returns what the bucket holds.
func (b Bucket) Stored() Stored {
	return Stored{
		Objects: b.Objects, Bytes: b.Bytes, NoncurrentObjects: b.NoncurrentObjects, NoncurrentBytes: b.NoncurrentBytes,
		UploadBytes: b.UploadBytes,
	}
}

// OtherBytes returns how much of the drives is neither free nor in s.Usage, such as the reserve and other files. That is
// known only while all drives are up.
func (s *Status) OtherBytes() (bytes int64, known bool) {
	if s.Usage == nil || len(s.Lost)+len(s.Fenced) > 0 {
		return 0, false
	}
	bytes = s.Stores.CapacityBytes - s.Stores.FreeBytes - s.Usage.DriveBytes
	return max(bytes, 0), bytes >= 0
}
