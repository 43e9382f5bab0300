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
	uploadBytes := map[string]int64{}
	for id, u := range k.uploads.tracked {
		if u.count.Counted && u.count.Bytes != u.bytes {
			k.problem("upload %s has %d bytes, but its counter says %d", id, u.bytes, u.count.Bytes)
		}
		if u.listed != nil {
			uploadBytes[u.listed.Bucket] += u.count.Bytes
		}
	}
	owned := map[string]charge{}
	for name, b := range k.versions.buckets {
		if said := k.said[name].UploadBytes; said != uploadBytes[name] {
			k.problem("bucket %q has %d bytes in open uploads, but its counter says %d", name, uploadBytes[name], said)
		}
		owned[b.Owner] = owned[b.Owner].plus(k.said[name].charge())
	}
	for user, q := range k.quotas {
		switch sum := owned[user]; {
		case !k.users[user] && user != RootUser:
			k.problem("user %q has a quota but does not exist", user)
		case q.Quota == Quota{}:
			k.problem("user %q has a quota without a limit", user)
		case sum != charge{q.Bytes, q.Objects}:
			k.problem("user %q owns %d objects of %d bytes, but the quota counts %d of %d", user, sum.objects, sum.bytes, q.Objects, q.Bytes)
		}
	}
}
