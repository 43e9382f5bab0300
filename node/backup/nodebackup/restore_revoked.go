package nodebackup

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"slices"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup/revoked"
	"github.com/partstore/partstore/node/datadir"
)

// findRevoked finds what the node that the restore replaces has revoked since the backup.
func (r *Restore) findRevoked(ctx context.Context) error {
	search := revoked.Restore{
		Backup: r.Report.BackupInfo, Copies: datadir.FindRegistryCopies(r.DataDir, r.dirs()[1:]), Scratch: staged(r.DataDir),
	}
	if len(search.Copies) == 0 {
		return nil
	}
	node := r.manifest.Node
	saved, all := decodeSecrets(node.Secrets), decodeSecrets(node.AllSecrets)
	search.SealingKeys = all.SealingKeys
	if newest, err := r.from.Manifest(0); err == nil {
		search.SealingKeys += "," + decodeSecrets(newest.Node.AllSecrets).SealingKeys
	}
	for _, f := range node.Files {
		search.SettingFiles = append(search.SettingFiles, f.Path)
	}
	// A root key from a flag or from the environment is still there after the restore, in its current form.
	inFile := func(f admin.BackupFile) bool { return bytes.Contains(f.Data, []byte(all.SecretAccessKey)) }
	if saved.SecretAccessKey == all.SecretAccessKey || slices.ContainsFunc(node.Files, inFile) {
		search.RootKeyID, search.RootSecret = all.AccessKeyID, all.SecretAccessKey
	}
	return r.from.readRegistry(ctx, r.manifest, func(backup io.Reader) (err error) {
		r.revoked, err = search.Find(ctx, backup)
		return err
	})
}

func decodeSecrets(text json.RawMessage) (s datadir.Secrets) {
	_ = json.Unmarshal(text, &s) // writeSecrets reports that error
	return s
}
