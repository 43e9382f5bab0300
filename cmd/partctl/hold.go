package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newRegistryRelease(e *env) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "release",
		Short: "Allow chunks to be freed again after a restore or recovery",
		Long: `Allow every node to free chunks again. After a restore or a recovery,
nodes free no chunks, so that you can still restore a newer backup.
Versions in buckets with object lock cannot be deleted during this hold either,
and lifecycle rules, max_upload_age and max_upload_idle delete nothing.

Check first that the objects you expect are there, and apply lost retention and
legal holds again. This command permanently deletes the data of every object
that is not in the restored registry. Lifecycle rules apply again within a minute,
so first change any rule that would expire objects that you want to keep.`,
		Example: "  partctl registry release",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if err := e.askFirst(ctx, yes, "This permanently deletes the data of every object that is not in the restored registry.\nLifecycle rules apply again, also to restored objects."); err != nil {
				return err
			}
			if err := c.ReleaseRegistry(ctx); err != nil {
				return err
			}
			return e.printDone("release", "Released. Chunks that the registry does not reference will be freed."+pausedFeedsNote(ctx, c))
		}),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	return cmd
}

func newGCPause(e *env) *cobra.Command {
	var d time.Duration
	cmd := &cobra.Command{
		Use:   "pause",
		Short: "Pause garbage collection",
		Long: `Keep the chunks of deleted and overwritten objects on every node. Drives fill
faster during the pause. The pause survives restarts. It ends after --for, or
when you run "partctl gc resume".`,
		Example: "  partctl gc pause --for 6h",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if d <= 0 {
				return fmt.Errorf("%w: --for must be positive; \"partctl gc resume\" ends a pause", errUsage)
			}
			if err := c.PauseGarbage(ctx, d); err != nil {
				return err
			}
			return e.printDone("pause", fmt.Sprintf("Garbage collection is paused until %s.", timestamp(time.Now().Add(d))))
		}),
	}
	cmd.Flags().DurationVar(&d, "for", 12*time.Hour, "how long to pause; at most 720h")
	return cmd
}

func newGCResume(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "resume",
		Short: "Resume garbage collection after a pause",
		Long: `Resume garbage collection after "partctl gc pause". To end the hold that follows
a restore, use "partctl registry release" instead.`,
		Example: "  partctl gc resume",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if err := c.PauseGarbage(ctx, 0); err != nil {
				return err
			}
			return e.printDone("resume", "Garbage collection is no longer paused.")
		}),
	}
}
