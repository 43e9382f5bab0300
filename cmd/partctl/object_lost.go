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

func newObjectLost(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "lost",
		Short: "List the objects that cannot be read or healed",
		Long: `List the objects in which a scrub, healing or a download has found an unreadable
part, including older versions, copies and open uploads. Objects that only wait
for an offline drive are not listed. To check all data, run "partctl scrub run".

A disk that you marked dead may still restore them; see "partctl health". If
not, upload each again from a backup, or delete it. In a versioned bucket,
also delete the listed version. The exit status is 3 if an object is lost or
the list may be incomplete.`,
		Example: "  partctl object lost\n  partctl object lost -o json",
		Args:    exactly(),
		RunE:    e.runs(e.objectLost),
	}
}

func (e *env) objectLost(ctx context.Context, c *admin.Client, _ []string) error {
	all := admin.LostList{Objects: []admin.LostObject{}}
	for more := true; more; more = all.Next != "" {
		page, err := admin.ListLost.Call(ctx, c, admin.LostQuery{After: all.Next})
		if err != nil {
			return err
		}
		all.Objects, all.Next = append(all.Objects, page.Objects...), page.Next
		for _, gap := range page.Incomplete {
			if !slices.Contains(all.Incomplete, gap) {
				all.Incomplete = append(all.Incomplete, gap)
			}
		}
	}
	if err := e.print(all, func(w io.Writer) { printLost(w, all) }); err != nil || len(all.Objects)+len(all.Incomplete) == 0 {
		return err
	}
	return errDegraded
}

func printLost(w io.Writer, list admin.LostList) {
	t := newTable(w, "BUCKET", "KEY", "VERSION", "SIZE")
	for _, o := range list.Objects {
		version, bytes := terminal.Word(string(o.VersionID)), size(o.Size)
		if o.UploadID != "" {
			version, bytes = "open upload "+terminal.Word(o.UploadID), "-"
		}
		t.AppendRow(row(terminal.Word(o.Bucket), terminal.Word(o.Key), version, bytes))
	}
	if len(list.Objects) > 0 {
		t.Render()
	} else {
		fmt.Fprintln(w, "No lost objects have been found.")
	}
	for _, gap := range list.Incomplete {
		fmt.Fprintln(w, terminal.Line("The list may be incomplete. "+gap.Name+": "+gap.Detail+"."))
	}
}
