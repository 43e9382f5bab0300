package catalog

import "github.com/partstore/partstore/metadata/internal/codec"

// userQuota checks a rowQuota. It comes before the users and buckets that it must agree with.
func (k *rowCheck) userQuota(key, value []byte) error {
	var q UserQuota
	err := codec.Decode(value, q.code)
	k.quotas[string(key)] = q
	return err
}

// finishQuotas compares the bytes of open uploads with their parts, and each user's usage with the
// counters of the user's buckets.
func (k *rowCheck) finishQuotas() {
	uploads := map[string]Usage{}
	for id, u := range k.uploads.tracked {
		if u.count.Counted && u.count.Bytes != u.bytes {
			k.problem("upload %s has %d bytes, but its counter says %d", id, u.bytes, u.count.Bytes)
		}
		if u.listed != nil {
			bucket := u.listed.chargedBucket()
			uploads[bucket] = uploads[bucket].plus(u.count.usage())
		}
	}
	owned := map[string]charge{}
	for name, b := range k.versions.buckets {
		switch said, open := k.said[name], uploads[name]; {
		case said.UploadBytes != open.UploadBytes:
			k.problem("bucket %q has %d bytes in open uploads, but its counter says %d", name, open.UploadBytes, said.UploadBytes)
		case said.Uploads != open.Uploads || said.UploadParts != open.UploadParts:
			k.problem("bucket %q has %d open uploads with %d parts, but its counters say %d and %d", name, open.Uploads, open.UploadParts, said.Uploads, said.UploadParts)
		}
		owned[b.Owner] = owned[b.Owner].plus(k.said[name].charge())
	}
	for user, q := range k.quotas {
		switch sum := owned[user]; {
		case !k.users[user] && user != RootUser:
			k.problem("user %q has a quota but does not exist", user)
		case q.Quota == Quota{}:
			k.problem("user %q has a quota without a limit", user)
		case sum.bytes != q.Bytes || sum.objects != q.Objects:
			k.problem("user %q owns %d objects of %d bytes, but the quota counts %d of %d", user, sum.objects, sum.bytes, q.Objects, q.Bytes)
		case q.counted && sum != q.charge():
			k.problem("user %q owns %d delete markers and uploads and %d parts, but the quota counts %d and %d", user, sum.others, sum.parts, q.OtherRecords, q.UploadParts)
		}
	}
}
