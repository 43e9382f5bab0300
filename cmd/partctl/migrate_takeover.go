package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

func newMigrateVolume(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "volume",
		Short: "Show the copy of the MinIO volume that the node runs on",
		Long: `Show how far "partd server" has copied the MinIO volume that it was started on,
what it could not take over, and the next step.

The exit status is 3 if the copy needs your attention. With --wait, it is also
3 if the copy is not complete in time.`,
		Example: `  partctl migrate volume
  partctl migrate volume --wait 12h`,
		Args: exactly(),
	}
	wait := cmd.Flags().Duration("wait", 0, "how long to wait until the node has nothing left to do (default: do not wait)")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		if *wait < 0 {
			return fmt.Errorf("%w: give --wait a positive duration, such as 1h", errUsage)
		}
		deadline := time.Now().Add(*wait)
		t, err := awaitTakeover(ctx, c, func(t admin.Takeover) bool { return !takeoverIsBusy(t) || !time.Now().Before(deadline) })
		if err != nil {
			return err
		}
		return degradedIf(t.NeedsAttention() || *wait > 0 && takeoverIsBusy(t), e.printTakeover(ctx, c, t))
	})
	return cmd
}

func newMigrateFree(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "free",
		Short: "Verify the copy of the MinIO volume, then delete MinIO's files",
		Long: `Read every object of the MinIO volume that the node runs on, and compare it with
its copy. Copy it again if the copy is damaged. If each one is equal, or was
overwritten or deleted here, back up the registry and delete MinIO's files.
MinIO then no longer starts on the volume. MinIO's identity files are kept, and
so are files that belong to no object.

If the volume is too full for a second copy, add --as-copied. It first reads
all objects, and refuses if one cannot be copied or will not fit. Otherwise it
ends the way back to MinIO before the copy is complete.

The node continues if you press Ctrl-C, and after a restart. The exit status is
3 if it has not deleted all the files.`,
		Example: `  partctl migrate free --yes
  partctl migrate free --as-copied --yes`,
		Args: exactly(),
	}
	var q admin.FreeRequest
	cmd.Flags().BoolVar(&q.DiscardUncopied, "discard-uncopied", false, "also delete the versions without a verified copy that an earlier run has listed, which loses them permanently")
	cmd.Flags().BoolVar(&q.AsCopied, "as-copied", false, "delete each object's files as soon as its copy is verified")
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		will := "This verifies the copy, and then permanently deletes MinIO's files. You cannot go back to MinIO afterwards."
		if q.AsCopied {
			will = "This permanently deletes MinIO's files as their copies are verified. After the first deletion, you cannot go back to MinIO."
		}
		if q.DiscardUncopied {
			will += "\nThe versions that an earlier run listed are lost, including MinIO's side of each conflict."
		}
		if err := e.askFirst(ctx, *yes, will); err != nil {
			return err
		}
		if _, err := admin.FreeVolume.Call(ctx, c, q); err != nil {
			return err
		}
		t, err := awaitTakeover(ctx, c, func(t admin.Takeover) bool {
			return t.Problem != "" || t.State != admin.TakeoverVerifying && t.State != admin.TakeoverFreeing
		})
		if err != nil {
			return err
		}
		return degradedIf(t.State != admin.TakeoverFreed, e.print(t, func(w io.Writer) { printFreed(w, t) }))
	})
	return cmd
}

func newMigrateResync(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "resync",
		Short: "Take over what MinIO has changed in the volume since the first start",
		Long: `Compare the volume that the node runs on with its copy, and take over MinIO's
changes to objects, buckets, users and permissions. Stop MinIO first. A node
does this automatically when it starts after MinIO has run.

What clients have written or deleted here is kept. Objects that MinIO has
deleted are only listed. The exit status is 3 if the copy needs your attention.`,
		Example: `  partctl migrate resync
  partctl migrate resync --copy-missing`,
		Args: exactly(),
	}
	copyMissing := cmd.Flags().Bool("copy-missing", false, "also copy the versions that are listed as not here, which can bring back deleted ones")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		endpoint := admin.ResyncVolume
		if *copyMissing {
			endpoint = admin.CopyMissingFromVolume
		}
		if _, err := endpoint.Call(ctx, c, admin.None{}); err != nil {
			return err
		}
		return e.awaitResync(ctx, c, *copyMissing)
	})
	return cmd
}

func newMigrateResolve(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "resolve --keep minio|partstore",
		Short: "Choose a side for the keys that both MinIO and Partstore have changed",
		Long: `Decide the conflicts that "partctl migrate volume" lists: all of them, those of a
bucket, or that of one key. With versioning enabled, both versions are kept,
and you choose the current one. Otherwise the other side's data is lost.

The exit status is 3 if no conflict matches, or the copy still needs attention.`,
		Example: `  partctl migrate resolve --keep minio --yes
  partctl migrate resolve --keep partstore --bucket photos --key cat.jpg`,
		Args: exactly(),
	}
	var q admin.ResolveRequest
	cmd.Flags().StringVar((*string)(&q.Keep), "keep", "", "whose data to keep: minio or partstore")
	cmd.Flags().StringVar(&q.Bucket, "bucket", "", "decide only the conflicts in this bucket")
	cmd.Flags().StringVar(&q.Key, "key", "", "decide only the conflict of this key; needs --bucket")
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		if err := q.Check(); err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		if cmd.Flags().Changed("bucket") && q.Bucket == "" || cmd.Flags().Changed("key") && q.Key == "" {
			return fmt.Errorf("%w: --bucket and --key must not be empty", errUsage)
		}
		will := "This keeps what clients wrote here. Unless versioning is enabled, MinIO's data of these keys is lost when you free its files."
		if q.Keep == admin.KeepMinIO {
			will = "This takes MinIO's data. Unless versioning is enabled, it permanently replaces what clients wrote here under these keys."
		}
		if err := e.askFirst(ctx, *yes, will); err != nil {
			return err
		}
		if _, err := admin.ResolveVolume.Call(ctx, c, q); err != nil {
			return err
		}
		return e.awaitResync(ctx, c, true)
	})
	return cmd
}

func (e *env) awaitResync(ctx context.Context, c *admin.Client, untilCopied bool) error {
	t, err := awaitTakeover(ctx, c, func(t admin.Takeover) bool {
		return t.Problem != "" || !takeoverIsBusy(t) || !untilCopied && t.State != admin.TakeoverResyncing
	})
	if err != nil {
		return err
	}
	return degradedIf(t.NeedsAttention() || t.Refusal != "", e.printTakeover(ctx, c, t))
}

func takeoverIsBusy(t admin.Takeover) bool {
	switch t.State {
	case admin.TakeoverCopied, admin.TakeoverPaused, admin.TakeoverIncomplete, admin.TakeoverChanged, admin.TakeoverFreed:
		return false
	}
	return true
}

func awaitTakeover(ctx context.Context, c *admin.Client, done func(admin.Takeover) bool) (admin.Takeover, error) {
	backoff := tick.Backoff{First: 50 * time.Millisecond, Max: time.Second}
	for pause := backoff.First; ; pause = backoff.Next(pause) {
		t, err := admin.ShowTakeover.Call(ctx, c, admin.None{})
		if err != nil || done(t) {
			return t, err
		}
		if err := tick.Sleep(ctx, pause); err != nil {
			return t, err
		}
	}
}
