package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// largestBuckets is how many buckets the table of "partctl space" names.
const largestBuckets = 20

func newSpace(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "space [BUCKET]",
		Short: "Show what uses the space, in the cluster and in each bucket",
		Long: `Show the size of current objects, old versions and incomplete uploads. Without
BUCKET, also show parity, deleted data that is being freed, and the 20 largest
buckets. The JSON output has all buckets.

The figures come from counters, so the command does not list any objects.`,
		Example: `  partctl space
  partctl space photos`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return exactly("BUCKET")(cmd, args)
		},
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if len(args) == 0 {
				return e.clusterSpace(ctx, c)
			}
			b, err := findBucket(ctx, c, args[0])
			if err != nil {
				return err
			}
			return e.print(spaceOf(b), func(w io.Writer) { printLines(w, storedLines(b.Stored(), "total")) })
		}),
	})
}

type bucketSpace struct {
	Bucket string `json:"bucket"`
	admin.Stored
	TotalBytes int64 `json:"total_bytes"`
}

func spaceOf(b admin.Bucket) bucketSpace { return bucketSpace{b.Name, b.Stored(), b.Stored().Total()} }

type spaceReport struct {
	Cluster *admin.SpaceUsage `json:"cluster"` // null if the node does not report it
	Buckets []bucketSpace     `json:"buckets"` // largest first
}

func (e *env) clusterSpace(ctx context.Context, c *admin.Client) error {
	l, err := c.Buckets(ctx)
	if err != nil {
		return err
	}
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	slices.SortStableFunc(l.Buckets, bucketOrders["bytes"])
	report := spaceReport{Cluster: s.Usage, Buckets: []bucketSpace{}}
	for _, b := range l.Buckets {
		report.Buckets = append(report.Buckets, spaceOf(b))
	}
	return e.print(report, func(w io.Writer) {
		if s.Usage != nil {
			printClusterSpace(w, s)
		} else {
			printLines(w, storedLines(sumSizes(report.Buckets), totalInBuckets))
			fmt.Fprintln(w, "The node did not report parity or data being freed, because its registry lags or has no quorum.")
		}
		fmt.Fprintln(w)
		printBucketSpace(w, report.Buckets)
	})
}

func printClusterSpace(w io.Writer, s admin.Status) {
	printLines(w, usageLines(*s.Usage))
	if other, known := s.OtherBytes(); known {
		printLines(w, []string{
			spaceLine("reserve and other files", other),
			spaceLine("free", s.Stores.FreeBytes),
			spaceLine("= size of the drives", s.Stores.CapacityBytes),
		})
	}
	fmt.Fprintln(w)
	if s.Usable != nil {
		printField(w, "usable", usableSpace(s))
	}
	if s.Freeing.Bytes > 0 {
		printField(w, "", s.Freeing.String())
	}
}

func printBucketSpace(w io.Writer, buckets []bucketSpace) {
	t := newTable(w, "BUCKET", "CURRENT OBJECTS", "OLD VERSIONS", "INCOMPLETE UPLOADS", "TOTAL")
	add := func(name string, s admin.Stored) {
		t.AppendRow(row(name, size(s.Bytes), size(s.NoncurrentBytes), size(s.UploadBytes), size(s.Total())))
	}
	named := min(len(buckets), largestBuckets)
	for _, b := range buckets[:named] {
		add(terminal.Word(b.Bucket), b.Stored)
	}
	if rest := buckets[named:]; len(rest) > 0 {
		add(fmt.Sprintf("(%d more)", len(rest)), sumSizes(rest))
	}
	t.Render()
}

func sumSizes(buckets []bucketSpace) (sum admin.Stored) {
	for _, b := range buckets {
		sum.Bytes += b.Bytes
		sum.NoncurrentBytes += b.NoncurrentBytes
		sum.UploadBytes += b.UploadBytes
	}
	return sum
}

const totalInBuckets = "total in buckets"

func storedLines(s admin.Stored, total string) []string {
	return []string{
		spaceLine("current objects", s.Bytes),
		spaceLine("old versions", s.NoncurrentBytes),
		spaceLine("incomplete uploads", s.UploadBytes),
		spaceLine("= "+total, s.Total()),
	}
}

// usageLines returns the breakdown as a running sum.
func usageLines(u admin.SpaceUsage) []string {
	lines := storedLines(u.Stored, totalInBuckets)
	if u.SharedBytes > 0 {
		lines = append(lines, spaceLine("shared or not copied yet", -u.SharedBytes))
	}
	if u.WritingBytes > 0 {
		lines = append(lines, spaceLine("writes in progress", u.WritingBytes))
	}
	var note string
	if u.Estimated {
		note = " (estimated)"
	}
	return append(lines,
		spaceLine("parity", u.ParityBytes)+note,
		spaceLine("being freed", u.FreeingBytes)+note,
		spaceLine("= total on drives", u.DriveBytes)+note,
	)
}

func spaceLine(label string, bytes int64) string {
	amount := size(max(bytes, -bytes))
	if bytes < 0 {
		amount = "-" + amount
	}
	return fmt.Sprintf("%-24s %11s", label, amount)
}

// storedSummary is storedLines in one line.
func storedSummary(s admin.Stored) string {
	return fmt.Sprintf("%s: %s current objects, %s old versions, %s incomplete uploads",
		size(s.Total()), size(s.Bytes), size(s.NoncurrentBytes), size(s.UploadBytes))
}

// driveSummary is the rest of usageLines in one line.
func driveSummary(u admin.SpaceUsage) string {
	text := fmt.Sprintf("%s, with %s parity and %s being freed", size(u.DriveBytes), size(u.ParityBytes), size(u.FreeingBytes))
	if u.SharedBytes > 0 {
		text += ", less " + size(u.SharedBytes) + " shared or not copied yet"
	}
	if u.WritingBytes > 0 {
		text += ", and " + size(u.WritingBytes) + " of writes in progress"
	}
	if u.Estimated {
		text += " (estimated)"
	}
	return text
}

func printLines(w io.Writer, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(w, line)
	}
}
