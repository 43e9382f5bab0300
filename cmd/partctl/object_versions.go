package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func newObjectVersions(e *env) *cobra.Command {
	var q admin.VersionsQuery
	cmd := &cobra.Command{
		Use:   "versions BUCKET [KEY]",
		Short: "List the versions and delete markers of an object",
		Long: `List the versions and delete markers of an object, newest first. Without KEY,
list those of the whole bucket, or of a prefix. An object is deleted if its
current version is a delete marker. A version from before versioning has the ID null.`,
		Example: "  partctl object versions documents plan.txt\n  partctl object versions documents --prefix reports/",
		Args:    oneOrTwo("BUCKET", "KEY"),
	}
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", "list the keys that start with this `text`")
	limit := cmd.Flags().Int("limit", 1000, "show at most `N` versions")
	refuseRepeats(cmd, "prefix")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if q.Bucket, q.Key = args[0], append(args, "")[1]; q.Key != "" && cmd.Flags().Changed("prefix") {
			return fmt.Errorf("%w: give either KEY or --prefix", errUsage)
		}
		if *limit < 1 {
			return fmt.Errorf("%w: --limit must be at least 1", errUsage)
		}
		all, err := readVersions(ctx, c, q, *limit)
		if err != nil {
			return err
		}
		if len(all.Versions) == 0 && q.Key != "" {
			return &admin.Error{Code: "object_not_found", Message: fmt.Sprintf("object not found: %q has no versions; for a folder, use --prefix", q.Key)}
		}
		return e.print(all, func(w io.Writer) { printVersions(w, all) })
	})
	return cmd
}

// versions is the result of "object versions".
type versions struct {
	Versions  []admin.ObjectVersion `json:"versions"`
	Truncated bool                  `json:"truncated"`
}

func readVersions(ctx context.Context, c *admin.Client, q admin.VersionsQuery, limit int) (versions, error) {
	all := []admin.ObjectVersion{}
	for {
		page, err := admin.ListVersions.Call(ctx, c, q)
		if all = append(all, page.Versions...); err != nil || page.NextKey == "" || len(all) > limit {
			return versions{all[:min(len(all), limit)], len(all) > limit}, err
		}
		q.AfterKey, q.AfterVersion = page.NextKey, page.NextVersion
	}
}

func printVersions(w io.Writer, all versions) {
	t := newTable(w, "KEY", "MODIFIED", "SIZE", "CURRENT", "VERSION")
	for _, v := range all.Versions {
		content := size(v.Size)
		if v.DeleteMarker {
			content = "delete marker"
		}
		t.AppendRow(row(terminal.Word(v.Key), timestamp(v.Modified), content, yesNo(v.Current), terminal.Word(v.VersionID)))
	}
	if t.Render(); all.Truncated {
		fmt.Fprintln(w, "There are more versions. Raise --limit to see them.")
	}
}

const undeleteHelp = `Bring back a deleted object in a versioned bucket. This removes the delete markers
that hide its newest version, and never removes data. If a client writes the
object at the same time, that write stays, and the exit status is 3.

With --prefix or --all, the command lists the deleted objects and asks first;
scripts need --yes. Use --since to skip what was deleted on purpose earlier.

A lifecycle rule that has expired an object will expire it again. After an
undelete, "partctl bucket restore" needs --inexact for earlier times.`

func newObjectUndelete(e *env) *cobra.Command {
	var prefix, since string
	var all, yes, dryRun bool
	cmd := &cobra.Command{
		Use:   "undelete BUCKET [KEY]",
		Short: "Undelete an object, or all deleted objects of a folder",
		Long:  undeleteHelp,
		Example: `  partctl object undelete documents plan.txt
  partctl object undelete documents --prefix reports/ --since 2h --dry-run
  partctl object undelete documents --all --since 2h --yes`,
		Args: oneOrTwo("BUCKET", "KEY"),
	}
	flags := cmd.Flags()
	flags.StringVar(&prefix, "prefix", "", "undelete the keys that start with this `text`; end a folder with /")
	flags.BoolVar(&all, "all", false, "undelete in the whole bucket")
	flags.StringVar(&since, "since", "", "undelete only what was deleted since this `time` (2026-01-31T12:00:00Z), or within this period (90m, 2d)")
	flags.BoolVar(&dryRun, "dry-run", false, "list what would be undeleted, and change nothing")
	flags.BoolVar(&yes, "yes", false, "undelete a prefix or bucket without asking; required in scripts")
	refuseRepeats(cmd, "prefix", "since")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		r := admin.UndeleteRequest{Bucket: args[0], Key: append(args, "")[1], DryRun: dryRun}
		if err := cmp.Or(refuseEmpty(cmd, "prefix", "since"), refuseInvalidText(r.Key, prefix)); err != nil {
			return err
		}
		switch many := prefix != "" || all; {
		case many == (r.Key != ""), prefix != "" && all:
			return fmt.Errorf("%w: give one of KEY, --prefix and --all", errUsage)
		case !many && since != "":
			return fmt.Errorf("%w: --since needs --prefix or --all", errUsage)
		case many:
			r.Prefix, r.DryRun = &prefix, dryRun || !yes
		}
		if since != "" {
			if r.Since, err = parsePastTime("since", since, time.Now()); err != nil {
				return err
			}
		}
		done, err := e.undelete(ctx, c, r)
		if err == nil && r.DryRun && !dryRun && done.Undeleted > 0 && e.attended() {
			if err = e.askFirst(ctx, false, done.summary(r.Bucket)); err == nil {
				r.DryRun = false
				done, err = e.undelete(ctx, c, r)
			}
		}
		if err != nil {
			return err
		}
		return degradedIf(done.Failed > 0, e.print(done, func(w io.Writer) {
			if fmt.Fprintln(w, done.summary(r.Bucket)); r.DryRun && done.Undeleted > 0 {
				fmt.Fprintln(w, "Nothing was done. To proceed, "+map[bool]string{true: "use --yes instead of --dry-run.", false: "add --yes."}[dryRun])
			}
		}))
	})
	return cmd
}

// undeleted is the result of "object undelete".
type undeleted struct {
	Objects   []admin.Undeleted `json:"objects"`
	Truncated bool              `json:"truncated"` // the counts include more than Objects
	Undeleted int               `json:"undeleted"`
	Failed    int               `json:"failed"`
	Earlier   int               `json:"earlier"`
	NoVersion int               `json:"no_version"`
	Done      bool              `json:"done"` // false in a dry run
}

// undelete works through all pages. Unless the output is JSON, it prints each object at once.
func (e *env) undelete(ctx context.Context, c *admin.Client, r admin.UndeleteRequest) (undeleted, error) {
	progress := e.newProgress("Looking for deleted objects")
	defer progress.end()
	all := undeleted{Objects: []admin.Undeleted{}, Done: !r.DryRun}
	for {
		page, err := admin.Undelete.Call(ctx, c, r)
		if err != nil && r.After != "" && !r.DryRun {
			err = fmt.Errorf("%w; undeleted at least %s; you can repeat the command", err, words.Count(all.Undeleted, "object"))
		}
		if err != nil {
			return all, err
		}
		all.Earlier, all.NoVersion = all.Earlier+page.Earlier, all.NoVersion+page.NoVersion
		for _, u := range page.Objects {
			line := fmt.Sprintf("deleted %s; version %s from %s, %s", timestamp(u.Deleted), terminal.Word(u.VersionID), timestamp(u.Modified), size(u.Size))
			if u.Problem == "" {
				all.Undeleted++
			} else {
				all.Failed++
				line = "not undeleted: " + oneLine(u.Problem)
			}
			if e.output != formJSON {
				progress.end()
				fmt.Fprintf(e.out, "%s: %s\n", terminal.Word(u.Key), line)
			} else if all.Truncated = len(all.Objects) == maxJSONEffects; !all.Truncated {
				all.Objects = append(all.Objects, u)
			}
		}
		if r.After = page.Next; r.After == "" {
			return all, nil
		}
		progress.say("up to %s", terminal.Word(r.After))
	}
}

func (u undeleted) summary(bucket string) string {
	verb := "Would undelete"
	if u.Done {
		verb = "Undeleted"
	}
	lines := []string{fmt.Sprintf("%s %s in %s.", verb, words.Count(u.Undeleted, "object"), terminal.Word(bucket))}
	if u.Undeleted+u.Failed == 0 {
		lines[0] = "Found nothing to undelete in " + terminal.Word(bucket) + "."
	}
	if u.Failed > 0 {
		lines = append(lines, fmt.Sprintf("Could not undelete %s that changed at the same time.", words.Count(u.Failed, "object")))
	}
	if u.Earlier > 0 {
		lines = append(lines, fmt.Sprintf("Skipped %s deleted before --since.", words.Count(u.Earlier, "object")))
	}
	if u.NoVersion > 0 {
		lines = append(lines, fmt.Sprintf("Skipped %s with only delete markers and no data left.", words.Count(u.NoVersion, "object")))
	}
	return strings.Join(lines, "\n")
}
