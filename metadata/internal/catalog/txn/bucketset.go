package txn

// AllBuckets stands for every bucket in a BucketSet.
const AllBuckets = ""

const maxBucketSet = 1024

// A BucketSet names changed buckets in limited memory. If there are too many, its only member is AllBuckets.
type BucketSet map[string]struct{}

// Add adds a bucket's name or AllBuckets. It allocates the set if that is nil.
func (s *BucketSet) Add(bucket string) {
	if _, all := (*s)[AllBuckets]; all {
		return
	}
	if *s == nil {
		*s = BucketSet{}
	}
	if bucket == AllBuckets || len(*s) >= maxBucketSet {
		clear(*s)
		bucket = AllBuckets
	}
	(*s)[bucket] = struct{}{}
}
