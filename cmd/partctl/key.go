package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newKey(e *env) *cobra.Command {
	return group("key", "Access keys of users", newKeyCreate(e), newKeyList(e),
		newKeySwitch(e, "disable", true, "Have an access key refused until it is enabled again",
			`Disable has a key refused like an unknown one. It counts on no node for longer than
a second more; requests that had begun go on. That holds for the root key of the
settings too. The last working key of usr-root cannot be disabled.`, "Disabled."),
		newKeySwitch(e, "enable", false, "Let a disabled access key in again", "", "Enabled."),
		newKeyRotate(e), newKeyDelete(e), newKeyReseal(e))
}

func newKeyList(e *env) *cobra.Command {
	var user string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List access keys",
		Long: `List shows every access key, the root key of the settings last. A stale key is not
sealed with the first sealing key of the node that answers; key reseal changes
that.`,
		Args: exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			l, err := c.Keys(ctx)
			if err != nil {
				return err
			}
			other := func(k admin.Key) bool { return user != "" && k.User != user }
			l.Keys, l.Configured = slices.DeleteFunc(l.Keys, other), slices.DeleteFunc(l.Configured, other)
			return e.print(l, func(w io.Writer) { printKeys(w, l) })
		}),
	}
	cmd.Flags().StringVar(&user, "user", "", "only keys of this `user`")
	return cmd
}

func printKeys(w io.Writer, l admin.KeyList) {
	t := newTable(w, "ID", "USER", "STATE", "SEALED", "CREATED")
	for _, k := range slices.Concat(l.Keys, l.Configured) {
		state, sealed, created := "enabled", "current", timestamp(k.Created)
		if k.Disabled {
			state = "disabled"
		}
		if k.Stale {
			sealed = "stale"
		}
		if k.Configured {
			sealed, created = "configured", "-"
		}
		t.AppendRow(row(k.ID, k.User, state, sealed, created))
	}
	t.Render()
}

func newKeyCreate(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "create USER",
		Short: "Make an access key of a user",
		Long: `Create makes an access key and prints its secret, once: only a sealed form is
kept. The key works on every node at once. USER is an ID, as "user list" shows
it, or usr-root for another root key.`,
		Args: exactly("USER"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			k, err := c.CreateKey(ctx, args[0])
			if err != nil {
				return err
			}
			return e.print(k, func(w io.Writer) { printNewKey(w, k) })
		}),
	}
}

func printNewKey(w io.Writer, k admin.NewKey) {
	fmt.Fprintf(w, "access_key_id      %s\nsecret_access_key  %s\n\nThe secret is not shown again.\n", k.ID, k.Secret)
}

// newKeySwitch disables an access key, or enables it.
func newKeySwitch(e *env, verb string, disabled bool, short, long, done string) *cobra.Command {
	return &cobra.Command{
		Use:   verb + " KEY",
		Short: short,
		Long:  long,
		Args:  exactly("KEY"),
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
	cmd := &cobra.Command{
		Use:   "rotate KEY",
		Short: "Make another access key for the user of this one",
		Long: `Rotate makes a new access key for the user of an old one. The old one goes on
working, so that programs can be changed one after the other, unless --disable-old
is given.`,
		Args: exactly("KEY"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			return e.keyRotate(ctx, c, args[0], disable)
		}),
	}
	cmd.Flags().BoolVar(&disable, "disable-old", false, "disable the old key at once")
	return cmd
}

func (e *env) keyRotate(ctx context.Context, c *admin.Client, id string, disable bool) error {
	l, err := c.Keys(ctx)
	if err != nil {
		return err
	}
	for _, old := range slices.Concat(l.Keys, l.Configured) {
		if old.ID != id {
			continue
		}
		k, err := c.CreateKey(ctx, old.User)
		if err == nil {
			err = e.print(k, func(w io.Writer) { printNewKey(w, k) })
		}
		if err == nil && disable {
			err = c.SetKey(ctx, id, true)
		}
		if err == nil && !disable && e.output != formJSON {
			fmt.Fprintf(e.out, "When nothing uses the old key any more: partctl key disable %s\n", id)
		}
		return err
	}
	return fmt.Errorf("%w: access key %s", admin.ErrNotFound, id)
}

func newKeyDelete(e *env) *cobra.Command {
	return e.newDelete("KEY", "End an access key for good",
		`Delete ends an access key. It counts on no node for longer than a second more,
and its secret is gone; "key disable" can be undone. Without --yes nothing is
done.`, (*admin.Client).DeleteKey)
}

func newKeyReseal(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "reseal",
		Short: "Seal with the node's first sealing key whatever another one sealed",
		Long: `Reseal ends the change of a sealing key: put the new one in front of the old on
every node (sealing_keys), restart, reseal, then take the old one away. It goes
through the secrets of access keys, and the keys of all objects and uploads that
the service encrypts. These stay what they are, and no payload is touched.

It may be stopped at any time; run it again for the rest. It exits 3 while older
sealing keys are still needed.`,
		Args: exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error { return e.keyReseal(ctx, c) }),
	}
}

// resealed is what "key reseal" did.
type resealed struct {
	admin.Resealed
	DataKeys int             `json:"data_keys"` // of objects and uploads, that were sealed anew
	Lost     int             `json:"lost"`      // of these, that the node cannot open
	Others   []admin.NodeRef `json:"others"`    // nodes that may still seal with another key
}

func (e *env) keyReseal(ctx context.Context, c *admin.Client) error {
	done := resealed{Others: []admin.NodeRef{}}
	var err error
	if done.Resealed, err = c.ResealKeys(ctx); err != nil {
		return err
	}
	p, seen := e.newProgress("sealing anew"), 0
	defer p.end()
	for step := (admin.ResealedData{}); ; {
		if step, err = c.ResealDataKeys(ctx, step.Next); err != nil {
			return err
		}
		seen, done.DataKeys, done.Lost, done.Others = seen+step.Seen, done.DataKeys+step.Sealed, done.Lost+step.Lost, append(done.Others, step.Others...)
		if p.say("%d objects and uploads seen, %d keys sealed", seen, done.DataKeys); len(step.Next) == 0 {
			break
		}
	}
	if err := e.print(done, func(w io.Writer) { printResealed(w, done) }); err != nil {
		return err
	}
	if done.Lost > 0 || len(done.Others) > 0 {
		return errDegraded
	}
	return nil
}

func printResealed(w io.Writer, r resealed) {
	fmt.Fprintf(w, "Sealed %d keys anew, and those of %d objects and uploads.\n", r.Keys, r.DataKeys)
	for _, n := range r.Others {
		fmt.Fprintf(w, "Node %s seals with another key, or does not answer. Give it the same sealing_keys, restart it and reseal again.\n", n.Name)
	}
	if r.Lost > 0 {
		fmt.Fprintf(w, "%d objects and uploads need a sealing key that this node does not have. Add it to sealing_keys and reseal again.\n", r.Lost)
	}
	if r.Lost == 0 && len(r.Others) == 0 {
		fmt.Fprintln(w, "Only the first of the sealing keys is needed now. Backups of the registry from before need the others.")
	}
}
