package fetch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
)

// MirrorHeader marks the requests that a mirror sends. They start no other download, so mirrors
// that point at themselves or at each other cannot loop.
const MirrorHeader = "X-Partstore-Mirror"

// maxAttribute limits each header of the source that is stored with the object, in bytes.
const maxAttribute = 2048

// Read is an authorized request for the bytes of an object.
type Read struct {
	Bucket *metadata.BucketPermissions // that the request is addressed to
	Target object.Target
	Part   int         // the position of the part that is wanted, from 1; 0 if none is
	Header http.Header // of the request
}

// ReadMirrored is object.Service.ReadPart, but first stores a missing object if the bucket's
// mirror source has it. f may be nil.
func (f *Fetcher) ReadMirrored(ctx context.Context, objects *object.Service, r Read) (*object.Reader, error) {
	o, err := objects.ReadPart(ctx, r.Target, r.Part)
	if err == nil || !r.mirrors(objects.Doubt(err)) {
		return o, err
	}
	source, err := f.source(r)
	if err != nil {
		return nil, err
	}
	if err := f.fillOnce(ctx, fillKey{r.Target.Bucket, r.Target.Key}, func() error { return f.store(ctx, objects, r, source) }); err != nil {
		return nil, err
	}
	return objects.ReadPart(ctx, r.Target, r.Part)
}

// mirrors reports whether a failed lookup is a reason to ask the source. A delete marker is not:
// otherwise a reader could undo a deletion.
func (r Read) mirrors(lookup error) bool {
	return activeMirror(r.Bucket.Mirror) && !r.Bucket.Replica && r.Target.Bucket == r.Bucket.Name &&
		errors.Is(lookup, metadata.ErrObjectNotFound) && !errors.As(lookup, new(*object.MarkerError)) &&
		r.Target.VersionID == "" && !hasDotSegment(r.Target.Key) && r.Header.Get(MirrorHeader) == ""
}

// source checks the host again, because the operator may have removed it since the setting was stored.
func (f *Fetcher) source(r Read) (*url.URL, error) {
	m, err := decodeMirror(r.Bucket.Mirror)
	if err != nil {
		return nil, err
	}
	source, err := m.locate(r.Target.Key)
	if err == nil && f.admit(source) != nil {
		err = object.Refuse(ErrUpstream, "The mirror source of this bucket is not in this node's fetch_hosts")
	}
	return source, err
}

type fillKey struct{ bucket, key string }

// fill is a download for a mirror. err is set before done is closed.
type fill struct {
	done chan struct{}
	err  error
}

// fillOnce calls store, or waits for the result of the call that is running for the same object.
func (f *Fetcher) fillOnce(ctx context.Context, key fillKey, store func() error) error {
	f.mu.Lock()
	running, found := f.fills[key]
	if !found {
		running = &fill{done: make(chan struct{}), err: ErrUpstream} // stays if store panics
		f.fills[key] = running
	}
	f.mu.Unlock()
	if found {
		select {
		case <-running.done:
			return running.err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	defer func() {
		f.mu.Lock()
		delete(f.fills, key)
		f.mu.Unlock()
		close(running.done)
	}()
	running.err = store()
	return running.err
}

// store copies an object from the source, unless somebody else writes the key first. It continues
// if the client leaves, or an object that takes longer than the client's timeout would never arrive.
func (f *Fetcher) store(ctx context.Context, objects *object.Service, r Read, source *url.URL) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(f.lifetime, cancel)()

	slot := f.slots.Lease(ctx)
	defer slot.Release()
	if err := slot.Queue(ctx, 1); err != nil {
		return err
	}
	body, err := f.get(ctx, source, http.Header{MirrorHeader: {"1"}}, func() {})
	if errors.Is(err, object.ErrDenied) { // not the reader's fault
		return object.Refuse(ErrUpstream, "The mirror source resolves or redirects to an address that is not allowed")
	} else if err != nil {
		return err
	}
	defer body.Close()
	if body.Size > metadata.MaxPartSize {
		return object.Refuse(ErrUpstream, "The object at the mirror source is larger than 5 GiB")
	}
	draft := object.Draft{Bucket: r.Target.Bucket, Key: r.Target.Key, Attributes: attributes(body.Header), If: metadata.Condition{Kind: metadata.IfAbsent}}
	ctx = kms.WithUser(ctx, r.Bucket.Owner)
	switch _, err := objects.Put(metadata.WithOrigin(ctx, metadata.Origin{User: r.Bucket.Owner}), draft, object.Payload{Body: body, Size: body.Size}); {
	case err == nil, errors.Is(err, object.ErrPrecondition):
		return nil
	case errors.Is(err, metadata.ErrQuotaExceeded): // the reader may not know the owner's usage
		return object.Refuse(metadata.ErrQuotaExceeded, "Storing the object from the mirror source would exceed a quota")
	default:
		return fmt.Errorf("store an object from the mirror source: %w", err)
	}
}

// attributes returns the headers of a source that are stored with the object.
func attributes(h http.Header) object.Attributes {
	kept := object.Attributes{}
	for _, name := range object.HTTPAttributes {
		if value := h.Get(name); value != "" && len(value) <= maxAttribute && api.IsHeaderValue(value) {
			kept[name] = value
		}
	}
	return kept
}
