package plan

import (
	"maps"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// AsReported returns a view in which the drives that nodes lists as down are down too. A drive can come
// back between the two, and nothing is known then about whether it has its chunks.
func AsReported(view *layout.View, nodes []admin.Node) *layout.View {
	v := *view
	v.Drives = maps.Clone(view.Drives)
	for _, node := range nodes {
		for _, s := range node.Stores {
			if s.State == admin.StoreDown {
				v.Drives[s.ID] = layout.DriveStatus{ID: s.ID, Node: node.ID}
			}
		}
	}
	return &v
}

// WithoutIncomplete returns a copy of view without the drives that are missing chunks which the cluster needs. For
// a part whose chunk is missing from a drive, that drive is equivalent to a failed drive, so it must not count
// toward fault tolerance.
func WithoutIncomplete(view *layout.View, nodes []admin.Node) *layout.View {
	left := *view
	left.Drives = maps.Clone(view.Drives)
	for _, node := range nodes {
		for _, s := range node.Stores {
			if s.Incomplete() {
				delete(left.Drives, s.ID)
			}
		}
	}
	return &left
}
