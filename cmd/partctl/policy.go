package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newPolicy(e *env) *cobra.Command {
	return group("policy", "Manage the policies of users and groups, and explain access decisions",
		newPolicyPut(e), newPolicyList(e), newPolicyShow(e), newPolicyExplain(e),
		newAttachment(e, "attach", "Attach a policy to a user or a group", `Attach a policy to a user or a group. It applies on every node within one second,
also to existing keys and sessions, and in any bucket regardless of its owner.`, "Attached.", (*admin.Client).AttachPolicy),
		newAttachment(e, "detach", "Detach a policy from a user or a group", `Detach a policy from a user or a group. If the policy has Deny statements, this
can allow requests that were denied.`, "Detached.", (*admin.Client).DetachPolicy),
		e.newDelete("NAME", "partctl policy delete reports --yes", "Delete a policy that is not attached",
			`Delete a policy. Detach it from all users and groups first.`, asGiven, (*admin.Client).DeletePolicy))
}

// maxPolicyFile limits a policy file, in bytes. The node applies the limit of the policy itself.
const maxPolicyFile = 1 << 20

// readPolicy reads a policy from a file or standard input, and checks that it is a JSON object.
func readPolicy(cmd *cobra.Command, path string) (admin.Document, error) {
	text, err := readInput(cmd, path, maxPolicyFile)
	if err != nil {
		return "", err
	}
	if problem := strictjson.Syntax([]byte(text)); problem != "" {
		return "", fmt.Errorf("%s is not valid JSON: %s", inputName(path), problem)
	}
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		return "", fmt.Errorf("%s: a policy must be a JSON object with the fields Version and Statement", inputName(path))
	}
	return admin.Document(text), nil
}

// indented formats a policy for reading and editing.
func indented(d admin.Document) string {
	var b bytes.Buffer
	if json.Indent(&b, []byte(d), "", "  ") != nil {
		return string(d)
	}
	return b.String()
}

func newPolicyPut(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "put NAME FILE",
		Short: "Create or replace a policy",
		Long: `Create or replace a policy. FILE is an AWS IAM policy in JSON, without Principal;
use - for standard input. A new policy has no effect until you attach it. A
changed one applies on every node within one second.`,
		Example: "  partctl policy put reports reports.json",
		Args:    exactly("NAME", "FILE"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		document, err := readPolicy(cmd, args[1])
		if err != nil {
			return err
		}
		saved, err := c.PutPolicy(ctx, args[0], document)
		if err != nil {
			return err
		}
		return e.print(saved, func(w io.Writer) {
			e.warn(saved.Warnings)
			fmt.Fprintf(w, "Saved policy %s.\n", saved.Name)
		})
	})
	return cmd
}

func newPolicyList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List policies and where they are attached",
		Long: `List the policies for users and groups. Bucket policies are not included: use an
S3 client to read them.`,
		Example: "  partctl policy list",
		Args:    exactly(),
		RunE: shows(e, (*admin.Client).Policies, func(w io.Writer, l admin.PolicyList) {
			t := newTable(w, "NAME", "BUILT-IN", "USERS", "GROUPS")
			for _, p := range l.Policies {
				t.AppendRow(row(p.Name, yesNo(p.BuiltIn), wordList(p.Users), wordList(p.Groups)))
			}
			t.Render()
		}),
	}
}

// wordList shows names in one table cell.
func wordList(names []string) string { return or(terminal.Command(names)) }

func newPolicyShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "show NAME",
		Short: "Print the document of a policy",
		Long: `Print the document of a policy, in the form that "partctl policy put" reads.
With -o json, the output also says where the policy is attached.`,
		Example: "  partctl policy show readonly",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			p, err := c.Policy(ctx, args[0])
			if err != nil {
				return err
			}
			return e.print(p, func(w io.Writer) { fmt.Fprintln(w, indented(p.Document)) })
		}),
	}
}

// newAttachment returns the command that attaches a policy, or the one that detaches it.
func newAttachment(e *env, verb, short, long, done string, change func(*admin.Client, context.Context, admin.Attachment) error) *cobra.Command {
	var a admin.Attachment
	cmd := &cobra.Command{
		Use:     verb + " NAME",
		Short:   short,
		Long:    long,
		Example: "  partctl policy " + verb + " reports --user alice\n  partctl policy " + verb + " readonly --group staff",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
			if (a.User == "") == (a.Group == "") {
				return fmt.Errorf("%w: give either --user or --group", errUsage)
			}
			a.Policy = args[0]
			if a.User, err = findUser(ctx, c, a.User); err != nil {
				return err
			}
			if err := change(c, ctx, a); err != nil {
				return err
			}
			return e.printDone(a.Policy, done)
		}),
	}
	cmd.Flags().StringVar(&a.User, "user", "", "name or ID of the `user`")
	cmd.Flags().StringVar(&a.Group, "group", "", "name of the `group`")
	refuseRepeats(cmd, "user", "group")
	return cmd
}
