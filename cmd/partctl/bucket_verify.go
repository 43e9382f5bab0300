package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newBucketVerify(e *env) *cobra.Command {
	var q admin.VerifyRequest
	cmd := &cobra.Command{
		Use:   "verify NAME --target TARGET",
		Short: "Compare a bucket with its source or its copy in another store",
		Long: `Compare a bucket with the bucket of an S3 target, in both directions, and list
every difference. Neither side is changed. Stop the writers first: a change that
has not been copied yet is a difference.

With an exact replica or the source of a migration, all versions and delete
markers are compared. With any other target, only current objects are. Objects
are compared by size and ETag; --bytes reads all data on both sides instead.
Their metadata, tags, retention and legal holds are compared too. Objects that
cannot be compared are listed as not_compared.

The exit status is 0 only if the result is equal. It is 3 if there are
differences, if some objects could not be compared, or if there were no objects.
It is 1 or 4 if the comparison could not be completed. "partctl bucket show"
displays the last result.`,
		Example: `  partctl bucket verify photos --target site2
  partctl bucket verify photos --target minio --bytes --prefix 2024/`,
		Args: exactly("NAME"),
	}
	flags := cmd.Flags()
	flags.StringVar(&q.Target, "target", "", "`name` of the S3 target to compare with (required)")
	flags.StringVar(&q.Prefix, "prefix", "", "compare only the keys with this `prefix`; the result is not stored")
	flags.StringVar(&q.Compare, "compare", "", "`what` to compare: versions or current (default: by the kind of target)")
	flags.BoolVar(&q.Bytes, "bytes", false, "read and compare all data on both sides")
	refuseRepeats(cmd, "target", "prefix", "compare")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		q.Bucket = args[0]
		if err := errors.Join(refuseEmpty(cmd, "prefix", "compare"), refuseInvalidText(q.Prefix)); err != nil {
			return err
		}
		switch {
		case q.Target == "":
			return fmt.Errorf(`%w: --target is required; see "partctl target list"`, errUsage)
		case q.Compare != "" && q.Compare != admin.CompareVersions && q.Compare != admin.CompareCurrent:
			return fmt.Errorf("%w: invalid --compare %q; use versions or current", errUsage, q.Compare)
		}
		return e.verifyBucket(ctx, c, q)
	})
	return cmd
}

func (e *env) verifyBucket(ctx context.Context, c *admin.Client, q admin.VerifyRequest) error {
	progress, document := e.newProgress("Comparing"), verifyDocument{w: e.out}
	report, err := c.VerifyBucket(ctx, q, admin.VerifyObserver{
		Progress: func(p admin.VerifyProgress) {
			progress.say("%d entries here, %d at the target, %s read   ", p.Here, p.AtTarget, size(p.BytesRead))
		},
		Found: func(f admin.VerifyFinding) error {
			if e.output == formJSON {
				return document.add(f)
			}
			progress.end()
			return printVerifyFinding(e.out, f)
		},
	})
	progress.end()
	if report.Result == admin.VerifyEqual && !report.Attributes { // from a node of release 0.4
		report.Result = admin.VerifyInconclusive
	}
	switch {
	case err != nil:
		if document.begun {
			_ = document.end(nil) // the first error matters
		}
		if ctx.Err() != nil {
			return errors.New("the comparison was interrupted, so there is no result")
		}
		return err
	case e.output == formJSON:
		err = document.end(&report)
	default:
		printVerifyReport(e.tableOut(), report)
	}
	return degradedIf(report.Result != admin.VerifyEqual, err)
}

// verifyDocument writes one JSON document while the findings arrive, because there may be millions.
type verifyDocument struct {
	w     io.Writer
	begun bool
}

const verifyDocumentStart = "{\n  \"findings\": ["

func (d *verifyDocument) add(f admin.VerifyFinding) error {
	text, err := json.Marshal(f)
	if err != nil {
		return err
	}
	before := ","
	if !d.begun {
		before, d.begun = verifyDocumentStart, true
	}
	_, err = fmt.Fprintf(d.w, "%s\n    %s", before, text)
	return err
}

// end closes the document. The report is nil if the comparison failed.
func (d *verifyDocument) end(report *admin.VerifyReport) error {
	text, err := json.MarshalIndent(report, "  ", "  ")
	if err != nil {
		return err
	}
	before := verifyDocumentStart
	if d.begun {
		before = "\n  "
	}
	_, err = fmt.Fprintf(d.w, "%s],\n  \"report\": %s\n}\n", before, text)
	return err
}

func printVerifyFinding(w io.Writer, f admin.VerifyFinding) error {
	line := fmt.Sprintf("%-20s  %s", f.Kind, terminal.Word(f.Key))
	if f.Key == "" {
		line = fmt.Sprintf("%-20s  (unlisted objects)", f.Kind)
	}
	if f.VersionID != "" {
		line += " (version " + terminal.Word(f.VersionID) + ")"
	}
	if f.Detail != "" {
		line += ": " + oneLine(f.Detail)
	}
	_, err := fmt.Fprintln(w, line)
	return err
}

func printVerifyReport(w io.Writer, r admin.VerifyReport) {
	if r.Differences+r.NotCompared > 0 {
		fmt.Fprintln(w)
	}
	t := newTable(w)
	t.AppendRow(row("bucket", terminal.Word(r.Bucket)))
	if r.Prefix != "" {
		t.AppendRow(row("prefix", terminal.Word(r.Prefix)))
	}
	t.AppendRow(row("target", fmt.Sprintf("%s (%s)", r.Target, r.Location)))
	t.AppendRow(row("compared", verifyScope(r.Verification)))
	t.AppendRow(row("reason", r.Reason))
	if r.Attributes {
		t.AppendRow(row("also compared", "metadata, tags and locks"))
	}
	if r.BytesRead > 0 {
		t.AppendRow(row("data read", size(r.BytesRead)))
	}
	t.AppendRow(row("result", verifyOutcome(r.Verification)))
	t.Render()
	if r.Equal+r.Differences+r.NotCompared == 0 {
		fmt.Fprintln(w, "Nothing was compared, because neither side has such objects. Check the bucket, the target and the prefix.")
	}
	if r.NotCompared > 0 && !r.Bytes {
		fmt.Fprintln(w, "To compare objects whose ETags cannot be compared, add --bytes.")
	}
	if !r.Stored {
		fmt.Fprintf(w, "The result was not stored: %s.\n", r.NotStored)
	}
}

func verifyScope(v admin.Verification) string {
	what, how := "current objects", "size and ETag"
	if v.Compared == admin.CompareVersions {
		what = "all versions and delete markers"
	}
	if v.Bytes {
		how = "their bytes"
	}
	return what + ", by " + how
}

func verifyOutcome(v admin.Verification) string {
	return fmt.Sprintf("%s (%d equal, %d different, %d not compared)", v.Result, v.Equal, v.Differences, v.NotCompared)
}

func verifyCommand(bucket, target string) string {
	return terminal.Command([]string{"partctl", "bucket", "verify", bucket, "--target", target})
}

// printLastVerification prints a stored result, or the command that produces one.
func printLastVerification(w io.Writer, bucket, target string, v *admin.Verification) {
	if v == nil {
		fmt.Fprintf(w, "Bucket %s has not been verified against %s. Run: %s\n",
			terminal.Word(bucket), terminal.Word(target), verifyCommand(bucket, target))
		return
	}
	fmt.Fprintf(w, "Last comparison of %s with %s (%s) at %s: %s; %s.\n",
		terminal.Word(bucket), terminal.Word(target), v.Location, timestamp(v.Finished), verifyOutcome(*v), verifyScope(*v))
}

func printFeedVerifications(w io.Writer, s admin.FeedStatus) {
	for _, c := range s.Consumers {
		if c.Kind == admin.FeedReplication && !c.BucketDeleted {
			printLastVerification(w, c.Bucket, c.Target, c.LastVerification)
		}
	}
}

// printMigrationVerifications suggests a comparison only once everything is copied.
func printMigrationVerifications(w io.Writer, all ...admin.Migration) {
	for _, m := range all {
		if m.LastVerification != nil || m.State == admin.MigrationFinished {
			printLastVerification(w, m.Bucket, m.Target, m.LastVerification)
		}
	}
}

// printVerifiedBucket prints a bucket with the stored results of its comparisons.
func (e *env) printVerifiedBucket(ctx context.Context, c *admin.Client, b admin.Bucket) error {
	all, err := c.Verifications(ctx, b.Name)
	if err != nil {
		return err
	}
	shown := struct {
		admin.Bucket
		Verifications []admin.Verification `json:"verifications,omitempty"`
	}{b, all}
	return e.print(shown, func(w io.Writer) {
		printBucket(w, b)
		for _, v := range all {
			printLastVerification(w, b.Name, v.Target, &v)
		}
	})
}
