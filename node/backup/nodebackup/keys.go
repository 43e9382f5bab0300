package nodebackup

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// CheckKeys notes if the settings in b lack a key-encryption key that the node got from its settings
// when it started. A restored node could not decrypt what that key protects.
func CheckKeys(b *admin.BackupNode, keys string) {
	settings := slices.Collect(maps.Values(b.Environment))
	for _, f := range b.Files {
		settings = append(settings, textfile.Secret(f.Data))
	}
	for _, key := range sealing.SplitKeys(keys) {
		if len(settings) > 0 && !slices.ContainsFunc(settings, func(text string) bool { return strings.Contains(text, key) }) {
			b.Unreadable = append(b.Unreadable, "the node uses a key-encryption key that has been removed from sealing_keys since it started. "+
				"Put the key back, or finish its rotation and restart the node. A restore keeps it in secrets.json")
			return
		}
	}
}

// secrets returns the contents of the restored secrets.json.
func (r *Restore) secrets() json.RawMessage {
	node := r.manifest.Node
	if !r.InPlace() || len(node.Environment)+len(node.Unreadable) > 0 { // the settings that held the other secrets may be absent
		return node.AllSecrets
	}
	return node.Secrets
}

// reportSavedKeys returns a note for the operator if the restored secrets.json has key-encryption
// keys that were only in the node's settings.
func (r *Restore) reportSavedKeys() []string {
	var was, now datadir.Secrets
	_, _ = json.Unmarshal(r.manifest.Node.Secrets, &was), json.Unmarshal(r.secrets(), &now) // the restore has succeeded
	if !slices.ContainsFunc(sealing.SplitKeys(now.SealingKeys), func(key string) bool { return !strings.Contains(was.SealingKeys, key) }) {
		return nil
	}
	return []string{fmt.Sprintf("the restore saved the key-encryption keys from the node's settings or MINIO_KMS_SECRET_KEY in %s, and any copies of those settings in %s. "+
		"Whoever has that drive can decrypt the data until you change the key; see docs/guides/encryption.md",
		filepath.Join(r.DataDir, datadir.SecretsFile), datadir.RestoredSettingsDir)}
}

// findMissingKeys notes the key-encryption keys that the registry of a new backup needs, but that
// its secrets lack. The node's own search for them may not have finished.
func (m *Manifest) findMissingKeys(s backupinventory.Summary) error {
	var secrets struct { // a later release may change the other fields
		SealingKeys string `json:"sealing_keys"`
	}
	if err := json.Unmarshal(m.Node.AllSecrets, &secrets); err != nil {
		return err
	}
	ring, err := sealing.ParseRing(secrets.SealingKeys)
	if err != nil {
		return err
	}
	m.MissingKeys = s.MissingKeys(ring)
	for _, id := range m.MissingKeys {
		m.Omissions = append(m.Omissions, fmt.Sprintf("%d objects, uploads, access keys, KMS key versions or targets cannot be decrypted, because the node lacked key-encryption key %s. "+
			"Add it to sealing_keys. To get it from an earlier backup, restore that with --data-dir and read secrets.json", s.Keys[id], id))
	}
	return nil
}
