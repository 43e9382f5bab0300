package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newKMS(e *env) *cobra.Command {
	return group("kms", "Create, rotate, disable and delete keys for SSE-KMS", newKMSCreate(e), newKMSList(e), newKMSShow(e), newKMSGrant(e), newKMSRevoke(e),
		newKMSSwitch(e, "disable", true, "Disable a KMS key until you enable it again",
			`Disable a KMS key. Within seconds, no node reads or writes objects with it.
The objects can still be listed and deleted.`),
		newKMSSwitch(e, "enable", false, "Enable a KMS key that was disabled", ""),
		newKMSRotate(e), newKMSDelete(e))
}

// kmsUsers holds the flags that say who may use a key.
type kmsUsers struct {
	users       []string
	all, public bool
}

func (u *kmsUsers) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&u.users, "user", nil, "a `user` (name or ID); repeat the flag for several")
	cmd.Flags().BoolVar(&u.all, "all-users", false, "every user who may access the object")
	cmd.Flags().BoolVar(&u.public, "public", false, "anyone who may access the object, including anonymous clients")
}

// read returns the IDs of the users, and the access that the flags name, or "".
func (u *kmsUsers) read(ctx context.Context, c *admin.Client) (ids []string, access admin.KMSAccess, err error) {
	switch {
	case u.all && u.public:
		return nil, "", fmt.Errorf("%w: use either --all-users or --public; --public includes all users", errUsage)
	case u.all:
		access = admin.KMSAllUsers
	case u.public:
		access = admin.KMSPublic
	}
	for _, user := range u.users {
		if user == "" {
			return nil, "", fmt.Errorf("%w: --user is empty", errUsage)
		}
		id, err := findUser(ctx, c, user)
		if err != nil {
			return nil, "", err
		}
		ids = append(ids, id)
	}
	return ids, access, nil
}

// checkTransit refuses an empty --transit, such as an unset shell variable, which would store the key on the drives.
func checkTransit(cmd *cobra.Command, transit string) error {
	if cmd.Flags().Changed("transit") && transit == "" {
		return fmt.Errorf("%w: --transit is empty; give the name of a key in Vault or OpenBao", errUsage)
	}
	return nil
}

func newKMSCreate(e *env) *cobra.Command {
	var who kmsUsers
	var transit string
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a KMS key",
		Long: `Create a key for SSE-KMS. Clients use NAME as the key ID. Only the root user may
use the key, unless you add --user, --all-users or --public.

The key is stored in the registry, encrypted with the key-encryption key. With
--transit, a key in the transit engine of Vault or OpenBao encrypts it instead.
Create that key first, and set vault_address on every node.`,
		Example: `  partctl kms create invoices --user alice
  partctl kms create payroll --transit partstore --all-users`,
		Args: exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		users, access, err := who.read(ctx, c)
		if err = cmp.Or(checkTransit(cmd, transit), err); err != nil {
			return err
		}
		if err := e.printKMSKey(admin.CreateKMSKey.Call(ctx, c, admin.KMSKeyRequest{Name: args[0], Transit: transit, Access: access, Users: users})); err != nil {
			return err
		}
		e.warnOfMissingGrants(ctx, c, admin.MissingGrantQuery{KMSKey: args[0]})
		return nil
	})
	cmd.Flags().StringVar(&transit, "transit", "", "encrypt the key with this `[MOUNT/]KEY` in Vault or OpenBao; the default mount is transit")
	who.addFlags(cmd)
	return cmd
}

func newKMSList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List KMS keys",
		Long: `List the keys for SSE-KMS. The default key, for requests without a key ID, is
created when it is first used.

STATE is enabled, disabled, or unavailable if Vault or OpenBao does not decrypt
the key for this node. "partctl kms show" gives the cause.

ENCRYPTION shows how the key is stored:
  current      encrypted with the first key in this node's sealing_keys
  stale        encrypted with another key; run "partctl key re-encrypt"
  transit KEY  encrypted with KEY in Vault or OpenBao`,
		Example: "  partctl kms list",
		Args:    exactly(),
		RunE: shows(e, func(c *admin.Client, ctx context.Context) (admin.KMSKeyList, error) {
			return admin.ListKMSKeys.Call(ctx, c, admin.None{})
		}, func(w io.Writer, l admin.KMSKeyList) {
			t := newTable(w, "NAME", "STATE", "ENCRYPTION", optional("VERSIONS"), optional("ROTATED"), "USERS")
			for _, k := range l.Keys {
				t.AppendRow(row(terminal.Word(k.Name), kmsState(k), kmsEncryption(k), k.Versions, optionalTime(k.Rotated), kmsUserSummary(k)))
			}
			t.Render()
		}),
	}
}

func kmsState(k admin.KMSKey) string {
	if k.Problem != "" {
		return "unavailable"
	}
	return switchState(k.Disabled)
}

func kmsEncryption(k admin.KMSKey) string {
	switch {
	case k.Transit != "":
		return "transit " + terminal.Word(k.Transit)
	case k.Stale:
		return "stale"
	}
	return "current"
}

func kmsUserSummary(k admin.KMSKey) string {
	listed := terminal.Line(strings.Join(k.Users, ", "))
	switch {
	case k.Access == admin.KMSListedUsers:
		return cmp.Or(listed, "root only")
	case listed != "":
		return fmt.Sprintf("%s (also granted to %s)", terminal.Word(string(k.Access)), listed)
	}
	return terminal.Word(string(k.Access))
}

// printKMSKey prints the result of a call that returns a key.
func (e *env) printKMSKey(k admin.KMSKey, err error) error {
	if err != nil {
		return err
	}
	return e.print(k, func(w io.Writer) {
		t, name := newTable(w), terminal.Word(k.Name)
		if k.Default {
			name += " (used for requests without a key ID)"
		}
		t.AppendRow(row("name", name))
		t.AppendRow(row("state", kmsState(k)))
		if k.Problem != "" {
			t.AppendRow(row("cause", terminal.Line(k.Problem)))
		}
		t.AppendRow(row("users", kmsUserSummary(k)))
		t.AppendRow(row("encryption", kmsEncryption(k)))
		t.AppendRow(row("versions", k.Versions))
		t.AppendRow(row("created", optionalTime(k.Created)))
		t.AppendRow(row("rotated", optionalTime(k.Rotated)))
		t.AppendRow(row("default of buckets", or(terminal.Line(strings.Join(k.UsedBy, ", ")))))
		t.Render()
		printOldBackups(w, k.OldBackups)
	})
}

func printOldBackups(w io.Writer, nodes []admin.BackupFiles) {
	if len(nodes) == 0 {
		return
	}
	fmt.Fprintln(w, "\nWarning: these registry backups may still hold the key in a form that needs no Vault or OpenBao:")
	for _, b := range nodes {
		name := terminal.Word(b.Node.Name)
		for _, file := range b.Files {
			fmt.Fprintf(w, "  %s: %s\n", name, terminal.Word(file))
		}
		if b.Fault != "" {
			fmt.Fprintf(w, "  %s: cannot list its backups, so check them yourself: %s\n", name, terminal.Line(b.Fault))
		}
	}
	fmt.Fprintln(w, `Nothing was deleted. Make a new backup with "partctl registry backup", then delete these files and your own older backups.`)
}

func newKMSShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Show a KMS key with its users and buckets",
		Long:    `Show a KMS key. Its secrets are never shown.`,
		Example: "  partctl kms show invoices",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if err := e.printKMSKey(admin.ShowKMSKey.Call(ctx, c, args[0])); err != nil {
				return err
			}
			e.warnOfMissingGrants(ctx, c, admin.MissingGrantQuery{KMSKey: args[0]})
			return nil
		}),
	}
}

func newKMSGrant(e *env) *cobra.Command {
	return e.changesKMSUsers(&cobra.Command{
		Use:   "grant NAME",
		Short: "Allow users to use a KMS key",
		Long: `Allow users to read and write objects with a KMS key. They also need permission
for the objects themselves. Websites and public downloads need --public.`,
		Example: `  partctl kms grant invoices --user alice --user bob
  partctl kms grant invoices --all-users`,
	}, func(k admin.KMSKey, users []string, access admin.KMSAccess) admin.KMSKeyChange {
		if k.Access == admin.KMSPublic { // already includes all users
			access = ""
		}
		return admin.KMSKeyChange{Name: k.Name, Grant: users, Access: access}
	})
}

func newKMSRevoke(e *env) *cobra.Command {
	return e.changesKMSUsers(&cobra.Command{
		Use:   "revoke NAME",
		Short: "Stop users from using a KMS key",
		Long: `Stop users from reading and writing objects with a KMS key. After you revoke
--all-users or --public, only the root user and the users that were granted the
key by name may use it. Revoking --all-users also ends public access.`,
		Example: `  partctl kms revoke invoices --user bob
  partctl kms revoke invoices --all-users`,
	}, func(k admin.KMSKey, users []string, access admin.KMSAccess) admin.KMSKeyChange {
		change := admin.KMSKeyChange{Name: k.Name, Revoke: users}
		if access == admin.KMSAllUsers || access == k.Access {
			change.Access = admin.KMSListedUsers
		} else if len(users) > 0 && k.Access != admin.KMSListedUsers && e.output != formJSON {
			fmt.Fprintln(e.err, "Warning: all users may still use this key. To end that, add --all-users.")
		}
		return change
	})
}

// changesKMSUsers completes the command grant or revoke.
func (e *env) changesKMSUsers(cmd *cobra.Command, change func(k admin.KMSKey, users []string, access admin.KMSAccess) admin.KMSKeyChange) *cobra.Command {
	var who kmsUsers
	who.addFlags(cmd)
	cmd.Args = exactly("NAME")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		users, access, err := who.read(ctx, c)
		if err != nil {
			return err
		}
		if len(users) == 0 && access == "" {
			return fmt.Errorf("%w: add --user, --all-users or --public", errUsage)
		}
		k, err := admin.ShowKMSKey.Call(ctx, c, args[0])
		if err != nil {
			return err
		}
		if err := e.printKMSKey(admin.ChangeKMSKey.Call(ctx, c, change(k, users, access))); err != nil {
			return err
		}
		e.warnOfMissingGrants(ctx, c, admin.MissingGrantQuery{KMSKey: args[0]})
		return nil
	})
	return cmd
}

func newKMSSwitch(e *env, verb string, disabled bool, short, long string) *cobra.Command {
	return &cobra.Command{
		Use:     verb + " NAME",
		Short:   short,
		Long:    long,
		Example: "  partctl kms " + verb + " invoices",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			return e.printKMSKey(admin.ChangeKMSKey.Call(ctx, c, admin.KMSKeyChange{Name: args[0], Disabled: &disabled}))
		}),
	}
}

func newKMSRotate(e *env) *cobra.Command {
	var transit string
	var local bool
	cmd := &cobra.Command{
		Use:   "rotate NAME",
		Short: "Add a version to a KMS key, or move the key",
		Long: `Add a version to a KMS key. New objects use it, and existing objects stay
readable. No object data is rewritten.

The command also re-encrypts the older versions. Run it after you rotate the
transit key in Vault or OpenBao, before you raise min_decryption_version there.

The key stays where it is, unless you add --transit or --local. Older registry
backups still hold the key as it was encrypted before. When a key moves into Vault
or OpenBao, the command lists the automatic ones. It deletes none.`,
		Example: `  partctl kms rotate invoices
  partctl kms rotate invoices --transit partstore`,
		Args: exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		r := admin.KMSKeyRotation{Name: args[0]}
		switch err := checkTransit(cmd, transit); {
		case err != nil:
			return err
		case local && transit != "":
			return fmt.Errorf("%w: use either --transit or --local", errUsage)
		case local || transit != "":
			r.Transit = &transit
		}
		return e.printKMSKey(admin.RotateKMSKey.Call(ctx, c, r))
	})
	cmd.Flags().StringVar(&transit, "transit", "", "encrypt the key with this `[MOUNT/]KEY` in Vault or OpenBao from now on")
	cmd.Flags().BoolVar(&local, "local", false, "encrypt the key with the key-encryption key from now on")
	return cmd
}

func newKMSDelete(e *env) *cobra.Command {
	var yes bool
	var override string
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a KMS key permanently",
		Long: `Delete a KMS key. This cannot be undone; "partctl kms disable" can.

The command first checks every version and open upload in the cluster. It refuses
if one of them uses the key, or if the key is a bucket's default.
--override allow-data-loss deletes the key anyway, and makes that data
permanently unreadable. Nothing overrides a retention or a legal hold.

You can interrupt the command and run it again.` + asksOrPreviews,
		Example: "  partctl kms delete invoices --yes",
		Args:    exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		lose, err := allowsDataLoss(override)
		if err != nil {
			return err
		}
		if _, err := admin.ShowKMSKey.Call(ctx, c, args[0]); err != nil {
			return err
		}
		thing, effect := "KMS key "+terminal.Word(args[0]), ", unless data or a bucket uses it."
		if lose {
			effect = ". All objects that it encrypts become permanently unreadable."
		}
		if yes, err = e.approved(ctx, yes, "This permanently deletes "+thing+effect); err != nil {
			return err
		}
		if !yes {
			return e.printNotDone(args[0], "Would delete "+thing+effect+" Nothing was done. To proceed, add --yes.")
		}
		if err := e.deleteKMSKey(ctx, c, admin.KMSKeyDeletion{Name: args[0], AllowDataLoss: lose}); err != nil {
			return err
		}
		return e.printDone(args[0], "Deleted "+thing+".")
	})
	cmd.Flags().BoolVar(&yes, "yes", false, yesApproves)
	cmd.Flags().StringVar(&override, "override", "", "`name` of an override: allow-data-loss deletes a key that is still in use")
	return cmd
}

func (e *env) deleteKMSKey(ctx context.Context, c *admin.Client, q admin.KMSKeyDeletion) error {
	p, checked := e.newProgress("looking for data that uses the key"), 0
	defer p.end()
	for {
		step, err := admin.DeleteKMSKey.Call(ctx, c, q)
		if err != nil || step.Deleted {
			return err
		}
		q.Attempts, checked = step.Attempts, checked+step.Checked
		p.say("%d versions and uploads checked", checked)
	}
}
