package catalog

import (
	"os"
	"path/filepath"
)

// plantedBug changes a row on this node alone, or writes a wrong index row on all nodes while a
// certain user exists.
func plantedBug(m *Machine) {
	if found, _ := m.has(userKey("misindexed")); found {
		_ = m.set(referenceKey([16]byte{1}, objectKey("no", "object")), nil)
	}
	if _, err := os.Stat(filepath.Join(os.Getenv("PLANTED"), "miscounting")); err == nil {
		m.meta.topologyVersion++
	}
}
