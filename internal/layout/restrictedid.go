package layout

import "bytes"

// restrictedMark is the suffix of the ID of a cluster whose admin API is restricted by default (see
// ClusterID.Restricted). This default is encoded in the ID for two reasons: a node needs to know it before the
// node has opened the registry, and the ID already reaches every joining node and every backup. Earlier releases
// generated fully random IDs, which almost never end in the mark, so their clusters keep the unrestricted default.
// Those releases treat IDs as opaque, so they accept a marked ID too.
var restrictedMark = []byte{0x00, 0x00, 0xad, 0x07}

// NewRestrictedClusterID returns a fresh ClusterID for which Restricted is true.
func NewRestrictedClusterID() ClusterID {
	d := NewClusterID()
	copy(d[len(d)-len(restrictedMark):], restrictedMark)
	return d
}

// Restricted reports whether the cluster's admin API is restricted by default. The restriction concerns requests
// that carry no token and come from another operating system account on the node's own machine. A restricted
// node refuses such a request if it would change anything or read secrets.
func (d ClusterID) Restricted() bool { return bytes.HasSuffix(d[:], restrictedMark) }

// NewSuccessor returns a fresh ID for a cluster that is restored or recovered from the data of the cluster d. The
// new ID is Restricted if d is.
func (d ClusterID) NewSuccessor() ClusterID {
	if d.Restricted() {
		return NewRestrictedClusterID()
	}
	return NewClusterID()
}
