package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newUpload(e *env) *cobra.Command {
	return group("upload", "List and abort incomplete multipart uploads", newUploadList(e), newUploadShow(e), newUploadAbort(e))
}

func newUploadList(e *env) *cobra.Command {
	var q admin.UploadQuery
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List incomplete multipart uploads",
		Example: "  partctl upload list --bucket photos",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			return e.uploadList(ctx, c, q)
		}),
	}
	flags := cmd.Flags()
	flags.StringVar(&q.Bucket, "bucket", "", "show only this `bucket`")
	flags.StringVar(&q.Prefix, "prefix", "", "show only keys with this `prefix`")
	flags.IntVar(&q.Limit, "limit", admin.DefaultUploadLimit, fmt.Sprintf("maximum `number` of uploads, from 1 to %d", admin.MaxUploadLimit))
	flags.StringVar(&q.AfterKey, "after-key", "", "continue after this `key`; requires --bucket")
	flags.StringVar(&q.AfterID, "after-id", "", "continue after this upload `ID`; use with --after-key")
	return e.watched(cmd)
}

func (e *env) uploadList(ctx context.Context, c *admin.Client, q admin.UploadQuery) error {
	if q.Limit < 1 || q.Limit > admin.MaxUploadLimit {
		return fmt.Errorf("%w: invalid --limit %d; use 1 to %d", errUsage, q.Limit, admin.MaxUploadLimit)
	}
	l, err := c.Uploads(ctx, q)
	if err != nil {
		return err
	}
	return e.print(l, func(w io.Writer) {
		t := newTable(w, "BUCKET", "KEY", "UPLOAD", optional("CREATED"), "SIZE")
		for _, u := range l.Uploads {
			t.AppendRow(row(u.Bucket, terminal.Word(u.Key), u.ID, timestamp(u.Created), size(uploadSize(u))))
		}
		t.Render()
		if n := len(l.Uploads); l.More && n > 0 {
			last := l.Uploads[n-1]
			fmt.Fprintf(w, "\nFor the next page, add: --bucket %s --after-key %s --after-id %s\n", last.Bucket, terminal.Word(last.Key), last.ID)
		}
	})
}

func uploadSize(u admin.Upload) int64 { return *cmp.Or(u.Bytes, new(int64)) }

// hasEnded reports whether err says that a listed upload is gone, because its client was faster.
func hasEnded(err error) bool {
	refusal, ok := errors.AsType[*admin.Error](err)
	return ok && (refusal.Code == "upload_not_found" || refusal.Code == "bucket_not_found")
}

func newUploadShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "show BUCKET KEY UPLOAD",
		Short:   "Show an incomplete multipart upload and its parts",
		Example: "  partctl upload show photos video.mp4 UPLOAD_ID",
		Args:    exactly("BUCKET", "KEY", "UPLOAD"),
		RunE:    e.runs(e.uploadShow),
	}
}

func (e *env) uploadShow(ctx context.Context, c *admin.Client, args []string) error {
	ref, err := uploadRef(args)
	if err != nil {
		return err
	}
	d, err := c.Upload(ctx, ref)
	if err != nil {
		return err
	}
	return e.print(d, func(w io.Writer) { printUpload(w, d) })
}

// uploadRef reads BUCKET KEY UPLOAD.
func uploadRef(args []string) (metadata.UploadRef, error) {
	id, err := layout.ParseUploadID(args[2])
	if err != nil {
		return metadata.UploadRef{}, fmt.Errorf("%w: %w", errUsage, err)
	}
	return metadata.UploadRef{Bucket: args[0], Key: args[1], ID: id}, nil
}

func printUpload(w io.Writer, d admin.UploadDetail) {
	t := newTable(w)
	t.AppendRow(row("bucket", d.Bucket))
	t.AppendRow(row("key", terminal.Word(d.Key)))
	t.AppendRow(row("upload", d.ID))
	t.AppendRow(row("created", timestamp(d.Created)))
	t.AppendRow(row("size", sizeInParts(d.Size, len(d.Parts))))
	t.Render()
	if len(d.Parts) == 0 {
		return
	}
	fmt.Fprintln(w)
	t = newTable(w, "PART", "SIZE", "ETAG", "MODIFIED", "SCHEME", "GROUP", optional("ATTEMPT"))
	for _, p := range d.Parts {
		t.AppendRow(row(p.Number, size(p.Size), p.ETag, timestamp(p.Modified), p.Scheme, p.Group, p.Attempt))
	}
	t.Render()
}

func newUploadAbort(e *env) *cobra.Command {
	var yes bool
	var filter uploadFilter
	cmd := &cobra.Command{
		Use:   "abort BUCKET KEY UPLOAD | --idle-for AGE | --older-than AGE",
		Short: "Abort multipart uploads and delete their parts",
		Long: `Abort one incomplete multipart upload, or all that match the flags.
Their parts are deleted permanently and their upload IDs become invalid.

--idle-for keeps uploads that are receiving a part, and checks each upload again
just before it aborts it. Time during which the cluster was down does not count.
--older-than alone also aborts uploads that are still active.` + asksOrPreviews,
		Example: `  partctl upload abort --idle-for 1d
  partctl upload abort --older-than 7d --yes
  partctl upload abort photos video.mp4 UPLOAD_ID --yes`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("older-than") || cmd.Flags().Changed("idle-for") {
				return cmp.Or(exactly()(cmd, args), filter.parseAges(cmd))
			}
			if cmd.Flags().Changed("bucket") {
				return fmt.Errorf("%w: --bucket needs --idle-for or --older-than", errUsage)
			}
			return exactly("BUCKET", "KEY", "UPLOAD")(cmd, args)
		},
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if len(args) == 0 {
				return e.abortMatching(ctx, c, filter, yes)
			}
			return e.uploadAbort(ctx, c, args, yes)
		}),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, yesApproves)
	cmd.Flags().String("idle-for", "", "abort all uploads that have received nothing for this `age`, such as 1d or 30m")
	cmd.Flags().String("older-than", "", "abort all uploads older than this `age`, such as 7d or 12h")
	cmd.Flags().StringVar(&filter.bucket, "bucket", "", "limit --idle-for and --older-than to this `bucket`")
	return cmd
}

// abortResult is what abort did, or would do.
type abortResult struct {
	Aborted bool `json:"aborted"`
	admin.UploadDetail
}

func (e *env) uploadAbort(ctx context.Context, c *admin.Client, args []string, yes bool) error {
	ref, err := uploadRef(args)
	if err != nil {
		return err
	}
	d, err := c.Upload(ctx, ref)
	if err != nil {
		return err
	}
	will := fmt.Sprintf("This aborts the upload of %s, and permanently deletes %s.", terminal.Word(ref.Bucket+"/"+ref.Key), sizeInParts(d.Size, len(d.Parts)))
	if yes, err = e.approved(ctx, yes, will); err != nil {
		return err
	}
	if yes {
		if err := c.AbortUpload(ctx, ref); err != nil {
			return err
		}
	}
	return e.print(abortResult{yes, d}, func(w io.Writer) {
		printUpload(w, d)
		if yes {
			fmt.Fprintf(w, "\nAborted the upload and deleted %s.\n", sizeInParts(d.Size, len(d.Parts)))
			return
		}
		fmt.Fprintf(w, "\nWould abort this upload and delete %s. Nothing was done. To proceed, add --yes.\n",
			sizeInParts(d.Size, len(d.Parts)))
	})
}
