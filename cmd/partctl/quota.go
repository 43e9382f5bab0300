package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

func newQuota(e *env) *cobra.Command {
	return group("quota", "Limit the bytes and objects of a bucket or user", newQuotaSet(e), newQuotaList(e), newQuotaRemove(e))
}

// quotaSubjectFlags adds --bucket and --user. The returned function reads them, and accepts
// neither unless one is required.
func quotaSubjectFlags(cmd *cobra.Command, required bool) func(context.Context, *admin.Client) (admin.QuotaSubject, error) {
	bucket := cmd.Flags().String("bucket", "", "the quota of the bucket with this `name`")
	user := cmd.Flags().String("user", "", "the quota of this `user` (name or ID), for all buckets that the user owns")
	refuseRepeats(cmd, "bucket", "user")
	return func(ctx context.Context, c *admin.Client) (s admin.QuotaSubject, err error) {
		if err := refuseEmpty(cmd, "bucket", "user"); err != nil {
			return s, err
		}
		if *bucket != "" && *user != "" || required && *bucket+*user == "" {
			return s, fmt.Errorf("%w: give either --bucket or --user", errUsage)
		}
		s.Bucket = *bucket
		s.User, err = findUser(ctx, c, *user)
		return s, err
	}
}

func newQuotaSet(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set",
		Short: "Set the quota of a bucket or user",
		Long: `Set the quota of a bucket, or of all buckets that a user owns. Every version of
an object counts, and so do the parts of incomplete multipart uploads. A write
that would exceed a limit fails with 403 QuotaExceeded. Deletes always work.

A limit that you leave out stays as it is. A limit below the current usage
deletes nothing.`,
		Example: `  partctl quota set --bucket photos --bytes 100GiB
  partctl quota set --user alice --bytes 1TiB --objects 1000000
  partctl quota set --user alice --objects none`,
		Args: exactly(),
	}
	subject := quotaSubjectFlags(cmd, true)
	var change admin.QuotaChange
	cmd.Flags().Func("bytes", "maximum total `size`, such as 100GiB, or none", quotaLimit(&change.Bytes, units.ParseByteLimit))
	cmd.Flags().Func("objects", "maximum `number` of objects and noncurrent versions, or none", quotaLimit(&change.Objects, units.ParseCountLimit))
	refuseRepeats(cmd, "bytes", "objects")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) (err error) {
		if change.Bytes == nil && change.Objects == nil {
			return fmt.Errorf("%w: give --bytes, --objects or both", errUsage)
		}
		if change.QuotaSubject, err = subject(ctx, c); err != nil {
			return err
		}
		q, err := c.SetQuota(ctx, change)
		if err != nil {
			return err
		}
		if q.Fraction() > 1 {
			fmt.Fprintln(e.err, "warning: usage is already above this quota. Nothing is deleted, but writes that add to it are refused.")
		}
		return e.print(q, func(w io.Writer) {
			if q.Limit == (admin.Quota{}) {
				fmt.Fprintln(w, "Removed: no limit is left.")
				return
			}
			printQuotas(ctx, w, c, q)
		})
	})
	return cmd
}

func quotaLimit(to **int64, parse func(string) (int64, error)) func(string) error {
	return func(text string) error {
		n, err := parse(text)
		*to = &n
		return err
	}
}

func newQuotaList(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List quotas with their usage",
		Example: `  partctl quota list
  partctl quota list --user alice`,
		Args: exactly(),
	}
	subject := quotaSubjectFlags(cmd, false)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		only, err := subject(ctx, c)
		if err != nil {
			return err
		}
		l, err := c.Quotas(ctx)
		if err != nil {
			return err
		}
		if only != (admin.QuotaSubject{}) {
			l.Quotas = slices.DeleteFunc(l.Quotas, func(q admin.QuotaStatus) bool { return q.QuotaSubject != only })
		}
		return e.print(l, func(w io.Writer) { printQuotas(ctx, w, c, l.Quotas...) })
	})
	return e.watched(cmd)
}

func printQuotas(ctx context.Context, w io.Writer, c *admin.Client, quotas ...admin.QuotaStatus) {
	names := userNames{client: c}
	t := newTable(w, "KIND", "NAME", "SIZE", "SIZE LIMIT", "OBJECTS", "OBJECT LIMIT", "USED", optional("RECORDS"))
	for _, q := range quotas {
		name := terminal.Word(q.Bucket)
		if q.User != "" {
			name = userLabel(q.User, names.of(ctx, q.User))
		}
		bytes, objects := "-", "-"
		if q.Limit.Bytes > 0 {
			bytes = size(q.Limit.Bytes)
		}
		if q.Limit.Objects > 0 {
			objects = strconv.FormatInt(q.Limit.Objects, 10)
		}
		records, recordLimit := q.Records()
		t.AppendRow(row(q.Kind(), name, size(q.UsedBytes), bytes, q.UsedObjects, objects, q.Percent(), fmt.Sprintf("%d of %d", records, recordLimit)))
	}
	t.Render()
}

// quotaSummary fits a quota into one cell, such as "10.0 GiB, 1000 objects (42% used)".
func quotaSummary(q admin.QuotaStatus) string {
	if q.Limit == (admin.Quota{}) {
		return "-"
	}
	var limits []string
	if q.Limit.Bytes > 0 {
		limits = append(limits, size(q.Limit.Bytes))
	}
	if q.Limit.Objects > 0 {
		limits = append(limits, fmt.Sprintf("%d objects", q.Limit.Objects))
	}
	return fmt.Sprintf("%s (%s used)", strings.Join(limits, ", "), q.Percent())
}

func newQuotaRemove(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove",
		Short: "Remove the quota of a bucket or user",
		Example: `  partctl quota remove --bucket photos
  partctl quota remove --user alice`,
		Args: exactly(),
	}
	subject := quotaSubjectFlags(cmd, true)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		s, err := subject(ctx, c)
		if err != nil {
			return err
		}
		if err := c.RemoveQuota(ctx, s); err != nil {
			return err
		}
		return e.printDone(s.Name(), "Removed.")
	})
	return cmd
}
