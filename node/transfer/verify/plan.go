package verify

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/replica"
)

// plan decides what to compare, and how to list the target.
func (c *comparison) plan(ctx context.Context) (err error) {
	if c.replica, err = replica.Probe(ctx, c.Target); err != nil {
		return failed(err)
	}
	if c.Versions, c.Reason, err = c.choose(ctx); err != nil {
		return err
	}
	if c.Versions && c.replica && c.Bucket.Feed != 0 {
		// This needs no request for each version, and no permission beyond those of replication.
		c.listing = replicaListing{replica.Inventory{Replica: c.Target, Source: c.Bucket.Feed}}
		if err := c.tryInventory(ctx); !denied(err) {
			return failed(err)
		}
	}
	c.listing, c.Reader.Versioned = s3Listing{c.Target, c.Versions}, c.Versions
	settings, err := c.Reader.Settings(ctx)
	c.locking = settings.ObjectLock || err != nil // the requests for each object then tell
	return nil
}

// tryInventory returns an error if the replica does not list its versions for this bucket.
func (c *comparison) tryInventory(ctx context.Context) error {
	for _, err := range (replica.Inventory{Replica: c.Target, Source: c.Bucket.Feed}).Key(ctx, cmp.Or(c.Request.Prefix, "any")) {
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) choose(ctx context.Context) (versions bool, reason string, err error) {
	switch {
	case c.Request.Compare != "":
		return c.Request.Compare == admin.CompareVersions, "this was requested", nil
	case c.replica:
		return true, "the target is an exact replica", nil
	case !c.Origin:
		return false, "the target has version IDs of its own, or none", nil
	}
	if versions, err = c.targetIsVersioned(ctx); versions {
		return true, "the target is the source of this bucket", nil
	}
	return false, "the target is the source of this bucket, and has no versioning", err
}

func (c *comparison) targetIsVersioned(ctx context.Context) (bool, error) {
	var configuration struct{ Status string }
	err := c.Target.XML(ctx, remote.Request{Method: http.MethodGet, Query: url.Values{"versioning": {""}}}, &configuration)
	switch status := remote.Status(err); {
	case status == http.StatusNotImplemented, status == http.StatusMethodNotAllowed && remote.FromS3(err):
		return false, nil
	case errors.Is(err, remote.ErrMalformed) && !errors.Is(err, remote.ErrNotS3): // an empty response
		return false, nil
	}
	return configuration.Status != "", needs(err, "s3:GetBucketVersioning")
}
