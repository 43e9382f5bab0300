package s3

// ACLHeaders is how the API treats ACL headers in a bucket that has ACLs disabled.
type ACLHeaders string

// The treatments of ACL headers.
const (
	RefuseACLHeaders ACLHeaders = "refuse" // as Amazon does
	IgnoreACLHeaders ACLHeaders = "ignore" // as MinIO does: they are neither applied nor stored
	EnableACLHeaders ACLHeaders = "enable" // new buckets have ACLs enabled
)

// The range of Config.MaxPutSize: Amazon's limit and MinIO's.
const (
	DefaultMaxPutSize = 5 << 30
	LargestMaxPutSize = 5 << 40
)
