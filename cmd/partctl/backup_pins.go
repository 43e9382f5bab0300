package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/backup/nodebackup"
)

func newBackupUnpin(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "unpin DIR PIN",
		Short: "Remove the pin of a restore that was given up",
		Long: `Remove a pin, so that "partctl backup create" may delete its backup again. A restore
pins its backup, and removes the pin when it is complete. "partctl backup list"
prints this command for each pin. Do not unpin a backup that is being restored.`,
		Example: "  partctl backup unpin /mnt/backup/partstore 12.pin-restore-5f0c2a9e41d7b386",
		Args:    exactly("DIR", "PIN"),
		RunE:    e.offline(e.backupUnpin),
	}
}

func (e *env) backupUnpin(_ context.Context, args []string) error {
	d, err := nodebackup.Open(args[0])
	if err != nil {
		return err
	}
	pin, err := d.Unpin(args[1])
	if err != nil {
		return err
	}
	return e.print(pin, func(w io.Writer) { fmt.Fprintf(w, "Removed a pin of backup %d.\n", pin.Backup) })
}

func writePins(w io.Writer, pins []nodebackup.Pin) {
	for _, p := range pins {
		fmt.Fprintln(w, p.Describe())
	}
}

// pinBackup warns at once if the backup cannot be pinned, because the restore may take hours.
func (r *nodeRestore) pinBackup(d *nodebackup.Dir, m *nodebackup.Manifest, dataDir string) (*nodebackup.RestorePin, error) {
	pin, err := d.PinForRestore(m, dataDir)
	if err == nil && pin.Warning != "" && r.output != formJSON {
		writeBackupWarnings(r.err, []string{pin.Warning})
	}
	return pin, err
}
