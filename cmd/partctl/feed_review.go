package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// maxJSONEffects limits the versions that a review lists as JSON. A table is printed page by page.
const maxJSONEffects = 100_000

// review is the result of a command that works through a replicated bucket.
type review struct {
	Bucket string `json:"bucket"`
	Target string `json:"target"`
	admin.ReviewCounts
	Effects   []admin.ReviewEffect `json:"effects"`
	Truncated bool                 `json:"truncated"` // the counts include more than Effects
	Done      bool                 `json:"done"`      // false in a dry run
}

type reviewFunc func(context.Context, admin.ReviewRequest) (admin.ReviewPage, error)

// review reads all pages, and lists the effects that show accepts.
func (e *env) review(ctx context.Context, ask reviewFunc, req admin.ReviewRequest, show func(admin.ReviewEffect) bool) (review, error) {
	progress := e.newProgress("Comparing")
	defer progress.end()
	all := review{Bucket: req.Bucket, Target: req.Target, Effects: []admin.ReviewEffect{}, Done: !req.DryRun}
	for {
		page, err := ask(ctx, req)
		if err != nil {
			return all, err
		}
		all.Copy, all.Delete, all.Overwrite = all.Copy+page.Copy, all.Delete+page.Delete, all.Overwrite+page.Overwrite
		all.Update, all.Conflict = all.Update+page.Update, all.Conflict+page.Conflict
		all.Truncated = all.Truncated || page.Copy+page.Delete+page.Overwrite+page.Update+page.Conflict > int64(len(page.Effects))
		for _, effect := range page.Effects {
			switch {
			case !show(effect):
			case e.output != formJSON:
				progress.end()
				printEffect(e.out, effect)
			case len(all.Effects) < maxJSONEffects:
				all.Effects = append(all.Effects, effect)
			default:
				all.Truncated = true
			}
		}
		if req.After = page.Next; req.After == "" {
			return all, nil
		}
		progress.say("up to %s", terminal.Word(req.After))
	}
}

func printEffect(w io.Writer, effect admin.ReviewEffect) {
	line := fmt.Sprintf("%-9s %-32s  %s", effect.Action, terminal.Word(or(effect.VersionID)), terminal.Word(effect.Key))
	if effect.Reason != "" {
		line += ": " + oneLine(effect.Reason)
	}
	fmt.Fprintln(w, line)
}

func anyEffect(admin.ReviewEffect) bool { return true }

// replications returns the replications of a bucket, or of all buckets for "".
func replications(ctx context.Context, c *admin.Client, bucket string) ([]admin.FeedConsumer, error) {
	s, err := c.FeedStatus(ctx)
	return slices.DeleteFunc(s.Consumers, func(c admin.FeedConsumer) bool {
		return c.Kind != admin.FeedReplication || c.BucketDeleted || bucket != "" && c.Bucket != bucket
	}), err
}

// newReviewCommand completes a command that takes a bucket, one of its targets and a prefix.
func (e *env) newReviewCommand(cmd *cobra.Command, do func(context.Context, *admin.Client, admin.ReviewRequest) error) *cobra.Command {
	var req admin.ReviewRequest
	cmd.Args = exactly("BUCKET")
	cmd.Flags().StringVar(&req.Target, "target", "", "the `name` of the target, if the bucket replicates to several")
	cmd.Flags().StringVar(&req.Prefix, "prefix", "", "handle only the keys that start with this `prefix`")
	cmd.Flags().BoolVar(&req.DryRun, "dry-run", false, "list what would change, and change nothing")
	refuseRepeats(cmd, "target", "prefix")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if err := refuseEmpty(cmd, "target", "prefix"); err != nil {
			return err
		}
		if err := refuseInvalidText(req.Prefix); err != nil {
			return err
		}
		if req.Bucket = args[0]; req.Target != "" {
			return do(ctx, c, req)
		}
		switch all, err := replications(ctx, c, req.Bucket); {
		case err != nil:
			return err
		case len(all) == 0:
			return fmt.Errorf(`%w: no bucket %q has a replication rule; see "partctl feed status"`, admin.ErrNotFound, req.Bucket)
		case len(all) > 1:
			return fmt.Errorf("%w: %q replicates to %d targets; choose one with --target", errUsage, req.Bucket, len(all))
		default:
			req.Target = all[0].Target
		}
		return do(ctx, c, req)
	})
	return cmd
}

// printReview returns errDegraded if the command could not be carried out for some versions.
func (e *env) printReview(r review, summary string) error {
	return degradedIf(r.Conflict > 0, e.print(r, func(w io.Writer) {
		fmt.Fprintln(w, summary)
		if r.Conflict > 0 {
			fmt.Fprintf(w, "%s to resolve; see the list above.\n", words.Count(r.Conflict, "conflict"))
		}
	}))
}

func newFeedCopyBack(e *env) *cobra.Command {
	return e.newReviewCommand(&cobra.Command{
		Use:   "copy-back BUCKET",
		Short: "Recover the versions that only the replica has",
		Long: `Copy the versions and delete markers that only the replica has into the source
bucket, with their IDs, times, tags and locks. Run this on the source, after it
has lost changes and before "partctl feed resume". The replica is not changed.

It also brings back what was removed on purpose, such as the delete marker of an
undeleted object. It skips changed tags and locks of versions that both sides have.

Without versioning, the replica's object replaces an older one here. What cannot
be copied, or put in the order of its time, is listed as a conflict; the exit
status is then 3. Resolve conflicts before you resume. You can repeat the
command. The target's key needs s3:GetObjectVersion.`,
		Example: "  partctl feed copy-back photos --dry-run\n  partctl feed copy-back photos --prefix albums/",
	}, func(ctx context.Context, c *admin.Client, req admin.ReviewRequest) error {
		r, err := e.review(ctx, c.CopyBack, req, anyEffect)
		if err != nil {
			return err
		}
		verb := "Copied back"
		if req.DryRun {
			verb = "Nothing was done. Would copy back"
		}
		return e.printReview(r, fmt.Sprintf("%s %s, %d in place of older objects.", verb, words.Count(r.Copy+r.Overwrite, "version"), r.Overwrite))
	})
}

func newFeedPrune(e *env) *cobra.Command {
	var yes bool
	cmd := e.newReviewCommand(&cobra.Command{
		Use:   "prune BUCKET",
		Short: "Remove what replication has kept at the destination",
		Long: `Delete or overwrite the objects that replication has reported as different, but
has kept. "partctl feed failures" lists their keys.

In an ordinary bucket, these are the objects that only the destination has, or
that are newer there. In a replica without DeleteReplication, they are deleted
versions that are still current there. They may be the only copy.

The command lists them and asks first; scripts need --yes.`,
		Example: "  partctl feed prune photos\n  partctl feed prune photos --prefix tmp/ --yes",
	}, func(ctx context.Context, c *admin.Client, req admin.ReviewRequest) error {
		asks := !req.DryRun && !yes && e.attended()
		req.DryRun = req.DryRun || !yes
		r, err := e.review(ctx, c.Prune, req, anyEffect)
		if err == nil && asks && r.Delete+r.Overwrite > 0 {
			will := fmt.Sprintf("This will delete %d and overwrite %d at the destination. They may be the only copy.", r.Delete, r.Overwrite)
			if err = e.askFirst(ctx, false, will); err == nil {
				req.DryRun = false
				r, err = e.review(ctx, c.Prune, req, anyEffect)
			}
		}
		if err != nil {
			return err
		}
		summary := fmt.Sprintf("Deleted %d and overwrote %d at the destination.", r.Delete, r.Overwrite)
		if req.DryRun {
			summary = fmt.Sprintf("Would delete %d and overwrite %d at the destination. Nothing was done. To proceed, add --yes.", r.Delete, r.Overwrite)
		}
		return e.printReview(r, summary)
	})
	cmd.Flags().BoolVar(&yes, "yes", false, yesApproves)
	return cmd
}

func newFeedResume(e *env) *cobra.Command {
	var dryRun, yes bool
	cmd := &cobra.Command{
		Use:   "resume [BUCKET]",
		Short: "Resume delivery that is paused, or that a replica refuses",
		Long: `Resume the notifications and the replication of one bucket, or of all buckets. A
registry restore pauses them, and a replica refuses a source that has lost changes.

Each replica then accepts its source, and is made to match it. This overwrites
newer objects there, and if deletes are replicated, it destroys the versions that
the source lacks. List them with --dry-run, and save them with
"partctl feed copy-back". In an ordinary bucket, nothing is destroyed.

On a terminal, the command shows what it would destroy and asks for confirmation.`,
		Example: "  partctl feed resume photos --dry-run\n  partctl feed resume photos\n  partctl feed resume",
		Args:    optionalBucket,
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list what would be deleted or overwritten, and change nothing")
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		bucket := append(args, "")[0]
		if dryRun {
			all, err := e.previewResume(ctx, c, bucket)
			if err != nil {
				return err
			}
			return e.print(resumePreview{all}, func(w io.Writer) { fmt.Fprintln(w, "Nothing was done.") })
		}
		if e.willAsk(yes) {
			err = e.confirmResume(cmd, c, bucket)
		}
		if err == nil {
			err = c.ResumeFeed(ctx, bucket)
		}
		if err != nil {
			return err
		}
		return e.printDone(bucket, "Delivery is no longer paused.")
	})
	return cmd
}

// resumePreview is the result of a dry run.
type resumePreview struct {
	Replications []review `json:"replications"`
}

// previewResume compares the replications that a resume would affect. Like a resume, it continues
// past those that fail.
func (e *env) previewResume(ctx context.Context, c *admin.Client, bucket string) (all []review, err error) {
	consumers, err := replications(ctx, c, bucket)
	if err == nil && bucket != "" && len(consumers) == 0 {
		_, err = c.ReplicaStatus(ctx, bucket) // it fails if there is no such bucket
	}
	all = []review{}
	for _, to := range consumers {
		if bucket == "" && to.State != admin.FeedPaused && to.State != admin.FeedDiverged {
			continue
		}
		req := admin.ReviewRequest{Bucket: to.Bucket, Target: to.Target, DryRun: true}
		r, failed := e.review(ctx, c.PreviewResume, req, func(effect admin.ReviewEffect) bool { return effect.Action != "copy" })
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if all, err = append(all, r), errors.Join(err, failed); failed == nil && e.output != formJSON {
			fmt.Fprintf(e.out, "%s to %s: would delete %s, overwrite %d, and replace the tags or lock of %d.\n",
				terminal.Word(r.Bucket), terminal.Word(r.Target), words.Count(r.Delete, "version"), r.Overwrite, r.Update)
		}
	}
	return all, err
}

// confirmResume asks first if a resume would destroy anything, or if that cannot be found out.
func (e *env) confirmResume(cmd *cobra.Command, c *admin.Client, bucket string) error {
	all, err := e.previewResume(cmd.Context(), c, bucket)
	if err != nil {
		fmt.Fprintln(terminal.NewWriter(e.err), "Cannot find out what would be destroyed:", err)
	} else if !slices.ContainsFunc(all, func(r review) bool { return r.Delete+r.Overwrite+r.Update > 0 }) {
		return nil
	}
	return e.confirm(cmd, "Resume? What is destroyed in a replica cannot be brought back.")
}
