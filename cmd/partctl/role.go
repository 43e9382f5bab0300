package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/admin"
)

func newRole(e *env) *cobra.Command {
	return group("role", "Manage the roles that OIDC tokens can assume", newRolePut(e), newRoleShow(e), newRoleList(e), newRoleDelete(e))
}

func newRolePut(e *env) *cobra.Command {
	var (
		settings    admin.RoleSettings
		patterns    []string
		trustFile   string
		maxDuration time.Duration
	)
	cmd := &cobra.Command{
		Use:   "put NAME",
		Short: "Create or replace a role",
		Long: `Create a role, or replace all its settings. Omitted flags return to their
defaults. A client with a matching token of the provider can assume the role, and
gets temporary credentials with the role's policies.

A token must match every --trust flag. In a pattern, * matches any text. If the
claim is a list, one element must match. Use dots for nested claims, as in
kubernetes.io.namespace. To accept any of several rules, list them in --trust-file:
  [{"sub": "alice"}, {"groups": "staff", "email_verified": "true"}]

Changing the provider, the rules or the maximum duration revokes the role's
sessions. A role is a restricted user, so "partctl user disable" and "partctl user
revoke-sessions" also work on it.`,
		Example: "  partctl role put loki --provider k8s --trust sub=system:serviceaccount:logs:loki --policy logs",
		Args:    exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		switch {
		case settings.Provider == "":
			return fmt.Errorf("%w: --provider is required", errUsage)
		case maxDuration < time.Second || maxDuration%time.Second != 0 || maxDuration.Seconds() > math.MaxInt32:
			return fmt.Errorf("%w: --max-duration must be whole seconds, from 15m to 12h", errUsage)
		case (len(patterns) > 0) == cmd.Flags().Changed("trust-file"):
			return fmt.Errorf("%w: use either --trust or --trust-file", errUsage)
		case len(patterns) > 0:
			settings.Trust, err = parseTrustFlags(patterns)
		default:
			settings.Trust, err = readTrustFile(cmd, trustFile)
		}
		if err != nil {
			return err
		}
		settings.Name, settings.MaxDurationSeconds = args[0], int32(maxDuration.Seconds())
		result, err := c.PutRole(ctx, settings)
		if err != nil {
			return err
		}
		if len(settings.Policies)+len(settings.Groups) == 0 {
			fmt.Fprintln(e.err, "Warning: the role has no policies or groups. To grant it permissions, add --policy.")
		}
		return e.printPutResult("role", result)
	})
	flags := cmd.Flags()
	flags.StringVar(&settings.Provider, "provider", "", "`name` of the OIDC provider to trust (required)")
	flags.StringArrayVar(&patterns, "trust", nil, "`CLAIM=PATTERN` that a token must match (repeatable; all must match)")
	flags.StringVar(&trustFile, "trust-file", "", "`file` with a JSON list of rules, one of which must match, or - for standard input")
	flags.StringArrayVar(&settings.Policies, "policy", nil, "`name` of a policy to attach (repeatable)")
	flags.StringArrayVar(&settings.Groups, "group", nil, "`name` of a group to join (repeatable)")
	flags.DurationVar(&maxDuration, "max-duration", time.Hour, "maximum `duration` of a session, from 15m to 12h")
	refuseRepeats(cmd, "provider", "trust-file", "max-duration")
	return cmd
}

func parseTrustFlags(patterns []string) ([]map[string]string, error) {
	rule := map[string]string{}
	for _, flag := range patterns {
		claim, pattern, ok := strings.Cut(flag, "=")
		if !ok {
			return nil, fmt.Errorf("%w: invalid --trust %q; use CLAIM=PATTERN, for example sub=alice", errUsage, flag)
		}
		if _, repeated := rule[claim]; repeated {
			return nil, fmt.Errorf("%w: --trust names the claim %q twice; to accept either value, use two rules in --trust-file", errUsage, claim)
		}
		rule[claim] = pattern
	}
	return []map[string]string{rule}, nil
}

func readTrustFile(cmd *cobra.Command, path string) (rules []map[string]string, _ error) {
	document, err := readJSONInput(cmd, path)
	if err != nil {
		return nil, err
	}
	if claim := strictjson.RepeatedField(document, 1); claim != "" {
		return nil, fmt.Errorf("%w: a rule in %s names the claim %q twice; to accept either value, use two rules", errUsage, inputName(path), claim)
	}
	var parsed []map[string]strictjson.Text
	if json.Unmarshal(document, &parsed) != nil {
		return nil, fmt.Errorf(`%w: %s must be a list of rules with one pattern for each claim, such as [{"sub": "alice"}, {"sub": "bob"}]`, errUsage, inputName(path))
	}
	for _, patterns := range parsed {
		rule := map[string]string{}
		for claim, pattern := range patterns {
			rule[claim] = string(pattern)
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

// readJSONInput reads a key set or trust rules. The node applies the exact size limits.
func readJSONInput(cmd *cobra.Command, path string) ([]byte, error) {
	text, err := readInput(cmd, path, 1<<20)
	if err != nil {
		return nil, err
	}
	if problem := strictjson.Syntax([]byte(text)); problem != "" {
		return nil, fmt.Errorf("%w: %s is not valid JSON: %s", errUsage, inputName(path), problem)
	}
	return []byte(text), nil
}

func newRoleShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Show the settings and the ARN of a role",
		Example: "  partctl role show loki",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			r, err := c.Role(ctx, args[0])
			if err != nil {
				return err
			}
			return e.print(r, func(w io.Writer) {
				t := newTable(w)
				t.AppendRow(row("name", r.Name))
				t.AppendRow(row("arn", r.ARN))
				t.AppendRow(row("id", r.ID))
				t.AppendRow(row("provider", r.Provider))
				for i, rule := range r.Trust {
					t.AppendRow(row(fmt.Sprintf("trust rule %d", i+1), describeRule(rule)))
				}
				t.AppendRow(row("policies", wordList(r.Policies)))
				t.AppendRow(row("groups", wordList(r.Groups)))
				t.AppendRow(row("max_duration", time.Duration(r.MaxDurationSeconds)*time.Second))
				t.AppendRow(row("disabled", yesNo(r.Disabled)))
				t.AppendRow(row("created", timestamp(r.Created)))
				t.Render()
			})
		}),
	}
}

func describeRule(rule map[string]string) string {
	var patterns []string
	for _, claim := range slices.Sorted(maps.Keys(rule)) {
		patterns = append(patterns, fmt.Sprintf("%s=%q", claim, rule[claim]))
	}
	return strings.Join(patterns, " and ")
}

func newRoleList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List roles",
		Example: "  partctl role list",
		Args:    exactly(),
		RunE: shows(e, (*admin.Client).Roles, func(w io.Writer, l admin.RoleList) {
			t := newTable(w, "NAME", "PROVIDER", "POLICIES", "GROUPS", "DISABLED", optional("ARN"))
			for _, r := range l.Roles {
				t.AppendRow(row(r.Name, r.Provider, wordList(r.Policies), wordList(r.Groups), yesNo(r.Disabled), r.ARN))
			}
			t.Render()
		}),
	}
}

func newRoleDelete(e *env) *cobra.Command {
	find := func(ctx context.Context, c *admin.Client, name string) (string, error) {
		r, err := c.Role(ctx, name)
		return r.Name, err
	}
	return e.newDelete("NAME", "partctl role delete loki --yes", "Delete a role and revoke its sessions",
		`Delete a role. Its sessions stop working on every node within one second.`, find, (*admin.Client).DeleteRole)
}
