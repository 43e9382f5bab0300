package layout

import "bytes"

// restrictedMark is the suffix of the ID of every cluster that release 0.3 or later has bootstrapped. This release
// decides nothing by it. Releases 0.3 to 0.7 give every local account admin access to a cluster without it, so it
// must survive a restore and a downgrade.
var restrictedMark = []byte{0x00, 0x00, 0xad, 0x07}

// NewRestrictedClusterID returns a fresh ClusterID for which Restricted is true.
func NewRestrictedClusterID() ClusterID {
	d := NewClusterID()
	copy(d[len(d)-len(restrictedMark):], restrictedMark)
	return d
}

// Restricted reports whether the ID ends in restrictedMark.
func (d ClusterID) Restricted() bool { return bytes.HasSuffix(d[:], restrictedMark) }

// NewSuccessor returns a fresh ID for a cluster that is restored or recovered from the data of the cluster d. The
// new ID is Restricted if d is.
func (d ClusterID) NewSuccessor() ClusterID {
	if d.Restricted() {
		return NewRestrictedClusterID()
	}
	return NewClusterID()
}
