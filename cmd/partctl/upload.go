package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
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
		t := newTable(w, "BUCKET", "KEY", "UPLOAD", optional("CREATED"))
		for _, u := range l.Uploads {
			t.AppendRow(row(u.Bucket, terminal.Word(u.Key), u.ID, timestamp(u.Created)))
		}
		t.Render()
		if n := len(l.Uploads); l.More && n > 0 {
			last := l.Uploads[n-1]
			fmt.Fprintf(w, "\nFor the next page, add: --bucket %s --after-key %s --after-id %s\n", last.Bucket, terminal.Word(last.Key), last.ID)
		}
	})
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
	var old oldUploads
	cmd := &cobra.Command{
		Use:   "abort BUCKET KEY UPLOAD | --older-than AGE",
		Short: "Abort multipart uploads and delete their parts",
		Long: `Abort one incomplete multipart upload, or all that are older than --older-than.
Their parts are deleted permanently and their upload IDs become invalid.` + asksOrPreviews,
		Example: `  partctl upload abort --older-than 7d --yes
  partctl upload abort photos video.mp4 UPLOAD_ID --yes`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("older-than") {
				return exactly()(cmd, args)
			}
			return exactly("BUCKET", "KEY", "UPLOAD")(cmd, args)
		},
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if len(args) == 0 {
				return e.abortOld(ctx, c, old, yes)
			}
			return e.uploadAbort(ctx, c, args, yes)
		}),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, yesApproves)
	cmd.Flags().StringVar(&old.age, "older-than", "", "abort all uploads older than this `age`, such as 7d or 12h")
	cmd.Flags().StringVar(&old.bucket, "bucket", "", "limit --older-than to this `bucket`")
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

// oldUploads are those that began longer ago than an age, in one bucket or in all.
type oldUploads struct{ age, bucket string }

// abortedUploads is what an abort of old uploads did, or would do.
type abortedUploads struct {
	Aborted bool  `json:"aborted"`
	Count   int   `json:"count"`
	Bytes   int64 `json:"bytes"` // of their parts
}

func (e *env) abortOld(ctx context.Context, c *admin.Client, old oldUploads, yes bool) error {
	age, err := parseAge(old.age)
	if err != nil {
		return err
	}
	buckets := []string{old.bucket}
	if old.bucket == "" {
		buckets = nil
		list, err := c.Buckets(ctx)
		if err != nil {
			return err
		}
		for _, b := range list.Buckets {
			buckets = append(buckets, b.Name)
		}
	}
	until := time.Now().Add(-age)
	done, err := e.uploadsUntil(ctx, c, buckets, until, yes)
	if err == nil && e.willAsk(yes) {
		will := fmt.Sprintf("This aborts %d uploads, and permanently deletes %s.", done.Count, size(done.Bytes))
		if yes = true; done.Count > 0 {
			if err := e.askFirst(ctx, false, will); err != nil {
				return err
			}
			done, err = e.uploadsUntil(ctx, c, buckets, until, true)
		}
	}
	if err != nil {
		return err
	}
	return e.print(done, func(w io.Writer) {
		if yes {
			fmt.Fprintf(w, "Aborted %d uploads and deleted %s.\n", done.Count, size(done.Bytes))
			return
		}
		fmt.Fprintf(w, "Would abort %d uploads and delete %s. Nothing was done. To proceed, add --yes.\n", done.Count, size(done.Bytes))
	})
}

// uploadsUntil counts the uploads that began at or before a time, and aborts them if abort is set.
func (e *env) uploadsUntil(ctx context.Context, c *admin.Client, buckets []string, until time.Time, abort bool) (abortedUploads, error) {
	done := abortedUploads{Aborted: abort}
	p := e.newProgress("uploads")
	defer p.end()
	for _, bucket := range buckets {
		err := eachUpload(ctx, c, bucket, func(u admin.Upload) error {
			if u.Created.After(until) {
				return nil
			}
			ref := metadata.UploadRef{Bucket: u.Bucket, Key: u.Key, ID: u.ID}
			d, err := c.Upload(ctx, ref)
			if err == nil && abort {
				err = c.AbortUpload(ctx, ref)
			}
			if err == nil {
				done.Count, done.Bytes = done.Count+1, done.Bytes+d.Size
				p.say("%d", done.Count)
			}
			if errors.Is(err, admin.ErrNotFound) {
				return nil // its client was faster
			}
			return err
		})
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

// eachUpload calls f with every unfinished upload of a bucket.
func eachUpload(ctx context.Context, c *admin.Client, bucket string, f func(admin.Upload) error) error {
	q := admin.UploadQuery{Bucket: bucket, Limit: admin.MaxUploadLimit}
	for {
		page, err := c.Uploads(ctx, q)
		if err != nil {
			return err
		}
		for _, u := range page.Uploads {
			if err := f(u); err != nil {
				return err
			}
			q.AfterKey, q.AfterID = u.Key, u.ID.String()
		}
		if !page.More || len(page.Uploads) == 0 {
			return nil
		}
	}
}

// parseAge reads a time with days, such as 7d, or without, such as 12h.
func parseAge(text string) (time.Duration, error) {
	age, err := units.ParseDuration(text)
	if err != nil || age < 0 {
		return 0, fmt.Errorf("%w: invalid --older-than %q; use an age such as 7d or 12h", errUsage, text)
	}
	return age, nil
}
