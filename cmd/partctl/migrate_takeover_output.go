package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// maxFreeFindings limits the findings in the text output of "migrate free".
const maxFreeFindings = 20

// takeoverList is a list of findings with its heading.
type takeoverList struct {
	title string
	items []string
}

func takeoverLists(t admin.Takeover) []takeoverList {
	return []takeoverList{
		{"Warnings", t.Warnings}, {"Changed by MinIO", t.Changes}, {"Incomplete buckets", t.Incomplete},
		{"Without a verified copy", t.Uncopied}, {"Conflicts", t.Conflicts}, {"Larger than the free space", t.TooLarge},
		{"Deleted in MinIO, but kept here", t.DeletedByMinIO}, {"Files that were kept", t.Kept},
		{"Lost access (restore what you need, then run: partctl migrate acknowledge)", t.LostAccess},
	}
}

// print shows the first limit items, and counts the others.
func (l takeoverList) print(w io.Writer, limit int) {
	if len(l.items) > 0 {
		fmt.Fprintln(w, l.title+":")
	}
	for _, item := range l.items[:limit] {
		fmt.Fprintln(w, " ", item)
	}
	if more := len(l.items) - limit; more > 0 {
		fmt.Fprintf(w, "  %s; to list them, run: partctl migrate volume\n", words.More(more))
	}
}

// printFreed prints the result of "migrate free". The lists share maxFreeFindings, so that a long one hides no other.
func printFreed(w io.Writer, t admin.Takeover) {
	lists := takeoverLists(t)
	limits, left := make([]int, len(lists)), maxFreeFindings
	for range maxFreeFindings {
		for i, list := range lists {
			if left > 0 && limits[i] < len(list.items) {
				limits[i]++
				left--
			}
		}
	}
	for i, list := range lists {
		list.print(w, limits[i])
	}
	printTakeoverProgress(w, t)
	printTakeoverStatus(w, t)
}

// printTakeover also shows the migrations of the incomplete buckets, which name the objects that have failed.
func (e *env) printTakeover(ctx context.Context, c *admin.Client, t admin.Takeover) error {
	var incomplete []admin.Migration
	for _, bucket := range t.Incomplete {
		if m, err := c.Migration(ctx, bucket, admin.DefaultMigrationFailures); err == nil {
			if m.Left.Versions > 0 || m.Indexed.IsZero() || m.Dropped.Versions > 0 && !m.Ended() { // the lists explain the others
				incomplete = append(incomplete, m)
			}
		} else if !errors.Is(err, admin.ErrNotFound) {
			return err
		}
	}
	return e.print(t, func(w io.Writer) {
		printTakeoverProgress(w, t)
		for _, list := range takeoverLists(t) {
			list.print(w, len(list.items))
		}
		for _, m := range incomplete {
			fmt.Fprintln(w)
			describeMigration(w, m)
		}
		printTakeoverStatus(w, t)
	})
}

func printTakeoverProgress(w io.Writer, t admin.Takeover) {
	fmt.Fprintf(w, "MinIO volume %s: %s\n", terminal.Word(t.Dir), t.State)
	if t.State != admin.TakeoverFreed {
		fmt.Fprintf(w, "%d of %s finished. %d of %s left to copy (%s), %d failed.\n",
			t.Finished, words.Count(t.Buckets, "bucket"), t.Left.Versions, words.Count(t.Total.Versions, "version"), size(t.Left.Bytes), t.Failed)
	}
	if t.Indexing > 0 {
		fmt.Fprintf(w, "Indexing %s, whose clients get 503 until then; %s.\n", words.Count(t.Indexing, "bucket"), admin.DescribeIndexTime(t.IndexSecondsLeft))
	}
	if t.Verified.Versions > 0 {
		fmt.Fprintf(w, "Verified %s (%s).\n", words.Count(t.Verified.Versions, "version"), size(t.Verified.Bytes))
	}
	if t.SpaceMissing > 0 && !t.PartlyFreed {
		fmt.Fprintf(w, "To copy the rest and keep MinIO's files, the volume needs about %s more.\n", size(t.SpaceMissing))
	}
	if t.PartlyFreed {
		fmt.Fprintln(w, "MinIO's files are partly deleted, so you cannot go back to MinIO.")
	}
	if t.Backup != "" {
		fmt.Fprintf(w, "Freeing made the registry backup %s. Older backups may lack objects.\n", terminal.Word(t.Backup))
	}
}

func printTakeoverStatus(w io.Writer, t admin.Takeover) {
	if t.Problem != "" {
		fmt.Fprintln(w, "Problem (the node keeps trying):", t.Problem)
	}
	if t.Refusal != "" {
		fmt.Fprintln(w, "The last request failed:", t.Refusal)
	}
	printTakeoverChoices(w, t)
	fmt.Fprintf(w, "Status: %s.\n", cmp.Or(t.Advice, admin.DescribeTakeover(t.State)))
}

func printTakeoverChoices(w io.Writer, t admin.Takeover) {
	if t.PartlyFreed && (t.Failed > 0 || len(t.Uncopied) > 0) {
		fmt.Fprintf(w, "To recover versions that only MinIO can read, such as SSE-C ones, copy their remaining files to a new volume:\n  %s\n",
			terminal.Command([]string{"partctl", "migrate", "extract", t.Dir, "NEW_DIR"}))
	}
	if t.Failed > 0 {
		fmt.Fprintln(w, "To give up the failed versions of a bucket: partctl migrate finish --bucket BUCKET --drop-failed")
	}
	if t.Findings == 0 {
		return
	}
	fmt.Fprintf(w, "MinIO's files are kept until you decide about %s.\n", words.Count(t.Findings, "version"))
	if len(t.Conflicts) > 0 {
		fmt.Fprintln(w, "  To choose a side in the conflicts: partctl migrate resolve --keep minio (or --keep partstore)")
	}
	if len(t.Uncopied) > 0 {
		fmt.Fprintln(w, "  To copy those that are not here: partctl migrate resync --copy-missing")
		discard := "partctl migrate free --discard-uncopied"
		if t.SpaceMissing > 0 {
			discard += " --as-copied"
		}
		fmt.Fprintln(w, "  To give up those that \"partctl migrate free\" has listed:", discard)
	}
}
