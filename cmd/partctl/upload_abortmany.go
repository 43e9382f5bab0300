package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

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

// visit counts uploads, and aborts them if a.Aborted is set. Unless idle returns 0, it keeps those that were active since then.
// Several requests run at once, so that the aborts share commits.
func (a *abortedUploads) visit(ctx context.Context, c *admin.Client, uploads []admin.Upload, idle func() time.Duration) error {
	found := make([]*admin.UploadIdleness, len(uploads)) // nil if the upload has ended
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(admin.MaxConcurrentCalls)
	for i, u := range uploads {
		calls.Go(func() error {
			idleness, err := a.call(ctx, c, u, idle())
			if err == nil {
				found[i] = &idleness
			} else if !hasEnded(err) {
				return err
			}
			return nil
		})
	}
	err := calls.Wait()
	for i, u := range uploads {
		switch {
		case found[i] == nil:
		case found[i].Idle:
			a.Count++
			a.Bytes += uploadSize(u)
			a.uploads = append(a.uploads, u)
		default:
			a.Active++
			a.ActiveBytes += uploadSize(u)
		}
	}
	return err
}

func (a *abortedUploads) call(ctx context.Context, c *admin.Client, u admin.Upload, idle time.Duration) (admin.UploadIdleness, error) {
	q := admin.IdleUploadQuery{Bucket: u.Bucket, Key: u.Key, ID: u.ID, For: idle}
	switch {
	case idle > 0 && a.Aborted:
		return admin.AbortIdleUpload.Call(ctx, c, q)
	case idle > 0:
		return admin.CheckIdleUpload.Call(ctx, c, q)
	case a.Aborted:
		return admin.UploadIdleness{Idle: true}, c.AbortUpload(ctx, q.Ref())
	}
	return admin.UploadIdleness{Idle: true}, nil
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
	idleNow := func() time.Duration {
		if idle == 0 {
			return 0
		}
		return max(idle, time.Since(asked)) // any part since the question keeps the upload, however late the answer was
	}
	for some := range slices.Chunk(preview.uploads, admin.MaxUploadLimit) {
		if err := done.visit(ctx, c, some, idleNow); err != nil {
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
		err := eachUploadPage(ctx, c, b.Name, func(page []admin.Upload) error {
			p.say("%d", done.Count)
			page = slices.DeleteFunc(page, func(u admin.Upload) bool { return !f.until.IsZero() && u.Created.After(f.until) })
			return done.visit(ctx, c, page, func() time.Duration { return f.idle })
		})
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

// eachUploadPage passes all unfinished uploads of a bucket to f, which may change the page.
func eachUploadPage(ctx context.Context, c *admin.Client, bucket string, f func([]admin.Upload) error) error {
	q := admin.UploadQuery{Bucket: bucket, Limit: admin.MaxUploadLimit}
	for {
		page, err := c.Uploads(ctx, q)
		if err != nil || len(page.Uploads) == 0 {
			return err
		}
		last := page.Uploads[len(page.Uploads)-1]
		q.AfterKey, q.AfterID = last.Key, last.ID.String()
		if err := f(page.Uploads); err != nil || !page.More {
			return err
		}
	}
}
