package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newDomain(e *env) *cobra.Command {
	return group("domain", "List and unbind the custom domains of buckets", newDomainList(e), newDomainUnbind(e))
}

func newDomainList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the custom domains that are bound to buckets",
		Long: `List every host name that is bound to a bucket. Users can bind new names only
below the domains in the custom_domains setting.`,
		Example: "  partctl domain list",
		Args:    exactly(),
		RunE: shows(e, (*admin.Client).Domains, func(w io.Writer, l admin.DomainList) {
			t := newTable(w, "NAME", "BUCKET", "TYPE", "CREATED")
			for _, d := range l.Domains {
				t.AppendRow(row(d.Name, d.Bucket, d.Type, timestamp(d.Created)))
			}
			t.Render()
			for _, d := range l.Domains {
				if d.Conflict != "" {
					fmt.Fprintf(w, "The binding of %s has no effect: %s. To remove it, run: partctl domain unbind %[1]s\n", terminal.Word(d.Name), terminal.Line(d.Conflict))
				}
			}
		}),
	}
}

func newDomainUnbind(e *env) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "unbind NAME",
		Short: "Unbind a custom domain from its bucket",
		Long: `Unbind a host name from its bucket. This takes effect on every node within one
second. The bucket owner can bind the name again only if it is below a domain in
the custom_domains setting.`,
		Example: "  partctl domain unbind img.example.com",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			name := terminal.Word(args[0])
			if err := e.askFirst(ctx, yes, "This unbinds "+name+" from its bucket. Requests to that name then no longer reach the bucket."); err != nil {
				return err
			}
			if err := c.UnbindDomain(ctx, args[0]); err != nil {
				return err
			}
			return e.printDone(args[0], "Unbound "+name+".")
		}),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	return cmd
}
