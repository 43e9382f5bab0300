package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newBucketPublic(e *env) *cobra.Command {
	return group("public", "Let anyone download from a bucket, or make it private again", newPublicSet(e), newPublicShow(e), newPublicRemove(e))
}

func newPublicSet(e *env) *cobra.Command {
	var g admin.PublicGrant
	var yes bool
	cmd := &cobra.Command{
		Use:   "set BUCKET",
		Short: "Let anyone download the objects of a bucket or folder",
		Long: `Let anyone download all current and future objects of a bucket, or those with a
prefix, without a key. Anonymous clients cannot list, upload or delete objects.

This adds one statement to the bucket policy, and keeps the others.`,
		Example: "  partctl bucket public set downloads\n  partctl bucket public set photos --prefix avatars/",
		Args:    exactly("BUCKET"),
	}
	cmd.Flags().StringVar(&g.Prefix, "prefix", "", "publish only the keys that start with this `text`; end a folder with /")
	cmd.Flags().BoolVar(&g.Unblock, "unblock", false, "turn off Block Public Access for policies, which activates all public statements")
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	refuseRepeats(cmd, "prefix")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if err := cmp.Or(refuseEmpty(cmd, "prefix"), refuseInvalidText(g.Prefix)); err != nil {
			return err
		}
		g.Bucket = args[0]
		will := fmt.Sprintf("Anyone who can reach this cluster will be able to download %s in bucket %s, including future ones.", describeFilter(g.Prefix, nil), terminal.Word(g.Bucket))
		if err := e.askFirst(ctx, yes, will); err != nil {
			return err
		}
		p, err := admin.GrantPublic.Call(ctx, c, g)
		if err != nil {
			return err
		}
		e.warnOfMissingGrants(ctx, c, admin.MissingGrantQuery{Bucket: args[0]})
		return e.printPublic(p)
	})
	return cmd
}

func newPublicShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "show BUCKET",
		Short:   "Show what is public in a bucket",
		Example: "  partctl bucket public show downloads",
		Args:    exactly("BUCKET"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			p, err := admin.ShowPublic.Call(ctx, c, args[0])
			if err != nil {
				return err
			}
			e.warnOfMissingGrants(ctx, c, admin.MissingGrantQuery{Bucket: args[0]})
			return e.printPublic(p)
		}),
	}
}

func newPublicRemove(e *env) *cobra.Command {
	var q admin.PublicRemoval
	cmd := &cobra.Command{
		Use:   "remove BUCKET",
		Short: "Make a bucket or folder private again",
		Long: `Remove the policy statements that only let anyone download by prefix, such as
those of "partctl bucket public set" and "partctl bucket create --download".

Other statements, a website and ACLs stay. The exit status is 3 if they may keep
the objects public. --block overrides them all.`,
		Example: "  partctl bucket public remove downloads --block\n  partctl bucket public remove photos --prefix avatars/",
		Args:    exactly("BUCKET"),
	}
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", "remove only this `prefix`")
	cmd.Flags().BoolVar(&q.Block, "block", false, "also enable Block Public Access, which ignores and refuses public policies and ACLs")
	refuseRepeats(cmd, "prefix")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if err := refuseEmpty(cmd, "prefix"); err != nil {
			return err
		}
		q.Bucket = args[0]
		p, err := admin.RemovePublic.Call(ctx, c, q)
		if err != nil {
			return err
		}
		covered := !p.Ignored && slices.ContainsFunc(p.Prefixes, func(prefix string) bool { return strings.HasPrefix(q.Prefix, prefix) })
		open := covered || p.Website || p.OtherPolicy || p.BucketACL || p.ObjectACLs
		if err = e.printPublic(p); err == nil && open && e.output != formJSON {
			fmt.Fprintf(e.out, "Objects may still be public. To close the whole bucket, run: partctl bucket public remove %s --block\n", terminal.Word(p.Bucket))
		}
		return degradedIf(open, err)
	})
	return cmd
}

func (e *env) printPublic(p admin.PublicAccess) error {
	var lines []string
	for _, prefix := range p.Prefixes {
		if !p.Ignored {
			lines = append(lines, fmt.Sprintf("Anyone can download %s, unless the policy denies it.", describeFilter(prefix, nil)))
		}
	}
	for _, other := range []struct {
		applies bool
		text    string
	}{
		{p.Website, `It is published as a website; see "partctl bucket website --help".`},
		{p.OtherPolicy, "Its policy has other statements that give anonymous clients access."},
		{p.BucketACL, "Its ACL gives anonymous clients access."},
		{p.ObjectACLs, "ACLs are enabled, so single objects can be public."},
	} {
		if other.applies {
			lines = append(lines, other.text)
		}
	}
	return e.print(p, func(w io.Writer) {
		if len(lines) == 0 {
			fmt.Fprintf(w, "Bucket %s is private.\n", terminal.Word(p.Bucket))
		} else {
			fmt.Fprintf(w, "Public access to bucket %s:\n  %s\n", terminal.Word(p.Bucket), strings.Join(lines, "\n  "))
		}
		if len(p.Blocked) > 0 {
			fmt.Fprintf(w, "Block Public Access: %s.\n", terminal.Line(strings.Join(p.Blocked, ", ")))
		}
	})
}
