package replica

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// reuses reports whether this cluster supports opAppend and opLink.
func (x *exchange) reuses() bool { return x.Registry.Knows(metadata.Version9) }

// reusable returns a version and its data key, if it consists of the parts that the request expects.
func (x *exchange) reusable(ctx context.Context, key string, id metadata.VersionID, v *version) (metadata.Object, []byte, error) {
	o, parts, err := x.Objects.StatParts(ctx, object.Target{Bucket: x.Bucket, Key: key, VersionID: id, Judge: x.Objects.NewJudge(ctx)})
	if object.IsAbsent(err) || errors.Is(err, object.ErrDeleteMarker) || err == nil && partsDigest(parts) != x.Query["data"] {
		err = metadata.ErrNotAppendable
	}
	if err != nil {
		return o, nil, err
	}
	dataKey, err := x.Objects.ReuseContent(ctx, object.ContentDraft{Bucket: x.Bucket, Key: x.key, SSE: v.SSE}, o)
	return o, dataKey, err
}

// append commits each part on its own, so the version passes through the lengths that it had at the source.
func (x *exchange) append(ctx context.Context) error {
	if !x.reuses() {
		return errUnknownRequest
	}
	v, err := x.described()
	if err != nil {
		return err
	}
	parts, err := parseAppended(x.Header.Get(partsHeader))
	if err != nil {
		return object.Refuse(object.ErrInvalid, "The list of parts is not valid: %v", err)
	}
	w, err := x.prepare(ctx, metadata.ReplicaAppend, &v)
	if err != nil {
		return err
	}
	o, dataKey, err := x.reusable(ctx, x.key, v.Version(), &v)
	if err != nil {
		return err
	}
	if sse.Of(dataKey) != sse.Of(o.DataKey) { // an append keeps the stored data key
		return metadata.ErrNotAppendable
	}
	if w.Seen == nil || w.Seen.ID != o.ID || w.Seen.Size != o.Size {
		return metadata.ErrObjectChanged
	}
	body, err := x.Payload()
	if err != nil {
		return err
	}
	if size, etag := afterAppends(o.Size, o.ETag, o.Parts, parts); size != v.Size || etag != v.ETag || body.Size != size-o.Size {
		return metadata.ErrNotAppendable
	}
	for i := range parts {
		has, p := w.Seen, &parts[i]
		if w.Version = v.Object; i < len(parts)-1 {
			w.Version = v.shortened(has.Size+p.Size, metadata.AppendedETag(has.ETag, p.ETag, has.Parts+1), p.Modified).Object
		}
		err := x.Objects.AppendContent(ctx, *has, object.Payload{Body: io.LimitReader(body.Body, p.Size), Size: p.Size, MD5: &p.ETag}, func(c metadata.Content) error {
			w.Content = &c
			return x.Registry.WriteReplica(ctx, w)
		})
		if err != nil || i == len(parts)-1 {
			return x.changed(ctx, err)
		}
		now, err := x.Registry.ObjectVersion(ctx, x.Bucket, x.key, v.Version())
		if err != nil {
			return err
		}
		if w.Seen = &now; now.ID != has.ID || entryOf(&now) != entryOf(&w.Version) {
			return metadata.ErrObjectChanged
		}
	}
	return errUnknownRequest // parseAppended returns at least one part
}

// link adds a version that has the data of another key's version.
func (x *exchange) link(ctx context.Context) error {
	key, id, mode := x.Query["from"], metadata.VersionID(x.Query["from-id"]), x.Query["mode"]
	remove := mode == modeMove || mode == modeSwap
	if !x.reuses() || x.MayReuse == nil || key == "" || id == "" || mode != "" && !remove {
		return errUnknownRequest
	}
	if err := x.MayReuse(key, remove); err != nil {
		return err
	}
	v, err := x.described()
	if err != nil {
		return err
	}
	w, err := x.prepare(ctx, metadata.ReplicaLink, &v)
	if err != nil {
		return err
	}
	from, dataKey, err := x.reusable(ctx, key, id, &v)
	if err != nil {
		return err
	}
	if listedEntry(&from).digest() != x.Query["from-was"] {
		return metadata.ErrObjectChanged
	}
	if x.Query["rekey"] != "" && (from.Checksum.Algorithm != v.Checksum.Algorithm || !bytes.Equal(from.Checksum.Sum, v.Checksum.Sum)) {
		return metadata.ErrNotAppendable // it is a new upload of the same data, and its parts have other checksums
	}
	if w.From, err = metadata.NewLinkSource(from, dataKey, remove); err != nil {
		return err
	}
	if w.From.Swap = mode == modeSwap; w.From.Swap && w.Seen != nil {
		draft := object.ContentDraft{Bucket: x.Bucket, Key: key, SSE: sse.Of(w.Seen.DataKey)}
		if w.From.SwappedKey, err = x.Objects.ReuseContent(ctx, draft, *w.Seen); err != nil {
			return err
		}
	}
	return x.changed(ctx, x.Registry.WriteReplica(ctx, w))
}
