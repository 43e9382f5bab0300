package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newUserGroup(e *env) *cobra.Command {
	return group("group", "Manage groups of users that share policies", newUserGroupCreate(e), newUserGroupList(e),
		newMembership(e, "add", "Add users to a group", "Added.", (*admin.Client).AddToUserGroup),
		newMembership(e, "remove", "Remove users from a group", "Removed.", (*admin.Client).RemoveFromUserGroup),
		e.newDelete("NAME", "partctl group delete staff --yes", "Delete a group that has no members",
			`Delete a group. Remove its members first. Its policies are kept.`, asGiven, (*admin.Client).DeleteUserGroup))
}

func newUserGroupCreate(e *env) *cobra.Command {
	var policies []string
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a group of users",
		Long: `Create a group. Its policies apply to all of its members. To change them later,
use "partctl policy attach" and "partctl policy detach".`,
		Example: "  partctl group create staff --policy readonly",
		Args:    exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if err := refuseEmpty(cmd, "policy"); err != nil {
			return err
		}
		if err := c.CreateUserGroup(ctx, args[0], policies); err != nil {
			return err
		}
		return e.printDone(args[0], "Created.")
	})
	cmd.Flags().StringArrayVar(&policies, "policy", nil, "attach the policy with this `name` (repeatable)")
	return cmd
}

func newUserGroupList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List groups with their policies and members",
		Example: "  partctl group list",
		Args:    exactly(),
		RunE: shows(e, (*admin.Client).UserGroups, func(w io.Writer, l admin.UserGroupList) {
			t := newTable(w, "NAME", "POLICIES", "MEMBERS")
			for _, g := range l.Groups {
				t.AppendRow(row(g.Name, wordList(g.Policies), wordList(g.Members)))
			}
			t.Render()
		}),
	}
}

// newMembership returns the command that adds users to a group, or the one that removes them.
func newMembership(e *env, verb, short, done string, change func(*admin.Client, context.Context, admin.Membership) error) *cobra.Command {
	return &cobra.Command{
		Use:     verb + " GROUP USER...",
		Short:   short,
		Long:    short + ". The change applies on every node within one second.\nUsers are changed in the given order, and the command stops at the first error.",
		Example: "  partctl group " + verb + " staff alice bob",
		Args:    atLeast(2, "GROUP USER..."),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			var ids []string
			for _, user := range args[1:] {
				id, err := findUser(ctx, c, user)
				if err != nil {
					return err
				}
				ids = append(ids, id)
			}
			for i, id := range ids {
				err := change(c, ctx, admin.Membership{Group: args[0], User: id})
				if err != nil && i > 0 {
					return fmt.Errorf("done for %s, but not for %s: %w", wordList(ids[:i]), wordList(ids[i:]), err)
				}
				if err != nil {
					return err
				}
			}
			return e.printDone(args[0], done)
		}),
	}
}
