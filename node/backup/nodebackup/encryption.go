package nodebackup

import (
	"cmp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/datadir"
)

// restoreEncryption tells the restored node if one of the old nodes had default_encryption in its own settings. The
// registry of a backup before release 0.8 does not know that. The settings must have been saved.
func (r *Restore) restoreEncryption() error {
	if !slices.ContainsFunc(r.manifest.members(), r.encrypted) {
		return nil
	}
	return datadir.SaveNote(r.DataDir, datadir.EncryptionNote, "true\n")
}

func (r *Restore) encrypted(n OtherNode) bool {
	var file struct {
		DefaultEncryption string `yaml:"default_encryption"`
	}
	if text, err := textfile.ReadBytes(r.savedPath(n.Name, n.Node.SettingsFile), textfile.MaxMiB); err == nil {
		_ = yaml.Unmarshal(text, &file) // a file that the node could not have started with says nothing
	}
	on, _ := units.ParseBool(cmp.Or(n.Node.Environment["PARTSTORE_DEFAULT_ENCRYPTION"], file.DefaultEncryption))
	return on
}
