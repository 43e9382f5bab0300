package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newBucketWebsite(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "website NAME",
		Short: "Publish a bucket as a website, which makes all its objects public",
		Long: `Publish a bucket as a website. Anyone can then download all its current and
future objects, also through the S3 and QingStor APIs.

This stores the website configuration and adds one statement to the bucket
policy. It keeps other statements, routing rules and the options that you omit.
--off removes the whole configuration and that statement.

Nodes serve websites only if website_listen is set.`,
		Example: `  partctl bucket website blog --error 404.html
  partctl bucket website app --spa
  partctl bucket website blog --show
  partctl bucket website blog --off`,
		Args: exactly("NAME"),
	}
	flags := cmd.Flags()
	index := flags.String("index", "", "file `name` to serve for a folder; index.html for a new site")
	errorKey := flags.String("error", "", "`key` of the error page, such as 404.html; an empty value removes it")
	spa := flags.Bool("spa", false, "serve the index with status 200 for unknown paths (single-page application)")
	off := flags.Bool("off", false, "unpublish the bucket")
	show := flags.Bool("show", false, "show the website, and change nothing")
	refuseRepeats(cmd, "index", "error")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if err := cmp.Or(refuseEmpty(cmd, "index"), refuseInvalidText(*index, *errorKey)); err != nil {
			return err
		}
		change := admin.WebsiteChange{Bucket: args[0], Index: ifGiven(cmd, "index", index), Error: ifGiven(cmd, "error", errorKey), SPA: ifGiven(cmd, "spa", spa)}
		var site admin.Website
		switch {
		case *off && *show, (*off || *show) && change != admin.WebsiteChange{Bucket: args[0]}:
			return fmt.Errorf("%w: --off and --show cannot be combined with other website flags", errUsage)
		case *show:
			site, err = admin.ShowWebsite.Call(ctx, c, args[0])
		case *off:
			site, err = admin.UnpublishWebsite.Call(ctx, c, args[0])
		default:
			site, err = admin.PublishWebsite.Call(ctx, c, change)
		}
		if err != nil {
			return err
		}
		if site.Public {
			e.warnOfMissingGrants(ctx, c, admin.MissingGrantQuery{Bucket: args[0]})
		}
		return e.print(site, func(w io.Writer) {
			if !*show && !*off {
				fmt.Fprintln(w, "Published. Anyone can download all objects in this bucket, unless its policy restricts that.")
			}
			printWebsite(w, site)
		})
	})
	return cmd
}

// ifGiven returns the value of a flag, or nil if the flag was omitted.
func ifGiven[T any](cmd *cobra.Command, name string, value *T) *T {
	if !cmd.Flags().Changed(name) {
		return nil
	}
	return value
}

func printWebsite(w io.Writer, site admin.Website) {
	if !site.Enabled {
		fmt.Fprintf(w, "Bucket %s is not published as a website.\n", terminal.Word(site.Bucket))
		if site.Public {
			fmt.Fprintln(w, "Its policy still gives anonymous clients access.")
		}
		return
	}
	t := newTable(w)
	t.AppendRow(row("URL", terminal.Word(cmp.Or(site.URL, "none"))))
	if site.RedirectAll != "" {
		t.AppendRow(row("redirects to", terminal.Word(site.RedirectAll)))
	} else {
		t.AppendRow(row("index document", terminal.Word(site.Index)))
		t.AppendRow(row("error document", terminal.Word(cmp.Or(site.Error, "none"))))
		t.AppendRow(row("single-page application", yesNo(site.SPA)))
		t.AppendRow(row("routing rules", site.Rules))
	}
	t.AppendRow(row("public policy", yesNo(site.Public)))
	t.Render()
	if site.URL == "" {
		fmt.Fprintln(w, "The website listener of this node is off. To serve the site, set website_listen and website_domains, and restart the node.")
	}
}
