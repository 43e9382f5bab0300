package source

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/walk"
)

// maxHistory limits the versions of one key that History holds in memory.
const maxHistory = 100_000

// KeyVersions are versions of one key.
type KeyVersions struct {
	Versions []metadata.SourceVersion
	Complete bool // they are all that the key has, newest first
}

// retryingStore retries a request after an error that may be transient, because a walk cannot be resumed.
type retryingStore struct {
	client *remote.Client
	delay  time.Duration
}

// Browse asks twice for the last of several pages, because a store that is restarting may report
// the end too early.
func (s retryingStore) Browse(ctx context.Context, q remote.Query) (remote.Listing, error) {
	if s.client.Local() { // a volume never ends a listing early, and a request for each folder would be slow
		q.Delimiter = ""
		return s.try(ctx, q)
	}
	page, err := s.try(ctx, q)
	if err != nil || page.Truncated || q.Position == (remote.Position{}) {
		return page, err
	}
	again, err := s.try(ctx, q)
	if err != nil || again.Truncated || len(again.Entries)+len(again.Folders) > len(page.Entries)+len(page.Folders) {
		return again, err
	}
	return page, nil
}

func (s retryingStore) try(ctx context.Context, q remote.Query) (remote.Listing, error) {
	const tries = 4
	for try := 1; ; try++ {
		page, err := s.client.Browse(ctx, q)
		if err == nil || try == tries || remote.FromS3(err) && remote.Status(err) < http.StatusTooManyRequests {
			return page, err
		}
		if tick.Sleep(ctx, time.Duration(try)*s.delay) != nil {
			return page, err
		}
	}
}

// Walk lists the bucket folder by folder, which List does not, and passes each page to visit. Pages
// come in any order. A volume in this process is listed flat. delay is the unit of the time between tries of a request.
func (b Bucket) Walk(ctx context.Context, delay time.Duration, visit func([]KeyVersions) error) error {
	var visitErr error
	err := walk.Bucket(ctx, retryingStore{b.client, delay}, walk.Options{Versions: b.Versioned}, func(entries []remote.Entry) error {
		var keys []KeyVersions
		for len(entries) > 0 {
			n := 1
			for n < len(entries) && entries[n].Key == entries[0].Key {
				n++
			}
			// The first and the last key may have more versions on other pages.
			complete := !b.Versioned || len(keys) > 0 && n < len(entries) && newestFirst(entries[:n], metadata.ListPosition{}) == nil
			keys, entries = append(keys, KeyVersions{versionsOf(entries[:n]), complete}), entries[n:]
		}
		visitErr = visit(keys)
		return visitErr
	})
	if visitErr != nil {
		return visitErr
	}
	return failed(err)
}

// History returns all versions of a key, newest first.
func (b Bucket) History(ctx context.Context, key string) ([]metadata.SourceVersion, error) {
	var all []remote.Entry
	for page, err := range walk.Pages(ctx, b.client, remote.Query{Prefix: key, Delimiter: "/", Versions: b.Versioned}) {
		if err != nil {
			return nil, failed(err)
		}
		passed := len(page.Entries) > 0 && page.Entries[len(page.Entries)-1].Key != key
		all = append(all, slices.DeleteFunc(page.Entries, func(e remote.Entry) bool { return e.Key != key })...)
		if len(all) > maxHistory {
			return nil, failedf("%.200q has more than %d versions, which is too many to catch up with", key, maxHistory)
		}
		if passed && len(all) > 0 {
			break
		}
	}
	if err := newestFirst(all, metadata.ListPosition{}); err != nil {
		return nil, failed(err)
	}
	return versionsOf(all), nil
}

// Has asks for a version directly. It reports false only if the store itself says that it has none.
func (b Bucket) Has(ctx context.Context, v metadata.SourceVersion) (bool, error) {
	r := b.about(metadata.Object{Key: v.Key, VersionID: v.VersionID})
	r.header.Set("Range", "bytes=0-0")
	resp, err := b.read(ctx, r)
	if err == nil {
		defer resp.Body.Close()
		if resp.Header.Get("ETag") == "" {
			return false, failedf("%w: it has no ETag", remote.ErrNotS3)
		}
		return true, nil
	}
	e, _ := errors.AsType[*remote.Error](err)
	switch {
	case e != nil && v.DeleteMarker && e.Header.Get("X-Amz-Delete-Marker") == "true":
		return true, nil
	case absent(err):
		return false, nil
	case slices.Contains([]string{"MethodNotAllowed", "InvalidRange", "InvalidObjectState", "InvalidRequest"}, remote.Code(err)):
		return true, nil // a delete marker, or an object that is empty, archived or encrypted with SSE-C
	case remote.Code(err) == miniovolume.CodeUnreadable:
		return true, nil
	}
	return false, err
}
