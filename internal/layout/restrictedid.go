package layout

import "bytes"

// restrictedMark is the suffix that marks the ID of a cluster whose admin API is restricted by default (see
// ClusterID.Restricted). This default is encoded in the ID for two reasons: a node needs to know it before opening
// the registry, and the ID is already sent to every joining node and stored in every backup. Earlier releases
// generated fully random IDs, which almost never end in the mark, so their clusters keep the unrestricted default.
// Those releases treat IDs as opaque, so they accept a marked ID too.
var restrictedMark = []byte{0x00, 0x00, 0xad, 0x07}

// NewRestrictedClusterID returns a fresh ClusterID for which Restricted is true.
func NewRestrictedClusterID() ClusterID {
	d := NewClusterID()
	copy(d[len(d)-len(restrictedMark):], restrictedMark)
	return d
}

// Restricted reports whether the cluster's admin API is restricted by default. A restricted admin API accepts a
// request without a token to change something or to read secrets only from two operating system accounts on the
// node's own machine: root, and the account that runs the node.
func (d ClusterID) Restricted() bool { return bytes.HasSuffix(d[:], restrictedMark) }

// NewSuccessor returns a fresh ID for a cluster that is restored or recovered from the data of the cluster d. The
// new ID is Restricted if d is.
func (d ClusterID) NewSuccessor() ClusterID {
	if d.Restricted() {
		return NewRestrictedClusterID()
	}
	return NewClusterID()
}
