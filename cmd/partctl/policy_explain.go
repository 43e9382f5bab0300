package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

const explainHelp = `Evaluate a request with the code that authorizes real requests, and show which
layer and statement decide it. Nothing is changed. Exit status 3 means denied.

ACTION is a name from a policy, such as s3:GetObject. For s3:ListBucket, KEY is
the prefix. s3:ListAllMyBuckets needs no bucket. Some requests need several
actions: a copy needs s3:GetObject on the source and s3:PutObject on the target.

The request is evaluated for the current time, without TLS and without a source
address. Set these and other condition keys with --context.`

func newPolicyExplain(e *env) *cobra.Command {
	var q admin.Question
	var sessionFile string
	var values []string
	cmd := &cobra.Command{
		Use:   "explain ACTION BUCKET[/KEY]",
		Short: "Show whether a request is allowed, and why",
		Long:  explainHelp,
		Example: `  partctl policy explain --key ACCESS_KEY_ID s3:PutObject photos/cat.jpg
  partctl policy explain --user alice s3:ListBucket reports/2030/
  partctl policy explain --anonymous --context aws:SourceIp=10.0.0.7 s3:GetObject photos/cat.jpg`,
		Args: oneOrTwo("ACTION", "BUCKET[/KEY]"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if err := refuseEmpty(cmd, "key", "user", "session-policy"); err != nil {
			return err
		}
		if q.Anonymous == (q.Key != "" || q.User != "") || q.Key != "" && q.User != "" {
			return fmt.Errorf("%w: give exactly one of --key, --user and --anonymous", errUsage)
		}
		if err := refuseInvalidText(slices.Concat(args, values)...); err != nil {
			return err
		}
		if q.Action = args[0]; len(args) > 1 {
			q.Bucket, q.Object, _ = strings.Cut(strings.TrimPrefix(strings.TrimPrefix(args[1], "s3://"), "arn:aws:s3:::"), "/")
		}
		if q.Context, err = parseContext(values); err != nil {
			return err
		}
		if sessionFile != "" {
			if q.SessionPolicy, err = readPolicy(cmd, sessionFile); err != nil {
				return err
			}
		}
		if q.User, err = findUser(ctx, c, q.User); err != nil {
			return err
		}
		return e.explain(ctx, c, q)
	})
	flags := cmd.Flags()
	flags.StringVar(&q.Key, "key", "", "evaluate a request signed with the access key that has this `ID`")
	flags.StringVar(&q.User, "user", "", "evaluate a request of this `user` or role, without a key's scope")
	flags.BoolVar(&q.Anonymous, "anonymous", false, "evaluate an unsigned request")
	flags.StringVar(&sessionFile, "session-policy", "", "apply the STS session policy in this `file` (- for standard input)")
	flags.StringArrayVar(&values, "context", nil, "set a condition key, as `name=value` (repeatable)")
	refuseRepeats(cmd, "key", "user", "session-policy")
	return cmd
}

func parseContext(pairs []string) (map[string]string, error) {
	values := map[string]string{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("%w: invalid --context %q; use name=value, such as aws:SourceIp=10.0.0.7", errUsage, pair)
		}
		if _, repeated := values[name]; repeated {
			return nil, fmt.Errorf("%w: --context sets %s twice", errUsage, name)
		}
		values[name] = value
	}
	return values, nil
}

func (e *env) explain(ctx context.Context, c *admin.Client, q admin.Question) error {
	x, err := c.Explain(ctx, q)
	if err != nil {
		return err
	}
	if err := e.print(x, func(w io.Writer) { printExplanation(w, x) }); err != nil || x.Allowed {
		return err
	}
	return errDegraded
}

func printExplanation(w io.Writer, x admin.Explanation) {
	outcome := "DENIED"
	if x.Allowed {
		outcome = "ALLOWED"
	}
	fmt.Fprintf(w, "%s: %s\n", outcome, terminal.Line(x.Reason))
	t := newTable(w)
	t.SuppressTrailingSpaces()
	for _, s := range x.Steps {
		layer := strings.NewReplacer("_", " ", "acl", "ACL", "kms", "KMS").Replace(s.Layer)
		if s.Name != "" {
			layer += " (" + terminal.Line(s.Name) + ")"
		}
		t.AppendRow(row("  "+layer, stepResult(s)))
		for _, reason := range s.Skipped {
			t.AppendRow(row("", "  "+terminal.Line(reason)))
		}
	}
	t.Render()
	if len(x.MissingKeys) > 0 {
		fmt.Fprintf(w, "Condition keys without a value: %s\nTo set one, add --context NAME=VALUE.\n", wordList(x.MissingKeys))
	}
}

func stepResult(s admin.Step) string {
	result := strings.ReplaceAll(string(s.Verdict), "_", " ")
	switch {
	case s.Sid != "":
		return fmt.Sprintf("%s (statement %d, Sid %q)", result, s.Statement, s.Sid)
	case s.Statement > 0:
		return fmt.Sprintf("%s (statement %d)", result, s.Statement)
	}
	return result
}
