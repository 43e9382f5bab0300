package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/walk"
)

// A MinIO server leaves a/b out of every listing while a version or delete marker of a exists. Only the usage report of
// its scanner, which counts the keys of each bucket, shows that such objects exist.

// maxUsageReport limits the report, which has about 1 KiB for each bucket.
const maxUsageReport = 64 << 20

// ErrNoCount means that a MinIO server does not give its usage report to the target's key.
var ErrNoCount = errors.New("cannot read MinIO's object count")

// Census compares the listing of a bucket in a MinIO server with the count of its scanner.
type Census struct {
	Listed  int64     // keys, including those that have only delete markers
	Counted int64     // the same according to the scanner; 0 until it has reached the bucket
	Scanned time.Time // by MinIO's clock; zero until the scanner has reached the bucket

	from   Bucket
	newest time.Time     // of the listed versions, by MinIO's clock
	age    time.Duration // of the count when it was read, at most
}

// TakeCensus returns nil if the store is not a MinIO server. delay is as in Walk.
func (b Bucket) TakeCensus(ctx context.Context, delay time.Duration) (*Census, error) {
	if b.client.Local() {
		return nil, nil
	}
	b.Urgent = true
	if minio, err := b.looksLikeMinIO(ctx); err != nil || !minio {
		return nil, err
	}
	c := &Census{from: b}
	// MinIO reserves the bucket name in the report's path. So this is a served volume, or a store that imitates MinIO.
	if err := c.Recount(ctx); remote.Code(err) == "NoSuchBucket" || remote.Code(err) == "NoSuchKey" {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	settings, err := b.Settings(ctx)
	if err != nil {
		return nil, err
	}
	options := walk.Options{Versions: settings.Versioning != metadata.Unversioned}
	err = walk.Bucket(ctx, retryingStore{b.client, delay}, options, func(entries []remote.Entry) error {
		for _, e := range entries {
			if e.Latest {
				c.Listed++
			}
			if e.Modified.After(c.newest) {
				c.newest = e.Modified
			}
		}
		return nil
	})
	if err != nil {
		return nil, failed(err)
	}
	return c, c.Recount(ctx)
}

// looksLikeMinIO also works behind a proxy that replaces headers, and for a key that may not list buckets.
func (b Bucket) looksLikeMinIO(ctx context.Context) (bool, error) {
	resp, err := b.read(ctx, request{query: url.Values{"list-type": {"2"}, "max-keys": {"1"}, "fetch-owner": {"true"}}})
	if err != nil {
		if status := remote.Status(err); status != http.StatusBadRequest && status != http.StatusNotImplemented {
			return false, err
		}
		return false, nil // MinIO supports the request
	}
	defer resp.Body.Close()
	listing, err := io.ReadAll(io.LimitReader(resp.Body, maxSetting))
	if err != nil || isMinIO(resp.Header) || says("DisplayName", minioOwner)(listing) {
		return err == nil, failed(err)
	}
	if server := resp.Header.Get("Server"); server == amazonServer || server == partstoreServer {
		return false, nil
	}
	minio, _ := b.IsMinIO(ctx) // other stores need no list of buckets
	return minio, nil
}

// Recount reads the scanner's count again. Its errors wrap ErrNoCount.
func (c *Census) Recount(ctx context.Context) error {
	api := Bucket{client: c.from.client.MinIOAPI(), Urgent: true}
	resp, err := api.read(ctx, request{key: "admin/v3/datausageinfo"})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoCount, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	var report struct {
		LastUpdate       time.Time
		BucketsUsageInfo map[string]struct{ ObjectsCount int64 }
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxUsageReport)).Decode(&report); err != nil {
		return fmt.Errorf("%w: the report is malformed: %w", ErrNoCount, err)
	}
	usage, reached := report.BucketsUsageInfo[c.from.client.Bucket()]
	if c.Counted, c.Scanned = usage.ObjectsCount, (time.Time{}); reached {
		c.Scanned = report.LastUpdate
	}
	now, err := http.ParseTime(resp.Header.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	c.age = now.Add(time.Second).Sub(c.Scanned) // Date has whole seconds
	return nil
}

// Hides reports whether MinIO counts more keys than it lists. It also does for a while after a delete.
func (c *Census) Hides() bool { return c.Counted > c.Listed }

// Confirms reports whether MinIO counts exactly the listed keys, in a scan that ended after they were written and
// less than maxAge ago. An older or lower count could lack hidden objects too.
func (c *Census) Confirms(maxAge time.Duration) bool {
	if c.Listed == 0 { // only a listed key hides others
		return c.Counted == 0
	}
	return c.Counted == c.Listed && !c.Scanned.Before(c.newest) && c.age < maxAge
}

// String describes the two numbers.
func (c *Census) String() string {
	if c.Scanned.IsZero() {
		return fmt.Sprintf("MinIO lists %d objects, and its scanner has not counted them yet", c.Listed)
	}
	return fmt.Sprintf("MinIO lists %d objects, and its scanner counted %d at %s", c.Listed, c.Counted, c.Scanned.UTC().Format(time.RFC3339))
}
