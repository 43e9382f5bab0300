package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newBucketReplica(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "replica NAME",
		Short: "Make an empty bucket the replica of a bucket in another cluster",
		Long: `Make an empty bucket a replica. Run this on the second site, before you put the
replication rule on the source bucket.

A replica gets every version with its ID, ETag, time, metadata, tags and lock.
Clients can read it, but only replication can write to it, and only from the
first source bucket that does so. If the source has object lock, create this
bucket with --object-lock.`,
		Example: "  partctl bucket replica photos",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if err := c.MakeReplica(ctx, args[0]); err != nil {
				return err
			}
			return e.showBucket(ctx, c, args[0])
		}),
	}
}

func newBucketPromote(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "promote NAME",
		Short: "Make a replica an ordinary bucket that clients can write to",
		Long: `Make a replica an ordinary bucket, to fail over to this site.

This is permanent: the bucket refuses its source from now on, so changes that
have not arrived yet stay on the source. If the source is still running, first
stop its writers and wait until "partctl feed status" there shows no backlog.`,
		Example: "  partctl bucket promote photos",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if err := c.PromoteReplica(ctx, args[0]); err != nil {
				return err
			}
			return e.showBucket(ctx, c, args[0])
		}),
	}
}
