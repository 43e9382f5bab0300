package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// uploadFilter selects the uploads to abort. A zero field matches all.
type uploadFilter struct {
	bucket string
	until  time.Time // the latest time at which they began
	idle   time.Duration
}

func (f *uploadFilter) parseAges(cmd *cobra.Command) (err error) {
	if cmd.Flags().Changed("older-than") {
		age, err := parseAge(cmd, "older-than", 0)
		if err != nil {
			return err
		}
		f.until = time.Now().Add(-age)
	}
	if cmd.Flags().Changed("idle-for") {
		f.idle, err = parseAge(cmd, "idle-for", time.Second)
	}
	return err
}

// parseAge reads a time with days, such as 7d, or without, such as 12h.
func parseAge(cmd *cobra.Command, flag string, least time.Duration) (time.Duration, error) {
	text := cmd.Flag(flag).Value.String()
	age, err := units.ParseDuration(text)
	if err != nil || age < least {
		return 0, fmt.Errorf("%w: invalid --%s %q; use an age such as 7d or 12h, and at least %s", errUsage, flag, text, least)
	}
	return age, nil
}

// abortedUploads is what an abort of many uploads did, or would do.
type abortedUploads struct {
	Aborted bool  `json:"aborted"`
	Count   int   `json:"count"`
	Bytes   int64 `json:"bytes"` // of their parts
	// Active counts the uploads that --idle-for has kept.
	Active      int   `json:"active,omitempty"`
	ActiveBytes int64 `json:"active_bytes,omitempty"`

	uploads []admin.Upload // those in Count
}

// visit counts an upload, and aborts it if a.Aborted is set. Unless idle is 0, it keeps one that was active since then.
func (a *abortedUploads) visit(ctx context.Context, c *admin.Client, u admin.Upload, idle time.Duration) (err error) {
	q := admin.IdleUploadQuery{Bucket: u.Bucket, Key: u.Key, ID: u.ID, For: idle}
	found := admin.UploadIdleness{Idle: true}
	switch {
	case idle > 0 && a.Aborted:
		found, err = admin.AbortIdleUpload.Call(ctx, c, q)
	case idle > 0:
		found, err = admin.CheckIdleUpload.Call(ctx, c, q)
	case a.Aborted:
		err = c.AbortUpload(ctx, q.Ref())
	}
	switch {
	case hasEnded(err):
	case err != nil:
		return err
	case found.Idle:
		a.Count++
		a.Bytes += uploadSize(u)
		a.uploads = append(a.uploads, u)
	default:
		a.Active++
		a.ActiveBytes += uploadSize(u)
	}
	return nil
}

func (a *abortedUploads) print(w io.Writer) {
	if a.Aborted {
		fmt.Fprintf(w, "Aborted %d uploads and deleted %s.\n", a.Count, size(a.Bytes))
	} else {
		fmt.Fprintf(w, "Would abort %d uploads and delete %s. Nothing was done. To proceed, add --yes.\n", a.Count, size(a.Bytes))
	}
	if a.Active > 0 {
		fmt.Fprintf(w, "Kept %s (%s) that may still be active. A shorter --idle-for keeps fewer.\n",
			words.Count(a.Active, "upload"), size(a.ActiveBytes))
	}
	if a.Aborted && a.Bytes > 0 {
		fmt.Fprintln(w, `The space is freed after gc_grace, unless "partctl gc status" shows a pause or a hold.`)
		fmt.Fprintln(w, `To skip gc_grace, run "partctl gc run --override skip-grace".`)
	}
}

func (e *env) abortMatching(ctx context.Context, c *admin.Client, f uploadFilter, yes bool) error {
	done, err := e.visitUploads(ctx, c, f, yes)
	if err == nil && e.willAsk(yes) {
		done, err = e.abortConfirmed(ctx, c, done, f.idle)
	}
	if err != nil {
		return err
	}
	return e.print(done, done.print)
}

// abortConfirmed asks, and then aborts only uploads that the preview has counted.
func (e *env) abortConfirmed(ctx context.Context, c *admin.Client, preview abortedUploads, idle time.Duration) (abortedUploads, error) {
	done := abortedUploads{Aborted: true, Active: preview.Active, ActiveBytes: preview.ActiveBytes}
	if preview.Count == 0 {
		return done, nil
	}
	asked := time.Now()
	will := fmt.Sprintf("This aborts %d uploads, and permanently deletes %s.", preview.Count, size(preview.Bytes))
	if err := e.askFirst(ctx, false, will); err != nil {
		return done, err
	}
	p := e.newProgress("uploads")
	defer p.end()
	for _, u := range preview.uploads {
		if idle > 0 {
			idle = max(idle, time.Since(asked)) // any part since the question keeps the upload, however late the answer was
		}
		if err := done.visit(ctx, c, u, idle); err != nil {
			return done, err
		}
		p.say("%d", done.Count)
	}
	return done, nil
}

// visitUploads counts the uploads that match, and aborts them if abort is set.
func (e *env) visitUploads(ctx context.Context, c *admin.Client, f uploadFilter, abort bool) (done abortedUploads, err error) {
	done.Aborted = abort
	list := admin.BucketList{Buckets: []admin.Bucket{{Name: f.bucket}}}
	if f.bucket == "" {
		if list, err = c.Buckets(ctx); err != nil {
			return done, err
		}
	}
	p := e.newProgress("uploads")
	defer p.end()
	for _, b := range list.Buckets {
		err := eachUpload(ctx, c, b.Name, func(u admin.Upload) error {
			if !f.until.IsZero() && u.Created.After(f.until) {
				return nil
			}
			p.say("%d", done.Count)
			return done.visit(ctx, c, u, f.idle)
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
