package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// backupQuery is the part of the command line that "backup ls" and "backup extract" share.
type backupQuery struct {
	nodebackup.Selection
	dir    string
	number int
}

func (q *backupQuery) declare(cmd *cobra.Command, minArgs int) {
	declareBackupNumber(cmd, &q.number)
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", "select the keys that start with this `text`")
	refuseRepeats(cmd, "prefix")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) < minArgs || len(args) > 3 || slices.Contains(args, "") {
			return wrongArguments(cmd, strings.TrimPrefix(cmd.Use, cmd.Name()+" "), args)
		}
		return nil
	}
}

// parse also accepts BUCKET/KEY as one argument, which is how other commands print an object.
func (q *backupQuery) parse(cmd *cobra.Command, args []string) error {
	q.dir = args[0]
	q.Bucket, q.Key, _ = strings.Cut(strings.Join(args[1:], "/"), "/")
	switch {
	case len(args) > 1 && q.Bucket == "", len(args) > 2 && q.Bucket != args[1]:
		return fmt.Errorf("%w: %q is not a bucket name", errUsage, args[1])
	case q.Bucket == "" && (q.Prefix != "" || q.Versions):
		return fmt.Errorf("%w: --prefix and --versions need a BUCKET", errUsage)
	case q.Key != "" && q.Prefix != "":
		return fmt.Errorf("%w: give either KEY or --prefix", errUsage)
	}
	return refuseEmpty(cmd, "prefix")
}

// expandFolder makes a key that ends with a slash select everything below it.
func (q *backupQuery) expandFolder() {
	if strings.HasSuffix(q.Key, "/") {
		q.Key, q.Prefix = "", q.Key
	}
}

func (q *backupQuery) open(ctx context.Context) (c *nodebackup.Contents, _ error) {
	d, err := nodebackup.Open(q.dir)
	if err != nil {
		return nil, err
	}
	m, err := d.Manifest(q.number)
	if err == nil {
		c, err = d.Contents(ctx, m)
	}
	if errors.Is(err, metadata.ErrDamaged) || errors.Is(err, nodebackup.ErrDamaged) {
		err = fmt.Errorf("%w; choose another backup with --backup", err)
	}
	return c, err
}

func (e *env) warnIfUnsettled(c *nodebackup.Contents, bucket string) (warned bool) {
	reason := c.Unsettled(bucket)
	if reason != "" {
		writeBackupWarnings(e.err, []string{reason})
	}
	return reason != ""
}

func newBackupLs(e *env) *cobra.Command {
	var q backupQuery
	cmd := &cobra.Command{
		Use:   "ls DIR [BUCKET [KEY]]",
		Short: "List the buckets or objects in a backup",
		Long: `List the buckets in a backup, or the objects of BUCKET in key order. A KEY that
ends with / selects a folder. This needs no running node, and does not check the
object data. To list the backups themselves, use "partctl backup list".`,
		Example: `  partctl backup ls /mnt/backup/partstore photos 2024/
  partctl backup ls /mnt/backup/partstore photos 2024/cat.jpg --versions --backup 3`,
	}
	q.declare(cmd, 1)
	cmd.Flags().BoolVar(&q.Versions, "versions", false, "also list old versions and delete markers, with their IDs")
	cmd.RunE = e.offline(func(ctx context.Context, args []string) error {
		if err := q.parse(cmd, args); err != nil {
			return err
		}
		q.expandFolder()
		c, err := q.open(ctx)
		if err != nil {
			return err
		}
		if q.Bucket == "" {
			return e.printBackupBuckets(c)
		}
		e.warnIfUnsettled(c, q.Bucket)
		return e.printBackupObjects(ctx, c, q.Selection)
	})
	return cmd
}

func backupTitle(c *nodebackup.Contents) string {
	return fmt.Sprintf("backup %d, as of %s", c.Backup.Number, timestamp(c.Backup.Created))
}

func (e *env) printBackupBuckets(c *nodebackup.Contents) error {
	type bucket struct {
		Name    string    `json:"name"`
		Created time.Time `json:"created"`
	}
	buckets := []bucket{}
	for _, b := range c.Buckets {
		buckets = append(buckets, bucket{b.Name, b.Created})
	}
	return e.print(map[string]any{"backup": c.Backup.Number, "buckets": buckets}, func(w io.Writer) {
		t := newTable(w, "BUCKET", "CREATED")
		for _, b := range buckets {
			t.AppendRow(row(terminal.Word(b.Name), timestamp(b.Created)))
		}
		t.Render()
		fmt.Fprintf(w, "%s in %s.\n", words.Count(len(buckets), "bucket"), backupTitle(c))
	})
}

// backedUpVersion is a line of "backup ls".
type backedUpVersion struct {
	Key          string             `json:"key"`
	Version      metadata.VersionID `json:"version_id"`
	Size         int64              `json:"size"`
	ETag         string             `json:"etag,omitempty"`
	Modified     time.Time          `json:"modified"`
	Current      bool               `json:"current"`
	DeleteMarker bool               `json:"delete_marker,omitempty"`
	AtSource     bool               `json:"not_migrated,omitempty"`
}

func (v backedUpVersion) note() string {
	switch {
	case v.DeleteMarker:
		return "  (delete marker)"
	case v.AtSource:
		return "  (not migrated)"
	case !v.Current:
		return "  (old version)"
	}
	return ""
}

// printBackupObjects uses fixed columns, because a table would keep all rows in memory.
func (e *env) printBackupObjects(ctx context.Context, c *nodebackup.Contents, s nodebackup.Selection) error {
	out := bufio.NewWriter(e.out)
	list := jsonList{out: out, field: "objects"}
	noun, format := "object", "%-20s  %10s  %[4]s\n"
	if s.Versions {
		noun, format = "version", "%-20s  %10s  %-36s  %s\n"
	}
	count := 0
	err := c.List(ctx, s, func(o metadata.Object, current bool) error {
		v := backedUpVersion{o.Key, o.Version(), o.Size, o.ETag, o.Modified, current, o.DeleteMarker, o.Stub != metadata.NoStub}
		if e.output == formJSON {
			return list.add(v)
		}
		if count++; count == 1 {
			fmt.Fprintf(out, format, "MODIFIED", "SIZE", "VERSION", "KEY")
		}
		_, err := fmt.Fprintf(out, format, timestamp(v.Modified), size(v.Size), terminal.Word(string(v.Version)), terminal.Word(v.Key)+v.note())
		return err
	})
	switch {
	case err != nil:
	case e.output == formJSON:
		err = list.end(map[string]any{"backup": c.Backup.Number, "bucket": s.Bucket})
	default:
		fmt.Fprintf(out, "%s in %s.\n", words.Count(count, noun), backupTitle(c))
	}
	return cmp.Or(err, out.Flush())
}

// jsonList writes a JSON object whose first field is a list that may not fit in memory.
type jsonList struct {
	out   io.Writer
	field string
	begun bool
}

func (l *jsonList) begin() {
	fmt.Fprintf(l.out, "{\n  %q: [", l.field)
	l.begun = true
}

func (l *jsonList) add(item any) error {
	text, err := json.Marshal(item)
	if err != nil {
		return err
	}
	if l.begun {
		fmt.Fprint(l.out, ",")
	} else {
		l.begin()
	}
	_, err = fmt.Fprintf(l.out, "\n    %s", text)
	return err
}

// end adds the fields of rest, which must have at least one.
func (l *jsonList) end(rest any) error {
	text, err := json.MarshalIndent(rest, "", "  ")
	if err != nil {
		return err
	}
	if !l.begun {
		l.begin()
	}
	_, err = fmt.Fprintf(l.out, "\n  ],%s\n", text[1:])
	return err
}
