package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

func newApply(e *env) *cobra.Command {
	var path string
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "apply",
		Short: "Create or update buckets, users and keys from a file",
		Long: `Apply a provisioning file in YAML or JSON, whatever its revision. The files and
environment variables that it refers to are read on this machine, and relative
paths start at the directory of the file.

Items that are not in the file, and fields that it omits, are left unchanged. If
an item conflicts with the cluster, nothing is written and the exit status is 1.`,
		Example: "  partctl apply -f provision.yaml --dry-run\n  partctl apply -f provision.yaml",
		Args:    exactly(),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		if path == "" {
			return fmt.Errorf("%w: name the provisioning file with -f FILE", errUsage)
		}
		text, err := readInput(cmd, path, manifest.MaxSize)
		if err != nil {
			return err
		}
		attached, err := manifest.Attach(text, manifest.Local{Dir: filepath.Dir(path), Getenv: e.getenv})
		if err != nil {
			return fmt.Errorf("%s: %w", inputName(path), err)
		}
		result, err := c.Provision(ctx, admin.Provisioning{Document: text, Files: attached.Files, Env: attached.Variables, DryRun: dryRun})
		if err != nil {
			return fmt.Errorf("%s: %w", inputName(path), err)
		}
		if err := e.print(result, func(w io.Writer) { printProvisioned(w, result) }); err != nil {
			return err
		}
		if conflicts := result.Names(admin.ProvisionConflict); len(conflicts) > 0 {
			return fmt.Errorf("%w: %s conflicts with the cluster: %s", admin.ErrRefused, inputName(path), strings.Join(conflicts, ", "))
		}
		return nil
	})
	cmd.Flags().StringVarP(&path, "file", "f", "", "`path` of the provisioning file, or - for standard input")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would change, and write nothing")
	return cmd
}

func printProvisioned(w io.Writer, p admin.Provisioned) {
	words := map[string]string{}
	if !p.Applied {
		words = map[string]string{admin.ProvisionCreated: "to create", admin.ProvisionChanged: "to change"}
	}
	t := newTable(w, "KIND", "NAME", "RESULT", "DETAILS")
	for _, item := range p.Items {
		details := strings.Trim(strings.Join(item.Fields, ", ")+"; "+item.Note, "; ")
		t.AppendRow(row(item.Kind, item.Name, cmp.Or(words[item.Result], item.Result), details))
	}
	t.Render()
	for _, warning := range p.Warnings {
		fmt.Fprintln(w, "Warning:", warning)
	}
	var counts []string
	for _, result := range []string{admin.ProvisionCreated, admin.ProvisionChanged, admin.ProvisionUnchanged} {
		counts = append(counts, fmt.Sprintf("%d %s", len(p.Names(result)), cmp.Or(words[result], result)))
	}
	fmt.Fprintf(w, "Revision %d: %s.\n", p.Revision, strings.Join(counts, ", "))
	if !p.Applied {
		fmt.Fprintln(w, "Nothing was written.")
	}
}
