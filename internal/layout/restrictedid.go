package layout

import "bytes"

// restrictedMark is the suffix of the ID of a cluster whose admin API is restricted by default (see
// ClusterID.Restricted). The default is encoded in the ID because a node needs it before it has opened the
// registry, and because the ID already reaches every joining node and every backup. Earlier releases generated
// fully random IDs, and treat all IDs as opaque.
var restrictedMark = []byte{0x00, 0x00, 0xad, 0x07}

// NewRestrictedClusterID returns a fresh ClusterID for which Restricted is true.
func NewRestrictedClusterID() ClusterID {
	d := NewClusterID()
	copy(d[len(d)-len(restrictedMark):], restrictedMark)
	return d
}

// Restricted reports whether the cluster's nodes by default refuse admin API changes that come without a token
// from another operating system account on the same machine.
func (d ClusterID) Restricted() bool { return bytes.HasSuffix(d[:], restrictedMark) }

// NewSuccessor returns a fresh ID for a cluster that is restored or recovered from d. It is
// Restricted if d is.
func (d ClusterID) NewSuccessor() ClusterID {
	if d.Restricted() {
		return NewRestrictedClusterID()
	}
	return NewClusterID()
}
