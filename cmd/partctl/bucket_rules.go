package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// ruleCommands builds the commands that show, set and remove one kind of rule.
type ruleCommands[R any] struct {
	*env
	kind      string // such as "lifecycle"
	path      string // of the commands, such as "partctl lifecycle"
	endpoints admin.RuleEndpoints[R]

	id       func(R) string
	describe func(r R, versioning string) string // what the rule does, in one line
	removal  string                              // what removing a rule destroys; "" for nothing
}

func (k ruleCommands[R]) line(r R, versioning string) string {
	return terminal.Word(k.id(r)) + ": " + k.describe(r, versioning)
}

func (k ruleCommands[R]) printRules(w io.Writer, all admin.Rules[R]) {
	if len(all.Rules) == 0 {
		fmt.Fprintf(w, "Bucket %s has no %s rules.\n", terminal.Word(all.Bucket), k.kind)
		return
	}
	fmt.Fprintf(w, "Bucket %s has these %s rules:\n", terminal.Word(all.Bucket), k.kind)
	for _, r := range all.Rules {
		fmt.Fprintf(w, "  %s\n", k.line(r, all.Versioning))
	}
}

// summary describes a change with the given verbs for adding, replacing and removing.
func (k ruleCommands[R]) summary(all admin.Rules[R], add, replace, remove string) string {
	var lines []string
	switch {
	case all.Set != nil && len(all.Removed) > 0:
		lines = append(lines, fmt.Sprintf("%s rule %s\n  It was: %s", replace, k.line(*all.Set, all.Versioning), k.describe(all.Removed[0], all.Versioning)))
	case all.Set != nil:
		lines = append(lines, fmt.Sprintf("%s rule %s", add, k.line(*all.Set, all.Versioning)))
	default:
		for _, r := range all.Removed {
			lines = append(lines, fmt.Sprintf("%s rule %s", remove, k.line(r, all.Versioning)))
		}
	}
	return strings.Join(lines, "\n")
}

// ruleOutcome is the JSON result of a change.
type ruleOutcome[R any] struct {
	admin.Rules[R]
	Done bool `json:"done"` // false in a dry run
}

// change carries out a change. If caution is not empty, it first shows the change on a terminal and asks.
func (k ruleCommands[R]) change(ctx context.Context, f *ruleFlags, caution string, call func(dryRun bool) (admin.Rules[R], error)) error {
	var shown []string
	if caution != "" && !f.yes && !f.dryRun && k.attended() {
		all, err := call(true)
		if err == nil && (all.Set != nil || len(all.Removed) > 0) {
			k.warn(all.Warnings)
			shown = all.Warnings
			err = k.askFirst(ctx, false, fmt.Sprintf("In bucket %s:\n%s\n%s", terminal.Word(all.Bucket), k.summary(all, "Add", "Replace", "Remove"), caution))
		}
		if err != nil {
			return err
		}
	}
	all, err := call(f.dryRun)
	if err != nil {
		return err
	}
	if !slices.Equal(all.Warnings, shown) {
		k.warn(all.Warnings)
	}
	return k.print(ruleOutcome[R]{all, !f.dryRun}, func(w io.Writer) {
		switch {
		case all.Set == nil && len(all.Removed) == 0:
			k.printRules(w, all)
		case f.dryRun:
			fmt.Fprintf(w, "%s\nNothing was done.\n", k.summary(all, "Would add", "Would replace", "Would remove"))
		default:
			fmt.Fprintln(w, k.summary(all, "Added", "Replaced", "Removed"))
			if all.Set == nil || len(all.Rules) > 1 {
				k.printRules(w, all)
			}
		}
	})
}

// ruleFlags are the flags of every command that changes rules.
type ruleFlags struct {
	id          string
	yes, dryRun bool
}

func newRuleFlags(cmd *cobra.Command, idHelp string) *ruleFlags {
	f := &ruleFlags{}
	cmd.Args = exactly("BUCKET")
	cmd.Flags().StringVar(&f.id, "id", "", idHelp)
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "show the change, but do not make it")
	cmd.Flags().BoolVar(&f.yes, "yes", false, yesSkipsQuestion)
	return f
}

// newSet completes a command that has the flags of a rule. build returns the rule, and what to warn
// about on a terminal. No flag may be empty, because that would widen the rule, or be repeated unless it is a list.
func (k ruleCommands[R]) newSet(cmd *cobra.Command, build func(id string) (rule R, caution string, err error)) *cobra.Command {
	cmd.Use, cmd.Aliases = "set BUCKET", []string{"add"}
	cmd.Long += "\n\nThe bucket's other rules stay, however they were set. To replace a rule, give\nits ID with --id, and all the flags that it should have."
	f := newRuleFlags(cmd, "`name` of the rule to add or replace (default: a new name)")
	names := guardRuleFlags(cmd)
	cmd.RunE = k.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if err := checkRuleFlags(cmd, names); err != nil {
			return err
		}
		rule, caution, err := build(f.id)
		if err != nil {
			return err
		}
		return k.change(ctx, f, caution, func(dryRun bool) (admin.Rules[R], error) {
			return k.endpoints.Set.Call(ctx, c, admin.RuleChange[R]{Bucket: args[0], Rule: rule, DryRun: dryRun})
		})
	})
	return cmd
}

func (k ruleCommands[R]) newShow() *cobra.Command {
	return &cobra.Command{
		Use:     "show BUCKET",
		Aliases: []string{"list"},
		Short:   "Show the " + k.kind + " rules of a bucket",
		Example: "  " + k.path + " show photos",
		Args:    exactly("BUCKET"),
		RunE: k.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			all, err := k.endpoints.Show.Call(ctx, c, args[0])
			if err != nil {
				return err
			}
			return k.print(all, func(w io.Writer) { k.printRules(w, all) })
		}),
	}
}

func (k ruleCommands[R]) newRemove() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove BUCKET",
		Aliases: []string{"delete"},
		Short:   "Remove one or all " + k.kind + " rules of a bucket",
		Long:    strings.TrimSpace(fmt.Sprintf("Remove one or all %s rules of a bucket, however they were set.\n\n%s", k.kind, k.removal)),
		Example: fmt.Sprintf("  %s remove photos --id rule-1\n  %[1]s remove photos --all", k.path),
	}
	f := newRuleFlags(cmd, "`name` of the rule to remove")
	all := cmd.Flags().Bool("all", false, "remove all rules")
	names := guardRuleFlags(cmd)
	cmd.RunE = k.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if err := checkRuleFlags(cmd, names); err != nil {
			return err
		}
		if *all == (f.id != "") {
			return fmt.Errorf("%w: give either --id or --all; to see the IDs, run: %s show %s", errUsage, k.path, terminal.Word(args[0]))
		}
		return k.change(ctx, f, k.removal, func(dryRun bool) (admin.Rules[R], error) {
			return k.endpoints.Remove.Call(ctx, c, admin.RuleRemoval{Bucket: args[0], ID: f.id, All: *all, DryRun: dryRun})
		})
	})
	return cmd
}

// guardRuleFlags refuses repeats of a command's flags, except lists, and returns the names of all.
func guardRuleFlags(cmd *cobra.Command) (names []string) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if names = append(names, f.Name); f.Value.Type() == "string" || f.Value.Type() == "int" {
			refuseRepeats(cmd, f.Name)
		}
	})
	return names
}

func checkRuleFlags(cmd *cobra.Command, names []string) (err error) {
	for _, name := range names {
		err = cmp.Or(err, refuseEmpty(cmd, name), refuseInvalidText(cmd.Flags().Lookup(name).Value.String()))
	}
	return err
}

const (
	rulePrefixHelp = "apply the rule only to keys that start with this `text`; end a folder with /"
	ruleTagHelp    = "apply the rule only to objects with the tag `KEY=VALUE`; can be repeated"
)

// parseRuleTags returns nil for no tags.
func parseRuleTags(pairs []string) (tags map[string]string, _ error) {
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if _, repeated := tags[key]; !ok || key == "" || repeated {
			return nil, fmt.Errorf("%w: invalid --tag %q; use KEY=VALUE, and each key only once", errUsage, pair)
		}
		if tags == nil {
			tags = map[string]string{}
		}
		tags[key] = value
	}
	return tags, nil
}

// describeFilter names the objects with a prefix, tags and further conditions.
func describeFilter(prefix string, tags map[string]string, more ...string) string {
	var parts []string
	if prefix != "" {
		parts = append(parts, "prefix "+terminal.Word(prefix))
	}
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		parts = append(parts, "tag "+terminal.Word(key)+"="+terminal.Word(tags[key]))
	}
	if parts = append(parts, more...); len(parts) == 0 {
		return "all objects"
	}
	return "objects with " + strings.Join(parts, " and ")
}
