package layout

import "bytes"

// restrictedMark ends the ID of a cluster whose admin API is restricted by default. The
// default is part of the ID because a node needs it before its registry is open, and
// because the ID already reaches every node that joins and every backup. Earlier releases
// made IDs that are random throughout, and treat all IDs as opaque.
var restrictedMark = []byte{0x00, 0x00, 0xad, 0x07}

// NewRestrictedClusterID returns a fresh ClusterID for which Restricted is true.
func NewRestrictedClusterID() ClusterID {
	d := NewClusterID()
	copy(d[len(d)-len(restrictedMark):], restrictedMark)
	return d
}

// Restricted reports whether the cluster's nodes, unless configured otherwise, refuse admin
// changes from other local accounts that send no token.
func (d ClusterID) Restricted() bool { return bytes.HasSuffix(d[:], restrictedMark) }

// NewSuccessor returns a fresh ID for a cluster that is restored or recovered from d. It is
// Restricted if d is.
func (d ClusterID) NewSuccessor() ClusterID {
	if d.Restricted() {
		return NewRestrictedClusterID()
	}
	return NewClusterID()
}
