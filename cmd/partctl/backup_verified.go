package main

import (
	"fmt"
	"io"
	"strconv"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// addFindings adds what the directory has recorded about each backup.
func addFindings(d *nodebackup.Dir, backups []listedBackup, pins []nodebackup.Pin) {
	verificationOf := d.Verifications()
	for i := range backups {
		b := &backups[i]
		b.Verification = verificationOf(b.Summary)
		for _, p := range pins {
			if p.Backup == b.Number {
				b.Pins = append(b.Pins, p)
			}
		}
	}
}

// spoiled reports whether the backup is known to have lost parts since it was made.
func (b listedBackup) spoiled() bool { return b.Known.LostParts > b.LostParts }

func writeKnownDamage(w io.Writer, dir string, backups []listedBackup) {
	for _, b := range backups {
		switch {
		case b.Damaged:
		case b.spoiled():
			verify := []string{"partctl", "backup", "verify", dir, "--backup", strconv.Itoa(b.Number)}
			fmt.Fprintf(w, "Warning: backup %d has damaged data. Everything else in it can be restored. To list the objects, run:\n  %s\n",
				b.Number, terminal.Command(verify))
		case b.Known.MissingChunks > 0 && b.Known.LostParts == 0:
			fmt.Fprintf(w, "Warning: backup %d has %s, which a restore rebuilds.\n",
				b.Number, words.Count(b.Known.MissingChunks, "missing or damaged chunk"))
		}
	}
}
