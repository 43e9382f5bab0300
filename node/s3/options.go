package s3

import "fmt"

// ACLHeaders is how the API treats ACL headers in a bucket that has ACLs disabled.
type ACLHeaders string

// The treatments of ACL headers.
const (
	RefuseACLHeaders ACLHeaders = "refuse" // as Amazon does
	IgnoreACLHeaders ACLHeaders = "ignore" // as MinIO does: they are neither applied nor stored
	EnableACLHeaders ACLHeaders = "enable" // new buckets have ACLs enabled
)

// Check validates Config.ACLHeaders.
func (a ACLHeaders) Check() error {
	if a != RefuseACLHeaders && a != IgnoreACLHeaders && a != EnableACLHeaders {
		return fmt.Errorf("%q is not refuse, ignore or enable", string(a))
	}
	return nil
}

// The range of Config.MaxPutSize: Amazon's limit and MinIO's.
const (
	DefaultMaxPutSize = 5 << 30
	LargestMaxPutSize = 5 << 40
)

// CheckMaxPutSize validates Config.MaxPutSize.
func CheckMaxPutSize(size int64) error {
	if size < DefaultMaxPutSize || size > LargestMaxPutSize {
		return fmt.Errorf("%d bytes is not between 5GiB and 5TiB", size)
	}
	return nil
}
