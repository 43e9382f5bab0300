package main

import (
	"context"
	"fmt"
	"io"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/backup/nodebackup/revoked"
	"github.com/partstore/partstore/node/datadir"
)

// findRevoked finds what the registry in d has revoked since a registry backup.
func findRevoked(ctx context.Context, d *datadir.Directory, info metadata.BackupInfo, backup io.Reader) (revoked.Result, error) {
	search := revoked.Restore{Backup: info, Copies: d.RegistryCopies(), Scratch: d.Path(), SettingFiles: []string{systemd.SettingsFile}}
	return search.Find(ctx, backup)
}

const (
	revocationWarning = `
Warning: no registry of this cluster was found that is as new as the backup. Keys, users and sessions
that were disabled, deleted or revoked after the backup work again after the restore. Check
"partctl key list" and "partctl user list", and revoke them again before you let clients in.`

	rollbackWarning = `
Warning: permissions, lifecycle rules and KMS keys are restored as they were in the backup, even if
they were removed since. Check your policies, "partctl lifecycle show BUCKET" and "partctl kms list".`
)

func describeReason(r revoked.Reason) string {
	switch r {
	case revoked.NewSecret:
		return "got a new secret; the backup has the old one"
	case revoked.UnknownSecret:
		return "was re-encrypted with a key that partctl did not find, and may have got a new secret"
	case revoked.UserRevoked:
		return "belongs to a user that was disabled or deleted"
	case revoked.Disabled, revoked.Deleted:
	}
	return "was " + string(r)
}

// writeRevoked says what a restore does with the access that was revoked after its backup.
func writeRevoked(w io.Writer, r revoked.Report) {
	if len(r.Revoked) > 0 {
		fmt.Fprintln(w, "\nThese were revoked after the backup, and are restored disabled. To enable one, run its command:")
	}
	for _, item := range r.Revoked {
		fmt.Fprintf(w, "  The %s %s %s:\n    %s\n", item.Kind, terminal.Word(item.ID), describeReason(item.Reason), terminal.Command(item.Enable))
	}
	for _, problem := range r.Problems {
		fmt.Fprintf(w, "Warning: %s.\n", terminal.Line(problem))
	}
	if !r.Checked {
		fmt.Fprintln(w, revocationWarning)
	}
	fmt.Fprintln(w, rollbackWarning)
}
