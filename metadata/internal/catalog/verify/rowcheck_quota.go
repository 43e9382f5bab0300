package verify

import (
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// userQuota checks a RowQuota. It comes before the users and buckets that it must agree with.
func (k *rowCheck) userQuota(key, value []byte) error {
	var q objects.UserQuota
	err := codec.Decode(value, q.Code)
	k.quotas[string(key)] = q
	return err
}

// finishQuotas compares the bytes of open uploads with their parts, and each user's usage with the
// counters of the user's buckets.
func (k *rowCheck) finishQuotas() {
	uploads := map[string]objects.Usage{}
	for id, u := range k.uploads.tracked {
		if u.count.Counted && u.count.Bytes != u.bytes {
			k.problem("upload %s has %d bytes, but its counter says %d", id, u.bytes, u.count.Bytes)
		}
		if u.listed != nil {
			bucket := u.listed.ChargedBucket()
			uploads[bucket] = uploads[bucket].Plus(u.count.Usage())
		}
	}
	owned := map[string]objects.Charge{}
	for name, b := range k.versions.buckets {
		switch said, open := k.said[name], uploads[name]; {
		case said.UploadBytes != open.UploadBytes:
			k.problem("bucket %q has %d bytes in open uploads, but its counter says %d", name, open.UploadBytes, said.UploadBytes)
		case said.Uploads != open.Uploads || said.UploadParts != open.UploadParts:
			k.problem("bucket %q has %d open uploads with %d parts, but its counters say %d and %d", name, open.Uploads, open.UploadParts, said.Uploads, said.UploadParts)
		}
		owned[b.Owner] = owned[b.Owner].Plus(k.said[name].Charge())
	}
	for user, q := range k.quotas {
		switch sum := owned[user]; {
		case !k.users[user] && user != access.RootUser:
			k.problem("user %q has a quota but does not exist", user)
		case q.Quota == objects.Quota{}:
			k.problem("user %q has a quota without a limit", user)
		case sum.Bytes != q.Bytes || sum.Objects != q.Objects:
			k.problem("user %q owns %d objects of %d bytes, but the quota counts %d of %d", user, sum.Objects, sum.Bytes, q.Objects, q.Bytes)
		case q.Counted && sum != q.Charge():
			k.problem("user %q owns %d delete markers and uploads and %d parts, but the quota counts %d and %d", user, sum.Others, sum.Parts, q.OtherRecords, q.UploadParts)
		}
	}
}
