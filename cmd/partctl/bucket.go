package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newBucket(e *env) *cobra.Command {
	return group("bucket", "Manage buckets, and restore them to an earlier time", newBucketList(e), newBucketCreate(e), newBucketSet(e), newBucketRestore(e), newBucketDelete(e))
}

// bucketOrders are by what buckets can be listed; what there is most of comes first.
var bucketOrders = map[string]func(a, b admin.Bucket) int{
	"name":    func(a, b admin.Bucket) int { return cmp.Compare(a.Name, b.Name) },
	"bytes":   func(a, b admin.Bucket) int { return cmp.Compare(b.Bytes, a.Bytes) },
	"objects": func(a, b admin.Bucket) int { return cmp.Compare(b.Objects, a.Objects) },
	"uploads": func(a, b admin.Bucket) int { return cmp.Compare(b.Uploads, a.Uploads) },
}

func newBucketList(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List buckets with their owner, size and incomplete uploads",
		Example: `  partctl bucket list
  partctl bucket list --owner alice --sort bytes`,
		Args: exactly(),
	}
	order := cmd.Flags().String("sort", "name", "sort by this `column`: name, bytes, objects or uploads")
	owner := cmd.Flags().String("owner", "", "show only the buckets of this `user` (name or ID)")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		less, known := bucketOrders[*order]
		if !known {
			return fmt.Errorf("%w: invalid --sort %q; use name, bytes, objects or uploads", errUsage, *order)
		}
		ownerID, err := findUser(ctx, c, *owner)
		if err != nil {
			return err
		}
		l, err := c.Buckets(ctx)
		if err != nil {
			return err
		}
		if ownerID != "" {
			l.Buckets = slices.DeleteFunc(l.Buckets, func(b admin.Bucket) bool { return b.Owner != ownerID })
		}
		slices.SortStableFunc(l.Buckets, less)
		return e.print(l, func(w io.Writer) {
			t := newTable(w, "BUCKET", "OWNER", "OBJECTS", "SIZE", "INCOMPLETE UPLOADS", "CREATED")
			for _, b := range l.Buckets {
				t.AppendRow(row(terminal.Word(b.Name), terminal.Word(b.Owner), b.Objects, size(b.Bytes), b.Uploads, timestamp(b.Created)))
			}
			t.Render()
		})
	})
	return e.watched(cmd)
}
