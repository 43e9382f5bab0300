package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newUser(e *env) *cobra.Command {
	return group("user", "Create, list, disable and delete users", newUserCreate(e), newUserList(e), newUserShow(e), newUserImport(e),
		newUserChange(e, "disable", "Disable a user until you enable it again",
			`Disable a user. Within one second, every node rejects its access keys, temporary
credentials and presigned URLs. Its buckets and objects are kept.`, "Disabled.",
			func(ctx context.Context, c *admin.Client, id string) error { return c.SetUser(ctx, id, true) }),
		newUserChange(e, "enable", "Enable a user that was disabled", "", "Enabled.",
			func(ctx context.Context, c *admin.Client, id string) error { return c.SetUser(ctx, id, false) }),
		newUserChange(e, "revoke-sessions", "Revoke all temporary credentials of a user or role",
			`Revoke all temporary credentials (STS sessions) of a user or role. Every node
rejects them within one second. Access keys keep working and can start new
sessions, so also disable a key that has leaked.`, "Revoked.",
			func(ctx context.Context, c *admin.Client, id string) error { return c.RevokeSessions(ctx, id) }),
		newUserDelete(e))
}

func newUserList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List users",
		Long:    `List all users except the built-in usr-root, which owns the root access key.`,
		Example: "  partctl user list",
		Args:    exactly(),
		RunE: shows(e, (*admin.Client).Users, func(w io.Writer, l admin.UserList) {
			t := newTable(w, "ID", "NAME", optional("CREATED"), "STATE", "RESTRICTED")
			for _, u := range l.Users {
				t.AppendRow(row(u.ID, terminal.Line(u.Name), timestamp(u.Created), switchState(u.Disabled), yesNo(u.Restricted)))
			}
			t.Render()
		}),
	}
}

func newUserCreate(e *env) *cobra.Command {
	var r admin.UserRequest
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a user",
		Long: `Create a user; run "partctl key create" next.

With --policy, --group or --restricted, the user is restricted: it can do only
what policies allow, and buckets that it creates belong to usr-root. Its ID is
usr-NAME. Any other user can create buckets and has full control of them; its ID
is random unless you set --id. You cannot change this later.

Other commands accept the name in place of the ID, as long as it is unique and
does not start with "usr-".`,
		Example: `  partctl user create alice --policy readonly
  partctl user create bob --group staff
  partctl user create tenant --id usr-tenant`,
		Args: exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if err := refuseEmpty(cmd, "policy", "group"); err != nil {
			return err
		}
		r.Name = args[0]
		u, err := c.AddUser(ctx, r)
		if err != nil {
			return err
		}
		e.warnOfSharedName(ctx, c, u)
		return e.print(u, func(w io.Writer) {
			fmt.Fprintf(w, "Created user %s. To create an access key, run: partctl key create %s\n", u.ID, terminal.Word(u.ID))
		})
	})
	cmd.Flags().StringVar(&r.ID, "id", "", "user `ID`, starting with usr- (default: random, or usr-NAME if restricted)")
	cmd.Flags().StringArrayVar(&r.Policies, "policy", nil, "attach the policy with this `name` (repeatable)")
	cmd.Flags().StringArrayVar(&r.Groups, "group", nil, "add the user to the group with this `name` (repeatable)")
	cmd.Flags().BoolVar(&r.Restricted, "restricted", false, "allow the user only what policies grant")
	return cmd
}

func newUserShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "show USER",
		Short:   "Show a user with its policies, groups and access keys",
		Example: "  partctl user show alice",
		Args:    exactly("USER"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			id, err := findUser(ctx, c, args[0])
			if err != nil {
				return err
			}
			u, err := c.User(ctx, id)
			if err != nil {
				return err
			}
			return e.print(u, func(w io.Writer) { printUser(w, u) })
		}),
	}
}

func printUser(w io.Writer, u admin.UserDetails) {
	t := newTable(w)
	t.AppendRow(row("id", terminal.Word(u.ID)))
	t.AppendRow(row("name", or(terminal.Line(u.Name))))
	t.AppendRow(row("state", switchState(u.Disabled)))
	t.AppendRow(row("restricted", yesNo(u.Restricted)))
	t.AppendRow(row("created", optionalTime(u.Created)))
	t.AppendRow(row("policies", wordList(u.Policies)))
	for _, g := range u.Groups {
		t.AppendRow(row("group", fmt.Sprintf("%s (policies: %s)", g.Name, wordList(g.Policies))))
	}
	t.Render()
	if len(u.Keys) > 0 {
		fmt.Fprintln(w)
		printKeys(w, admin.KeyList{Keys: u.Keys})
	}
}

// newUserChange returns a command that makes one change to a user.
func newUserChange(e *env, verb, short, long, done string, change func(context.Context, *admin.Client, string) error) *cobra.Command {
	return &cobra.Command{
		Use:     verb + " USER",
		Short:   short,
		Long:    long,
		Example: "  partctl user " + verb + " alice",
		Args:    exactly("USER"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			id, err := findUser(ctx, c, args[0])
			if err != nil {
				return err
			}
			if err := change(ctx, c, id); err != nil {
				return err
			}
			return e.printDone(id, done)
		}),
	}
}

func newUserDelete(e *env) *cobra.Command {
	return e.newDelete("USER", "partctl user delete alice --yes", "Delete a user who has no access keys or buckets",
		`Delete a user, given by name or ID. Delete the user's access keys and buckets
first. What policies and ACLs grant to the user ends, so a new user with the
same ID does not get it.`, findUser, (*admin.Client).DeleteUser)
}

// finder turns a command's argument into an ID.
type finder func(context.Context, *admin.Client, string) (string, error)

// asGiven is the finder for arguments that are already IDs.
func asGiven(_ context.Context, _ *admin.Client, id string) (string, error) { return id, nil }

// newDelete returns a command that deletes one thing.
func (e *env) newDelete(what, example, short, long string, find finder, end func(*admin.Client, context.Context, string) error) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:     "delete " + what,
		Short:   short,
		Long:    long + asksOrPreviews,
		Example: "  " + example,
		Args:    exactly(what),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		id, err := find(ctx, c, args[0])
		if err != nil {
			return err
		}
		thing := cmd.Parent().Name() + " " + terminal.Word(args[0])
		if id != args[0] {
			thing += " (" + terminal.Word(id) + ")"
		}
		if yes, err = e.approved(ctx, yes, "This permanently deletes "+thing+"."); err != nil {
			return err
		}
		if !yes {
			return e.printNotDone(id, "Would delete "+id+". Nothing was done. To proceed, add --yes.")
		}
		if err := end(c, ctx, id); err != nil {
			return err
		}
		return e.printDone(id, "Deleted "+thing+".")
	})
	cmd.Flags().BoolVar(&yes, "yes", false, yesApproves)
	return cmd
}

// isUserID reports whether text has the form of a user ID. Such text is never read as a name,
// so a command for a deleted user cannot affect another user who is named like that ID.
func isUserID(text string) bool { return strings.HasPrefix(text, "usr-") }

// findUser returns the ID of the user with the given ID or unique name, and "" for "".
func findUser(ctx context.Context, c *admin.Client, user string) (string, error) {
	if user == "" || isUserID(user) {
		return user, nil
	}
	ids, err := usersNamed(ctx, c, user)
	switch {
	case err != nil:
		return "", err
	case len(ids) == 0:
		return "", &admin.Error{Code: "user_not_found", Message: fmt.Sprintf(`user not found: %q; see "partctl user list"`, user)}
	case len(ids) > 1:
		return "", fmt.Errorf("%w: %d users are named %q; use the ID: %s", errUsage, len(ids), user, strings.Join(ids, ", "))
	}
	return ids[0], nil
}

// findUserOrKey is findUser for request filters, which also accept an access key ID. It keeps
// text that is not a user's name, because requests can carry a key that does not exist. It also
// keeps the text while the registry is unavailable, so that an outage can be traced.
func findUserOrKey(ctx context.Context, c *admin.Client, text string) (string, error) {
	if isUserID(text) {
		return text, nil
	}
	l, err := c.Keys(ctx)
	isKey := slices.ContainsFunc(slices.Concat(l.Keys, l.Configured), func(k admin.Key) bool { return k.ID == text })
	if isKey || errors.Is(err, admin.ErrUnavailable) {
		return text, nil
	}
	if err != nil {
		return "", err
	}
	id, err := findUser(ctx, c, text)
	if errors.Is(err, admin.ErrNotFound) {
		return text, nil
	}
	return id, err
}

func usersNamed(ctx context.Context, c *admin.Client, name string) (ids []string, err error) {
	l, err := c.Users(ctx)
	for _, u := range l.Users {
		if u.Name == name {
			ids = append(ids, u.ID)
		}
	}
	return ids, err
}

// warnOfSharedName warns if a new user's name is not unique.
func (e *env) warnOfSharedName(ctx context.Context, c *admin.Client, u admin.User) {
	if ids, _ := usersNamed(ctx, c, u.Name); len(ids) > 1 { // the user exists, so a failed check is not an error
		fmt.Fprintf(terminal.NewWriter(e.err), "warning: %d users are now named %q, so commands need their IDs: %s\n", len(ids), u.Name, strings.Join(ids, ", "))
	}
}

// userNames caches the names of users for display.
type userNames struct {
	client *admin.Client
	names  map[string]string
	loaded time.Time
}

const (
	userNamesTimeout = 2 * time.Second
	userNamesRefresh = 10 * time.Second // at most this often, and only for an unknown ID
)

// of returns a user's name, or "" if the user has none or the registry is unavailable.
func (n *userNames) of(ctx context.Context, id string) string {
	if _, known := n.names[id]; known || !isUserID(id) || id == "usr-root" || time.Since(n.loaded) < userNamesRefresh {
		return n.names[id]
	}
	ctx, cancel := context.WithTimeout(ctx, userNamesTimeout)
	defer cancel()
	if l, err := n.client.Users(ctx); err == nil {
		n.names = map[string]string{}
		for _, u := range l.Users {
			n.names[u.ID] = u.Name
		}
	}
	n.loaded = time.Now()
	return n.names[id]
}

// userLabel shows a user as name(ID), or as the ID alone if the name is unknown.
func userLabel(id, name string) string {
	if name == "" {
		return terminal.Word(id)
	}
	return terminal.Word(name) + "(" + terminal.Word(id) + ")"
}
