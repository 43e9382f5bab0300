package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newBucket(e *env) *cobra.Command {
	return group("bucket", "Create buckets; set up public access, notifications and replication", newBucketList(e), newBucketShow(e), newBucketVerify(e), newBucketCreate(e), newBucketSet(e), newBucketRestore(e),
		newBucketPublic(e), newBucketWebsite(e), newBucketNotification(e), newBucketReplication(e), newBucketReplica(e), newBucketPromote(e), newBucketDelete(e))
}

// bucketOrders are by what buckets can be listed; what there is most of comes first.
var bucketOrders = map[string]func(a, b admin.Bucket) int{
	"name":    func(a, b admin.Bucket) int { return cmp.Compare(a.Name, b.Name) },
	"bytes":   func(a, b admin.Bucket) int { return cmp.Compare(b.QuotaStatus().UsedBytes, a.QuotaStatus().UsedBytes) },
	"objects": func(a, b admin.Bucket) int { return cmp.Compare(b.Objects, a.Objects) },
	"uploads": func(a, b admin.Bucket) int { return cmp.Compare(b.Uploads, a.Uploads) },
}

func newBucketList(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List buckets with their owner, usage, versioning and quota",
		Long: `List buckets. OBJECTS and SIZE count current objects only. TOTAL SIZE adds old
versions and incomplete uploads, and is what --sort bytes uses. It and the columns
for versioning, object lock and quota appear if they apply to a listed bucket.

To see what uses the cluster's space, use "partctl space".`,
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
		return e.print(l, func(w io.Writer) { printBuckets(w, l.Buckets) })
	})
	return e.watched(cmd)
}

// bucketColumn is a column of "bucket list" that appears only if it applies to a listed bucket.
type bucketColumn struct {
	title   string
	applies func(admin.Bucket) bool
	cell    func(admin.Bucket) any
}

func isVersioned(b admin.Bucket) bool {
	return b.Versioning != "" && b.Versioning != admin.VersioningOff
}

var bucketColumns = []bucketColumn{
	{"UPLOAD SIZE", func(b admin.Bucket) bool { return b.Uploads > 0 }, func(b admin.Bucket) any { return size(b.UploadBytes) }},
	{"VERSIONING", isVersioned, func(b admin.Bucket) any { return versioningSummary(b) }},
	{"OLD VERSIONS", isVersioned, func(b admin.Bucket) any { return b.NoncurrentObjects }},
	{"OLD VERSION SIZE", isVersioned, func(b admin.Bucket) any { return size(b.NoncurrentBytes) }},
	{"DELETE MARKERS", isVersioned, func(b admin.Bucket) any { return b.DeleteMarkers }},
	{"LOCK", func(b admin.Bucket) bool { return b.ObjectLock }, func(b admin.Bucket) any { return lockSummary(b) }},
	{"REPLICA", func(b admin.Bucket) bool { return b.Replica }, func(b admin.Bucket) any { return yesNo(b.Replica) }},
	{"QUOTA", func(b admin.Bucket) bool { return b.Quota != admin.Quota{} }, func(b admin.Bucket) any { return quotaSummary(b.QuotaStatus()) }},
}

func printBuckets(w io.Writer, buckets []admin.Bucket) {
	columns := slices.DeleteFunc(slices.Clone(bucketColumns), func(c bucketColumn) bool { return !slices.ContainsFunc(buckets, c.applies) })
	header := row("BUCKET", optional("OWNER"), "OBJECTS", "SIZE", optional("INCOMPLETE UPLOADS"), optional("CREATED"))
	for _, c := range columns {
		header = append(header, optional(c.title))
	}
	hasTotal := slices.ContainsFunc(buckets, func(b admin.Bucket) bool { return b.Stored().Total() != b.Bytes })
	if hasTotal {
		header = append(header, "TOTAL SIZE")
	}
	t := newTable(w, header...)
	for _, b := range buckets {
		cells := row(terminal.Word(b.Name), terminal.Word(b.Owner), b.Objects, size(b.Bytes), b.Uploads, timestamp(b.Created))
		for _, c := range columns {
			cells = append(cells, c.cell(b))
		}
		if hasTotal {
			cells = append(cells, size(b.Stored().Total()))
		}
		t.AppendRow(cells)
	}
	t.Render()
}

func versioningSummary(b admin.Bucket) string {
	state := terminal.Word(cmp.Or(b.Versioning, admin.VersioningOff))
	if b.Restoring {
		state += " (restoring)"
	}
	return state
}

func lockSummary(b admin.Bucket) string {
	switch r := b.DefaultRetention; {
	case !b.ObjectLock:
		return "off"
	case r.Days > 0 || r.Years > 0:
		return terminal.Word(r.String())
	}
	return "enabled"
}

func newBucketShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Show a bucket's usage, versioning, object lock and quota",
		Example: "  partctl bucket show photos",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			return e.showBucket(ctx, c, args[0])
		}),
	}
}

func (e *env) showBucket(ctx context.Context, c *admin.Client, name string) error {
	b, err := findBucket(ctx, c, name)
	if err != nil {
		return err
	}
	return e.printVerifiedBucket(ctx, c, b)
}

func findBucket(ctx context.Context, c *admin.Client, name string) (admin.Bucket, error) {
	l, err := c.Buckets(ctx)
	if err != nil {
		return admin.Bucket{}, err
	}
	i := slices.IndexFunc(l.Buckets, func(b admin.Bucket) bool { return b.Name == name })
	if i < 0 {
		message := fmt.Sprintf(`bucket not found: %q; see "partctl bucket list"`, name)
		return admin.Bucket{}, &admin.Error{Code: "bucket_not_found", Message: message}
	}
	return l.Buckets[i], nil
}

func printBucket(w io.Writer, b admin.Bucket) {
	amount := func(n, bytes int64) string { return fmt.Sprintf("%d (%s)", n, size(bytes)) }
	t := newTable(w)
	t.AppendRow(row("name", terminal.Word(b.Name)))
	t.AppendRow(row("owner", terminal.Word(b.Owner)))
	t.AppendRow(row("created", timestamp(b.Created)))
	t.AppendRow(row("objects", amount(b.Objects, b.Bytes)))
	t.AppendRow(row("old versions", amount(b.NoncurrentObjects, b.NoncurrentBytes)))
	t.AppendRow(row("delete markers", b.DeleteMarkers))
	t.AppendRow(row("incomplete uploads", amount(int64(b.Uploads), b.UploadBytes)))
	t.AppendRow(row("total size", size(b.Stored().Total())))
	t.AppendRow(row("versioning", versioningSummary(b)))
	t.AppendRow(row("object lock", lockSummary(b)))
	if b.Replica {
		t.AppendRow(row("mode", "replica (read-only for clients)"))
	}
	t.AppendRow(row("quota", quotaSummary(b.QuotaStatus())))
	t.Render()
}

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
incomplete multipart uploads.`, asGiven, (*admin.Client).DeleteBucket)
}
