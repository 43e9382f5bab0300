package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newBucketReplica(e *env) *cobra.Command {
	var reuse, yes bool
	cmd := &cobra.Command{
		Use:   "replica NAME",
		Short: "Make a bucket the replica of a bucket in another cluster",
		Long: `Make an empty bucket a replica. Run this on the second site, before you run
"partctl bucket replication set" on the source.

A replica gets every version with its ID, ETag, time, metadata, tags and lock.
Clients can read it, but only replication can write to it, and only from the
first source bucket that contacts it. If the source has object lock, create this
bucket with --object-lock.

To fail back, run this with --reuse on the former source. The versions that both
sides have are not copied again. The replica refuses its new source until you
run "partctl feed resume" there.`,
		Example: "  partctl bucket replica photos\n  partctl bucket replica photos --reuse",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if reuse {
				if err := e.askFirst(ctx, yes, fmt.Sprintf("Bucket %s will become read-only for clients. Its objects stay until you run \"partctl feed resume\" on its new source.", terminal.Word(args[0]))); err != nil {
					return err
				}
			}
			if _, err := admin.MakeReplica.Call(ctx, c, admin.ReplicaModeRequest{Bucket: args[0], Reuse: reuse}); err != nil {
				return err
			}
			return e.showBucket(ctx, c, args[0])
		}),
	}
	cmd.Flags().BoolVar(&reuse, "reuse", false, "keep the contents of a bucket that is not empty")
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	return cmd
}

func newBucketPromote(e *env) *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use:   "promote NAME",
		Short: "Make a replica an ordinary bucket that clients can write to",
		Long: `Make a replica an ordinary bucket, to fail over to this site.

The bucket refuses its source from now on, so changes that have not arrived yet
stay on the source. If the source is still running, first stop its writers and
wait until "partctl feed status" there shows idle.

The command shows when the replica last heard from its source, and whether its
first copy is complete. It warns if the replica lacks the default retention or
default encryption that the source last reported. On a terminal, it then asks for
confirmation.`,
		Example: "  partctl bucket promote photos --dry-run\n  partctl bucket promote photos",
		Args:    exactly("NAME"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the state of the replica, and change nothing")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		s, err := c.ReplicaStatus(ctx, args[0])
		switch {
		case err != nil:
			return err
		case dryRun:
			return e.print(s, func(w io.Writer) {
				printReplicaStatus(w, s)
				fmt.Fprintln(w, "Nothing was done.")
			})
		}
		if s.Replica {
			out := e.out
			if e.output == formJSON {
				out = terminal.NewWriter(e.err)
			}
			printReplicaStatus(out, s)
		}
		if s.Replica && e.willAsk(yes) {
			if err := e.confirm(cmd, fmt.Sprintf("Promote %s? It will refuse its source from now on.", terminal.Word(args[0]))); err != nil {
				return err
			}
		}
		if err := c.PromoteReplica(ctx, args[0]); err != nil {
			return err
		}
		if s.Replica && e.output != formJSON {
			fmt.Fprintf(e.out, "Promoted %s. Clients can write to it, and it refuses its old source.\n", terminal.Word(args[0]))
		}
		return e.showBucket(ctx, c, args[0])
	})
	return cmd
}

func printReplicaStatus(w io.Writer, s admin.ReplicaStatus) {
	if !s.Replica {
		fmt.Fprintf(w, "%s is not a replica.\n", terminal.Word(s.Bucket))
		return
	}
	heard, complete := "never, or before the last upgrade", "unknown, because no source has reported it"
	if !s.LastHeard.IsZero() {
		heard = fmt.Sprintf("%s (%s ago)", timestamp(s.LastHeard), max(time.Since(s.LastHeard), 0).Round(time.Second))
	}
	switch {
	case !s.Complete.IsZero():
		complete = "complete since " + timestamp(s.Complete)
	case s.Reports:
		complete = "NOT complete; objects may be missing"
	}
	fmt.Fprintf(w, "Last heard from the source: %s.\nFirst copy: %s.\n", heard, complete)
	if !s.Refusing.IsZero() {
		fmt.Fprintf(w, "Warning: the replica has refused its source since %s, because their histories differ.\n", timestamp(s.Refusing))
	}
	printMissingDefaults(w, s.Bucket, s.SourceDefaults)
}

// printMissingDefaults warns of the protection that new objects would lack after a promotion.
func printMissingDefaults(w io.Writer, bucket string, d *admin.SourceDefaults) {
	if d == nil {
		fmt.Fprintln(w, "The source has not reported its default retention and encryption. Check that this bucket has the same.")
		return
	}
	if d.LacksRetention {
		fmt.Fprintf(w, "Warning: the source has the default retention %s, but this bucket has none or a weaker one. To lock new objects as the source does, run:\n  %s\n",
			d.Retention, terminal.Command([]string{"partctl", "bucket", "set", bucket, "--object-lock", "--default-retention", d.Retention.String()}))
	}
	if d.LacksEncryption {
		what, setting := "default encryption", `"SSEAlgorithm":"AES256"`
		if d.KMSKey != "" {
			what, setting = "default encryption with SSE-KMS", fmt.Sprintf(`"SSEAlgorithm":"aws:kms","KMSMasterKeyID":%q`, d.KMSKey)
		}
		rule := `{"Rules":[{"ApplyServerSideEncryptionByDefault":{` + setting + `}}]}`
		fmt.Fprintf(w, "Warning: the source has %s, but this bucket does not. To encrypt new objects, set AWS_ENDPOINT_URL to this "+
			"site's S3 endpoint and run:\n  aws --endpoint-url \"$AWS_ENDPOINT_URL\" %s\n", what,
			terminal.Command([]string{"s3api", "put-bucket-encryption", "--bucket", bucket, "--server-side-encryption-configuration", rule}))
	}
}
