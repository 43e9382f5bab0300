package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newBucketCreate(e *env) *cobra.Command {
	var b admin.NewBucket
	var ignoreExisting bool
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a bucket",
		Long: `Create a bucket for the root user, or for the user given by --owner. QingStor
clients can use it only if its name has at least 6 characters and no dot.

--object-lock also enables versioning, and cannot be disabled later. It locks
nothing by itself: set a default retention with "partctl bucket set".`,
		Example: `  partctl bucket create avatars --download
  partctl bucket create documents --versioning
  partctl bucket create backups --object-lock`,
		Args: exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
			b.Name = args[0]
			if b.Owner, err = findUser(ctx, c, b.Owner); err != nil {
				return err
			}
			err = c.CreateBucket(ctx, b)
			if refusal := new(admin.Error); ignoreExisting && errors.As(err, &refusal) && refusal.Code == admin.CodeBucketExists {
				if err := checkExisting(ctx, c, b); err != nil {
					return err
				}
				return e.printNotDone(b.Name, "The bucket already exists. Nothing was changed.")
			}
			if err != nil {
				return err
			}
			return e.printDone(b.Name, "Created.")
		}),
	}
	cmd.Flags().StringVar(&b.Owner, "owner", "", "`user` (name or ID) who owns the bucket (default: usr-root)")
	cmd.Flags().BoolVar(&b.Download, "download", false, "let anyone download objects without a key")
	cmd.Flags().BoolVar(&b.Versioning, "versioning", false, "keep old versions of objects that are overwritten or deleted")
	cmd.Flags().BoolVar(&b.ObjectLock, "object-lock", false, "enable object lock and versioning permanently")
	cmd.Flags().BoolVar(&ignoreExisting, "ignore-existing", false, "succeed without a change if the bucket already exists with this owner")
	return cmd
}

// checkExisting keeps --ignore-existing from reporting success for a bucket of another owner, or one
// that lacks the protection that was asked for.
func checkExisting(ctx context.Context, c *admin.Client, want admin.NewBucket) error {
	all, err := c.Buckets(ctx)
	if err != nil {
		return err
	}
	for _, b := range all.Buckets {
		if owner := cmp.Or(want.Owner, metadata.RootUser); b.Name == want.Name && b.Owner != owner {
			return fmt.Errorf("%w: the bucket already exists and belongs to %q, not to %q; choose another name, or name that user with --owner", admin.ErrRefused, b.Owner, owner)
		}
	}
	if !want.Versioning && !want.ObjectLock {
		return nil
	}
	has, err := c.BucketVersioning(ctx, want.Name)
	if err == nil && (has.Versioning != admin.VersioningEnabled || want.ObjectLock && !has.ObjectLock) {
		err = fmt.Errorf("%w: the bucket already exists without the requested versioning or object lock; change it with \"partctl bucket set\"", admin.ErrRefused)
	}
	return err
}

func newBucketDelete(e *env) *cobra.Command {
	return e.newDelete("NAME", "partctl bucket delete avatars --yes", "Delete an empty bucket",
		`Delete a bucket and its settings. This is refused while the bucket has objects or
incomplete multipart uploads. Without --yes, nothing is deleted.`, asGiven, (*admin.Client).DeleteBucket)
}
