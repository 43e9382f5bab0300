package catalog

import (
	"os"
	"path/filepath"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
)

// plantedBug changes a row on this node alone, or writes a wrong index row on all nodes while a
// certain user exists.
func plantedBug(m *Machine) {
	if found, _ := m.Has(access.UserKey("usr-misindexed")); found {
		_ = m.Set(objects.ReferenceKey([16]byte{1}, objects.ObjectKey("no", "object")), nil)
	}
	if _, err := os.Stat(filepath.Join(os.Getenv("PLANTED"), "miscounting")); err == nil {
		m.Meta.TopologyVersion++
	}
}
