package nodebackup

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/sealing"
)

// CheckKeys notes if the settings in b lack a key-encryption key that the node got from its settings
// when it started. A restored node could not decrypt what that key protects.
func CheckKeys(b *admin.BackupNode, keys string) {
	settings := slices.Collect(maps.Values(b.Environment))
	for _, f := range b.Files {
		settings = append(settings, strings.ReplaceAll(string(f.Data), "\x00", "")) // it may be UTF-16
	}
	for _, key := range sealing.SplitKeys(keys) {
		if len(settings) > 0 && !slices.ContainsFunc(settings, func(text string) bool { return strings.Contains(text, key) }) {
			b.Unreadable = append(b.Unreadable, "the node uses a key-encryption key that has been removed from sealing_keys since it started. "+
				"Put the key back, or finish its rotation and restart the node. A restore keeps it in secrets.json")
			return
		}
	}
}

// findMissingKeys notes the key-encryption keys that the registry of a new backup needs, but that
// its secrets lack. The node's own search for them may not have finished.
func (d *Dir) findMissingKeys(ctx context.Context, m *Manifest) error {
	var secrets datadir.Secrets
	if err := json.Unmarshal(m.Node.AllSecrets, &secrets); err != nil {
		return err
	}
	ring, err := sealing.ParseRing(secrets.SealingKeys)
	if err != nil {
		return err
	}
	needed := map[string]int{}
	err = d.scan(ctx, m, metadata.BackupVisitor{Secret: func(encrypted []byte) {
		if id := ring.Missing(encrypted); id != "" {
			needed[id]++
		}
	}})
	m.MissingKeys = slices.Sorted(maps.Keys(needed))
	for _, id := range m.MissingKeys {
		m.Omissions = append(m.Omissions, fmt.Sprintf("%d objects, uploads, access keys or targets cannot be decrypted, because the node lacked key-encryption key %s. "+
			"Add it to sealing_keys. To get it from an earlier backup, restore that with --data-dir and read secrets.json", needed[id], id))
	}
	return err
}
