package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newUserImport(e *env) *cobra.Command {
	var r admin.UserImport
	cmd := &cobra.Command{
		Use:   "import ARCHIVE|DIRECTORY",
		Short: "Import users, groups, policies and access keys from MinIO",
		Long: `Import the zip file that "mc admin cluster iam export" writes, so that
applications keep their keys. Policies are rewritten to mean what they meant in
MinIO; where that is impossible, they allow less, and a note says so.

You can also give the directory of a stopped single-drive MinIO on this machine.
It is only read. Set MINIO_ROOT_USER, MINIO_ROOT_PASSWORD and
MINIO_KMS_SECRET_KEY, or their _FILE variants, as they were set for MinIO.

Nothing that exists is changed, so you can repeat the command. An item that
cannot be imported is skipped with all that depends on it, and the exit status
is 3.`,
		Example: "  partctl user import old-iam-info.zip --dry-run\n  partctl user import old-iam-info.zip --root-user minioadmin\n  partctl user import /mnt/minio --dry-run",
		Args:    exactly("ARCHIVE|DIRECTORY"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if err := refuseEmpty(cmd, "root-user"); err != nil {
			return err
		}
		if info, statErr := os.Stat(args[0]); args[0] != stdinPath && statErr == nil && info.IsDir() {
			err = readVolumeIdentities(e.getenv, args[0], &r)
		} else {
			r.Archive, err = readBytes(cmd, args[0], admin.MaxIdentityArchive)
		}
		if err != nil {
			return err
		}
		result, err := admin.ImportUsers.Call(ctx, c, r)
		if err != nil {
			return fmt.Errorf("%s: %w", inputName(args[0]), err)
		}
		if err := e.print(result, func(w io.Writer) { printImported(w, result) }); err != nil || result.Count(admin.ImportSkipped) == 0 {
			return err
		}
		return errDegraded
	})
	cmd.Flags().StringVar(&r.RootUser, "root-user", "", "`name` of MinIO's root user, whose access keys go to usr-root (default: MINIO_ROOT_USER for a directory, or else the ID of the node's root key)")
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "show what can and cannot be imported, and write nothing")
	return cmd
}

func printImported(w io.Writer, u admin.ImportedUsers) {
	word := func(r admin.ImportResult) string {
		if r == admin.ImportCreated && !u.Applied {
			return "to create"
		}
		return string(r)
	}
	t := newTable(w, "KIND", "NAME", "RESULT")
	for _, item := range u.Items {
		t.AppendRow(row(item.Kind, terminal.Line(item.Name), word(item.Result)))
	}
	t.Render()
	for _, item := range u.Items {
		for _, note := range item.Notes {
			fmt.Fprintf(w, "%s %q: %s\n", item.Kind, item.Name, terminal.Line(note))
		}
	}
	fmt.Fprintf(w, "%d %s, %d unchanged, %d skipped.\n",
		u.Count(admin.ImportCreated), word(admin.ImportCreated), u.Count(admin.ImportUnchanged), u.Count(admin.ImportSkipped))
	if !u.Applied {
		fmt.Fprintln(w, "Nothing was written.")
	}
}
