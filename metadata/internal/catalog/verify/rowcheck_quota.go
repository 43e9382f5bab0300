package verify

import (
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file is part of rowCheck (rowcheck.go), which reads all rows (key-value pairs) of the registry in key order
// and reports those that contradict each other. The first byte of a key gives the kind of row. Each kind has a
// method that receives the rest of the key, and the value. The methods whose names start with finish run after the
// last row.

// userQuota decodes the row with a user's quota and usage. This row must agree with the rows of users and buckets,
// which have not been read yet, so finishQuotas compares them later.
func (k *rowCheck) userQuota(key, value []byte) error {
	var q objects.UserQuota
	err := codec.Decode(value, q.Code)
	k.quotas[string(key)] = q
	return err
}

// finishUsage compares the stored usage counters of each bucket with the object versions and open uploads that the
// check found.
//
// It also checks the bucket's change counter, which gives each write a sequence number, called its change number.
// The counter must be at least as high as every change number in the bucket's object versions and change feed.
func (k *rowCheck) finishUsage() {
	for name, b := range k.versions.buckets {
		stored, actual := k.stored[name], k.actual[name]
		want := stored
		want.Usage, want.Seq = actual, max(stored.Seq, k.lastChange(&b))
		fix := correction{objects.UsageKey(name), want.Code}
		if stored.Objects != actual.Objects || stored.Bytes != actual.Bytes {
			k.derivedProblem(fix, "bucket %q has %d objects of %d bytes, but its counters say %d objects of %d bytes", name, actual.Objects, actual.Bytes, stored.Objects, stored.Bytes)
		}
		if stored.NoncurrentObjects != actual.NoncurrentObjects || stored.NoncurrentBytes != actual.NoncurrentBytes || stored.DeleteMarkers != actual.DeleteMarkers {
			k.derivedProblem(fix, "bucket %q has %d noncurrent versions of %d bytes and %d delete markers, but its counters say %d, %d and %d", name,
				actual.NoncurrentObjects, actual.NoncurrentBytes, actual.DeleteMarkers, stored.NoncurrentObjects, stored.NoncurrentBytes, stored.DeleteMarkers)
		}
		if stored.UploadBytes != actual.UploadBytes {
			k.derivedProblem(fix, "bucket %q has %d bytes in open uploads, but its counter says %d", name, actual.UploadBytes, stored.UploadBytes)
		}
		if stored.Uploads != actual.Uploads || stored.UploadParts != actual.UploadParts {
			k.derivedProblem(fix, "bucket %q has %d open uploads with %d parts, but its counters say %d and %d", name, actual.Uploads, actual.UploadParts, stored.Uploads, stored.UploadParts)
		}
		const behind = "bucket %q has change number %d, but its counter is at %d"
		switch {
		case want.Seq == stored.Seq:
		// not correctable: the bucket's timestamps (Stamp, Horizon) were lost with the counter, and cannot be
		// recomputed
		case stored.Seq == 0:
			k.problem(behind, name, want.Seq, stored.Seq)
		default:
			k.derivedProblem(fix, behind, name, want.Seq, stored.Seq)
		}
	}
}

// lastChange returns the highest change number in the object versions and the change feed of a bucket.
func (k *rowCheck) lastChange(b *objects.Bucket) (seq uint64) {
	if found := k.versions.found[b.Name]; found != nil {
		seq = found.lastSeq
	}
	if feed := k.feeds[b.FeedRef()]; feed != nil {
		seq = max(seq, feed.Head)
	}
	return seq
}

// finishQuotas compares the usage in each user's quota row with the contents of the user's buckets.
func (k *rowCheck) finishQuotas() {
	owned := map[string]objects.Charge{}
	for name, b := range k.versions.buckets {
		owned[b.Owner] = owned[b.Owner].Plus(k.actual[name].Charge())
	}
	for user, q := range k.quotas {
		sum, want := owned[user], q
		want.Bytes, want.Objects, want.OtherRecords, want.UploadParts = sum.Bytes, sum.Objects, sum.Others, sum.Parts
		fix := correction{objects.QuotaKey(user), want.Code}
		switch {
		case !k.users[user] && user != access.RootUser:
			k.problem("user %q has a quota but does not exist", user)
		case q.Quota == objects.Quota{}:
			k.problem("user %q has a quota without a limit", user)
		case sum.Bytes != q.Bytes || sum.Objects != q.Objects:
			k.derivedProblem(fix, "user %q owns %d objects of %d bytes, but the quota counts %d of %d", user, sum.Objects, sum.Bytes, q.Objects, q.Bytes)
		case q.Counted && sum != q.Charge():
			k.derivedProblem(fix, "user %q owns %d delete markers and uploads and %d parts, but the quota counts %d and %d", user, sum.Others, sum.Parts, q.OtherRecords, q.UploadParts)
		}
	}
}
