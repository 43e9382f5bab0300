package replica

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/remote"
)

// OldKey is a key that an object had before it was renamed.
type OldKey struct {
	Key     string
	Deletes bool // its permanent deletes are replicated
	Swapped bool // it has the object now that this key had
}

// reuse sends a version without the data that the replica already has under this key or an old one. If
// it is not done, has is what the replica has under the version's ID by now.
func (k *keySync) reuse(ctx context.Context, v *version, data *object.Snapshot, was entry) (done bool, has entry, err error) {
	has = was
	count := leadingParts(data, has)
	var oldKeys []OldKey
	if k.rule.OldKeys != nil {
		oldKeys, err = k.rule.OldKeys(ctx)
	}
	if count == len(data.Parts) {
		// The object has returned to this key, or a swap has put it there. An overwrite with the same data
		// is sent again, because its parts may have other checksums.
		if count = 0; len(oldKeys) > 0 {
			oldKeys = []OldKey{{Key: k.key}}
		}
	}
	for i := 0; i < len(oldKeys) && count == 0 && err == nil; i++ {
		count, has, err = k.link(ctx, v, data, was, oldKeys[i])
	}
	if count == 0 && err == nil {
		count, has, err = k.rekey(ctx, v, data, was)
	}
	for count > 0 && count < len(data.Parts) && err == nil {
		count, has, err = k.append(ctx, v, data, has, count)
	}
	if errors.Is(classify(err), feed.ErrRejected) { // a refusal that also applies to the whole version is repeated then
		return false, has, nil
	}
	return count > 0, has, err
}

// rekey sends a change of the KMS key without data. Such a version has the data of an earlier one of its object
// key. It returns what link returns.
func (k *keySync) rekey(ctx context.Context, v *version, data *object.Snapshot, was entry) (int, entry, error) {
	if !v.SSE.Encrypts() || v.Appendable || len(data.Parts) == 0 {
		return 0, was, nil
	}
	from := was
	if v.VersionID != "" { // the replica has not listed the earlier versions
		earlier, err := k.sharesData(ctx, &v.Object)
		if err != nil || earlier == nil {
			return 0, was, err
		}
		listed, err := k.versions(ctx, k.key, earlier.Seq)
		i := slices.IndexFunc(listed, func(e entry) bool { return e.ID == earlier.Version() })
		if i < 0 {
			return 0, was, err
		}
		from = listed[i]
	}
	if from.KMS == "" && !v.SSE.IsKMS() || leadingParts(data, from) != len(data.Parts) {
		return 0, was, nil
	}
	r := linkRequest(v, was, k.key, from, data.Parts)
	r.Query.Set("rekey", "1")
	if err := k.writeVersion(ctx, opLink, r, v); err != nil {
		return 0, was, err
	}
	return len(data.Parts), reusedEntry(v), nil
}

// sharesData returns the source's version before o, if both have the same stored data.
func (k *keySync) sharesData(ctx context.Context, o *metadata.Object) (*metadata.Object, error) {
	page, err := k.Objects.ListVersions(ctx, k.bucket.Name, metadata.VersionQuery{
		ListQuery: metadata.ListQuery{Prefix: o.Key, Marker: o.Key, Limit: 1}, VersionMarker: o.Version(),
	})
	if err != nil || len(page.Versions) == 0 || page.Versions[0].Key != o.Key || page.Versions[0].ID != o.ID {
		return nil, err
	}
	return &page.Versions[0].Object, nil
}

// linkRequest asks for a version that has the parts of the replica's version from, of the key fromKey.
func linkRequest(v *version, was entry, fromKey string, from entry, parts []metadata.Part) remote.Request {
	r := change(v, was)
	maps.Copy(r.Query, url.Values{"from": {fromKey}, "from-id": {string(from.ID)}, "from-was": {from.digest()}, "data": {partsDigest(parts)}})
	return r
}

// leadingParts returns how many parts of the snapshot a version of the replica has, or 0 unless the
// snapshot is that version or has grown from it.
func leadingParts(data *object.Snapshot, e entry) (count int) {
	var size int64
	for ; count < len(data.Parts) && size < e.Size; count++ {
		size += data.Parts[count].Size
	}
	if _, etag := afterAppends(size, e.ETag, count, data.Parts[count:]); size != e.Size || etag != data.Object.ETag {
		return 0
	}
	return count
}

// reusedEntry is what the replica lists for a version that it has just got.
func reusedEntry(v *version) entry {
	e := entryOf(&v.Object)
	e.Size, e.ETag = v.Size, v.ETag
	return e
}

// append sends some of the parts after the first count, and returns how many the replica has then.
func (k *keySync) append(ctx context.Context, v *version, data *object.Snapshot, has entry, count int) (int, entry, error) {
	end := count + 1
	for size := data.Parts[count].Size; end < min(len(data.Parts), count+maxAppendParts); end++ {
		if size += data.Parts[end].Size; size > maxAppendBytes {
			break
		}
	}
	size, etag := afterAppends(has.Size, has.ETag, count, data.Parts[count:end])
	next := v.shortened(size, etag, data.Parts[end-1].Modified)
	r := change(next, has)
	r.Query.Set("data", partsDigest(data.Parts[:count]))
	r.Header.Set(partsHeader, encodeAppended(data.Parts[count:end]))
	if err := k.sendRange(ctx, opAppend, r, v, data, object.Span{Offset: has.Size, Length: size - has.Size}); err != nil {
		return count, has, err
	}
	return end, reusedEntry(next), nil
}

// link gives the key the data that the replica has under an old key, and returns the number of its parts.
func (k *keySync) link(ctx context.Context, v *version, data *object.Snapshot, was entry, old OldKey) (int, entry, error) {
	versions, err := k.versions(ctx, old.Key, 0)
	for _, from := range versions {
		count := leadingParts(data, from)
		if count == 0 {
			continue
		}
		mode, number, err := k.linkMode(ctx, old, from, was)
		if exclusive := v.Appendable || count < len(data.Parts); err != nil || exclusive && mode == "" && old.Key != k.key {
			return 0, was, err // parts that grow cannot be shared
		}
		next := v.shortened(from.Size, from.ETag, data.Parts[count-1].Modified)
		r := linkRequest(next, was, old.Key, from, data.Parts[:count])
		fields(r.Query).text("mode", mode)
		if err := k.write(ctx, opLink, r, max(number, v.Seq, v.Changed)); err != nil {
			return 0, was, err
		}
		return count, reusedEntry(next), nil
	}
	return 0, was, err
}

// linkMode decides what becomes of the replica's version of an old key, and returns the change number
// that covers this. It stays unless the source has deleted it.
func (k *keySync) linkMode(ctx context.Context, old OldKey, from, was entry) (mode string, number uint64, err error) {
	if !old.Deletes || old.Key == k.key || k.bucket.Versioning != metadata.Unversioned {
		return "", 0, nil
	}
	now, exists, err := currentVersion(ctx, k.Objects, k.bucket.Name, old.Key)
	if err != nil || exists && entryOf(&now).Content == from.Content {
		return "", 0, err
	}
	if err := k.Objects.Doubt(metadata.ErrVersionNotFound); errors.Is(err, object.ErrMayExist) {
		return "", 0, err
	}
	if number, err = k.changeNumber(ctx, k.consumer); old.Swapped && was.ID != "" {
		return modeSwap, number, err
	}
	return modeMove, number, err
}
