package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newKey(e *env) *cobra.Command {
	return group("key", "Create, rotate, disable and delete access keys", newKeyCreate(e), newKeyList(e), newKeyShow(e),
		newKeySwitch(e, "disable", true, "Disable an access key until you enable it again",
			`Disable an access key. Every node rejects it within one second; requests that
are already running continue. You can also disable the root key from the
settings, but not the last working key of usr-root.`, "Disabled."),
		newKeySwitch(e, "enable", false, "Enable an access key that was disabled", "", "Enabled."),
		newKeyRotate(e), newKeyDelete(e), newKeyReseal(e))
}

func newKeyList(e *env) *cobra.Command {
	var user string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List access keys",
		Long: `List all access keys. The root key from the settings comes last.

STATE is enabled, disabled, expired or user-disabled. A user-disabled key works
again after "partctl user enable".

SCOPE is - for a key that has all the permissions of its user. To see a custom
scope, run "partctl key show".

ENCRYPTION shows how the secret is stored:
  current     encrypted with the first key in this node's sealing_keys
  stale       encrypted with another key; run "partctl key re-encrypt"
  configured  taken from the settings`,
		Example: `  partctl key list
  partctl key list --user alice`,
		Args: exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			id, err := findUser(ctx, c, user)
			if err != nil {
				return err
			}
			l, err := c.Keys(ctx)
			if err != nil {
				return err
			}
			other := func(k admin.Key) bool { return id != "" && k.User != id }
			l.Keys, l.Configured = slices.DeleteFunc(l.Keys, other), slices.DeleteFunc(l.Configured, other)
			return e.print(l, func(w io.Writer) { printKeys(w, l) })
		}),
	}
	cmd.Flags().StringVar(&user, "user", "", "show only the keys of this `user` (name or ID)")
	return cmd
}

func printKeys(w io.Writer, l admin.KeyList) {
	t := newTable(w, "ID", "USER", "STATE", optional("ENCRYPTION"), optional("CREATED"), "EXPIRES", "SCOPE", "DESCRIPTION")
	for _, k := range slices.Concat(l.Keys, l.Configured) {
		t.AppendRow(row(terminal.Word(k.ID), terminal.Word(k.User), keyState(k), keyEncryption(k), optionalTime(k.Created),
			optionalTime(k.Expires), scopeSummary(k), or(terminal.Line(k.Description))))
	}
	t.Render()
}

func keyState(k admin.Key) string {
	switch {
	case k.Disabled:
	case k.Expired:
		return "expired"
	case k.UserDisabled:
		return "user-disabled"
	}
	return switchState(k.Disabled)
}

func switchState(disabled bool) string {
	if disabled {
		return "disabled"
	}
	return "enabled"
}

func keyEncryption(k admin.Key) string {
	switch {
	case k.Configured:
		return "configured"
	case k.Stale:
		return "stale"
	}
	return "current"
}

func optionalTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return timestamp(t)
}

func scopeSummary(k admin.Key) string {
	switch {
	case k.Scope == "":
		return "-"
	case k.Bucket == "" && k.BucketScopes == nil:
		return "custom"
	}
	var access admin.KeyAccess // the same for all buckets
	var places []string
	for _, s := range *cmp.Or(k.BucketScopes, &[]admin.BucketScope{k.BucketScope}) {
		if access = s.Access; s.Prefix != "" {
			s.Bucket += "/" + s.Prefix
		}
		places = append(places, terminal.Word(s.Bucket))
	}
	return fmt.Sprintf("%s %s", access, strings.Join(places, ", "))
}

func newKeyShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "show KEY",
		Short:   "Show an access key with its scope and expiry",
		Long:    `Show an access key with the policy of its scope. The secret is never shown.`,
		Example: "  partctl key show ACCESS_KEY_ID",
		Args:    exactly("KEY"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			k, err := findKey(ctx, c, args[0])
			if err != nil {
				return err
			}
			return e.print(k, func(w io.Writer) { printKey(w, k) })
		}),
	}
}

func printKey(w io.Writer, k admin.Key) {
	t := newTable(w)
	t.AppendRow(row("id", terminal.Word(k.ID)))
	t.AppendRow(row("user", terminal.Word(k.User)))
	t.AppendRow(row("description", or(terminal.Line(k.Description))))
	t.AppendRow(row("state", keyState(k)))
	t.AppendRow(row("encryption", keyEncryption(k)))
	t.AppendRow(row("created", optionalTime(k.Created)))
	t.AppendRow(row("expires", optionalTime(k.Expires)))
	t.AppendRow(row("scope", scopeSummary(k)))
	t.Render()
	if k.Scope != "" {
		fmt.Fprintf(w, "\n%s\n", indented(k.Scope))
	}
}

func findKey(ctx context.Context, c *admin.Client, id string) (admin.Key, error) {
	l, err := c.Keys(ctx)
	if err != nil {
		return admin.Key{}, err
	}
	for _, k := range slices.Concat(l.Keys, l.Configured) {
		if k.ID == id {
			return k, nil
		}
	}
	return admin.Key{}, fmt.Errorf("%w: access key %s; see \"partctl key list\"", admin.ErrNotFound, id)
}

// newKeySwitch disables an access key, or enables it.
func newKeySwitch(e *env, verb string, disabled bool, short, long, done string) *cobra.Command {
	return &cobra.Command{
		Use:     verb + " KEY",
		Short:   short,
		Long:    long,
		Example: "  partctl key " + verb + " ACCESS_KEY_ID",
		Args:    exactly("KEY"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if err := c.SetKey(ctx, args[0], disabled); err != nil {
				return err
			}
			return e.printDone(args[0], done)
		}),
	}
}

func newKeyRotate(e *env) *cobra.Command {
	var disable bool
	var expires string
	cmd := &cobra.Command{
		Use:   "rotate KEY",
		Short: "Create a new access key to replace an old one",
		Long: `Create a new access key with the same user, scope and description as KEY. If KEY
has an expiry, the new key gets the same lifetime, starting now. The old key keeps
working, so you can update your applications one at a time. If the old key has
leaked, add --disable-old. -o env prints the new key as environment variables.`,
		Example: `  partctl key rotate ACCESS_KEY_ID
  partctl key rotate ACCESS_KEY_ID --disable-old`,
		Args: exactly("KEY"),
	}
	cmd.RunE = e.runsWithEnv(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		var at time.Time
		if cmd.Flags().Changed("expires") {
			if at, err = parseExpiry(expires, time.Now()); err != nil {
				return err
			}
		}
		return e.keyRotate(ctx, c, args[0], at, disable)
	})
	cmd.Flags().BoolVar(&disable, "disable-old", false, "disable the old key immediately")
	cmd.Flags().StringVar(&expires, "expires", "", expiresHelp)
	return cmd
}

func (e *env) keyRotate(ctx context.Context, c *admin.Client, id string, expires time.Time, disable bool) error {
	old, err := findKey(ctx, c, id)
	if err != nil {
		return err
	}
	if expires.IsZero() && !old.Expires.IsZero() {
		expires = time.Now().Add(old.Expires.Sub(old.Created))
	}
	k, err := c.AddKey(ctx, admin.KeyRequest{User: old.User, Scope: old.Scope, Expires: expires, Description: old.Description})
	if err != nil && disable && !old.Disabled {
		return fmt.Errorf("%w\nThe old key still works. To disable it, run: partctl key disable %s", err, terminal.Word(id))
	}
	if err != nil {
		return err
	}
	if err := e.printNewKey(k); err != nil {
		return err
	}
	if disable {
		return c.SetKey(ctx, id, true)
	}
	if e.output == formTable {
		fmt.Fprintf(e.out, "When the old key is no longer in use, run: partctl key disable %s\n", terminal.Word(id))
	}
	return nil
}

func newKeyDelete(e *env) *cobra.Command {
	return e.newDelete("KEY", "partctl key delete ACCESS_KEY_ID --yes", "Delete an access key permanently",
		`Delete an access key and its secret. Every node rejects the key within one
second. This cannot be undone; "partctl key disable" can.`, asGiven, (*admin.Client).DeleteKey)
}

func newKeyReseal(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "re-encrypt",
		Short: "Re-encrypt stored keys with the current key-encryption key",
		Long: `Re-encrypt the secrets of access keys and targets, the KMS keys that are not in
Vault or OpenBao, and the data keys of SSE-S3 objects and uploads, with the first
key in sealing_keys. Object data is not rewritten.

To rotate the key-encryption key:
  1. Put the new key first in sealing_keys on every node, and restart the nodes.
  2. Run this command. Exit status 3 means that an old key is still needed.
  3. Remove the old key from sealing_keys. Keep a copy for older backups.

At the next start, each node backs up the registry and erases the old key from its
secrets.json. If health reports that a node still has it, add --erase-old-keys.
Registry backups from before the rotation then need your own copy of that key.

You can interrupt the command and run it again.`,
		Example: `  partctl key re-encrypt
  partctl key re-encrypt --erase-old-keys`,
		Args: exactly(),
	}
	erase := cmd.Flags().Bool("erase-old-keys", false, "then erase the keys that sealing_keys no longer lists from secrets.json on all nodes")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error { return e.keyReseal(ctx, c, *erase) })
	return cmd
}

// resealed is what "key re-encrypt" did.
type resealed struct {
	admin.Resealed
	DataKeys int             `json:"data_keys"` // re-encrypted data keys of objects and uploads
	Lost     int             `json:"lost"`      // of these, that the node cannot open
	Others   []admin.NodeRef `json:"others"`    // nodes that may still seal with another key

	Erased *admin.ErasedKeys `json:"erased,omitempty"` // only with --erase-old-keys, after a complete run
}

func (r resealed) complete() bool { return r.Lost == 0 && r.LostKMSKeys == 0 && len(r.Others) == 0 }

func (e *env) keyReseal(ctx context.Context, c *admin.Client, erase bool) error {
	done := resealed{Others: []admin.NodeRef{}}
	var err error
	if done.Resealed, err = c.ResealKeys(ctx); err != nil {
		return err
	}
	p, seen := e.newProgress("re-encrypting keys"), 0
	defer p.end()
	for step := (admin.ResealedData{}); ; {
		if step, err = c.ResealDataKeys(ctx, step.Next); err != nil {
			return err
		}
		seen, done.DataKeys, done.Lost, done.Others = seen+step.Seen, done.DataKeys+step.Sealed, done.Lost+step.Lost, append(done.Others, step.Others...)
		if p.say("%d objects and uploads checked, %d keys re-encrypted", seen, done.DataKeys); len(step.Next) == 0 {
			break
		}
	}
	if erase && done.complete() {
		p.say("backing up the registry, and erasing the old keys")
		erased, err := admin.EraseOldKeys.Call(ctx, c, admin.None{})
		if err != nil {
			return err
		}
		done.Erased = &erased
	}
	if err := e.print(done, func(w io.Writer) { printResealed(w, done) }); err != nil {
		return err
	}
	if !done.complete() || erase && len(done.Erased.Failed) > 0 {
		return errDegraded
	}
	return nil
}

func printResealed(w io.Writer, r resealed) {
	fmt.Fprintf(w, "Re-encrypted %d access keys and the data keys of %d objects and uploads.\n", r.Keys, r.DataKeys)
	if r.Targets > 0 {
		fmt.Fprintf(w, "Re-encrypted the credentials of %d targets.\n", r.Targets)
	}
	if r.KMSKeys > 0 {
		fmt.Fprintf(w, "Re-encrypted %d KMS keys.\n", r.KMSKeys)
	}
	if r.LostKMSKeys > 0 {
		fmt.Fprintf(w, "%d KMS keys need a key-encryption key that this node does not have; \"partctl kms list\" shows them as stale. Add it to sealing_keys and run this command again.\n", r.LostKMSKeys)
	}
	for _, n := range r.Others {
		fmt.Fprintf(w, "Node %s uses a different key-encryption key or is unreachable. Give it the same sealing_keys, restart it and run this command again.\n", n.Name)
	}
	if r.Lost > 0 {
		fmt.Fprintf(w, "%d objects and uploads need a key-encryption key that this node does not have. Add it to sealing_keys and run this command again.\n", r.Lost)
	}
	if r.complete() {
		fmt.Fprintln(w, "Only the first key in sealing_keys is needed now, or only primary_sealing_key (MINIO_KMS_SECRET_KEY) if that is set. Keep the others for older registry backups.")
	}
	if r.Erased != nil {
		printErased(w, *r.Erased)
	}
}

func printErased(w io.Writer, erased admin.ErasedKeys) {
	switch {
	case len(erased.IDs) > 0:
		fmt.Fprintf(w, "Erased from secrets.json and its copies: key ID %s.\n", wordList(erased.IDs))
	case len(erased.Failed) == 0:
		fmt.Fprintln(w, "Nothing was erased: secrets.json has no key that sealing_keys has replaced.")
	}
	for _, n := range erased.Failed {
		fmt.Fprintf(w, "Node %s has not erased its old keys: %s\n", terminal.Word(n.Name), terminal.Line(n.Why))
	}
}
