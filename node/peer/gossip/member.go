package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/partstore/partstore/internal/layout"
)

// Limits on the fields of a Member, the announcement that a node gossips about itself. Together they keep the
// encoded announcement within 512 bytes. The gossip library, memberlist, panics if an announcement is longer.
const (
	MaxNameLength = 63
	MaxZoneLength = 63
	MaxHostLength = 127
	// the maximum number of drives that can be announced with full IDs; a node with more uses the compact form
	// (see compactdrives.go)
	MaxDrives = 12
)

// DriveStatus is the state that a node announces for one of its drives ("stores" in the code).
type DriveStatus uint8

// The states of a drive. New chunks of data are written only to writable drives.
const (
	DriveMissing  DriveStatus = iota // the drive is absent; equivalent to not announcing it
	DriveWritable                    // the drive accepts new chunks
	DriveFull                        // the drive has no free space for new chunks
	DriveFenced                      // the drive refuses all writes, because a sync failed
)

func (s DriveStatus) String() string {
	switch s {
	case DriveMissing:
		return "missing"
	case DriveWritable:
		return "writable"
	case DriveFull:
		return "full"
	case DriveFenced:
		return "fenced"
	default:
		return "unknown"
	}
}

// DriveInfo is the announced ID and state of a drive.
type DriveInfo struct {
	ID    layout.DriveID
	State DriveStatus
}

// Member is the announcement that a node gossips about itself. It may be out of date, so all fields are only
// hints.
type Member struct {
	ID      layout.NodeID
	Name    string
	Zone    string
	Cluster layout.ClusterID // zero while the node belongs to no cluster
	// Formed is true if the cluster has been bootstrapped, so that other nodes may join it through this node.
	// Formed is false during bootstrap. The field Cluster is then the ID of a cluster that has only been proposed,
	// and that this node has promised to join.
	Formed bool
	// TLS is true if the node requires TLS on its connections with other nodes.
	TLS bool
	// Predecessor is zero unless the node's cluster was created by restoring the metadata of an older cluster. It
	// is then the ID of that older cluster.
	Predecessor layout.ClusterID
	// Host is the name or IP address at which the node is reached, without a port.
	Host                            string
	ClientPort, PeerPort, AdminPort uint16
	// Drives lists the node's drives. A node with more than MaxDrives drives sends hashes instead of their IDs,
	// which is called the compact form (see compactdrives.go). Stores is then empty on the receiving node, so use
	// the method StoreState to look up a drive.
	Drives []DriveInfo

	compact []byte // the drives as received in the compact form, or nil
}

// PeerAddr returns the host:port of the member's node-to-node listener.
func (m Member) PeerAddr() string { return hostport(m.Host, m.PeerPort) }

// ClientAddr returns the host:port of the member's client listener.
func (m Member) ClientAddr() string { return hostport(m.Host, m.ClientPort) }

// AdminAddr returns the host:port of the member's admin listener.
func (m Member) AdminAddr() string { return hostport(m.Host, m.AdminPort) }

func hostport(host string, port uint16) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

var errMeta = errors.New("malformed member announcement")

const metaVersion = 1

const (
	flagFormed = 1 << iota
	flagTLS
	flagPredecessor
	flagCompact
)

// encode returns the wire format of m. It consists of the format version, flags, the cluster ID, three ports, the
// predecessor if there is one, the name, zone and host with one length byte each, and the drives. The node ID is
// not included, because it serves as the node's name in memberlist.
func (m Member) encode() ([]byte, error) {
	if len(m.Name) > MaxNameLength || len(m.Zone) > MaxZoneLength || len(m.Host) > MaxHostLength {
		return nil, fmt.Errorf("%w: name, zone or host too long", errMeta)
	}
	stores, flags, err := m.encodeDrives()
	if err != nil {
		return nil, err
	}
	if m.Formed {
		flags |= flagFormed
	}
	if m.TLS {
		flags |= flagTLS
	}
	if !m.Predecessor.IsZero() {
		flags |= flagPredecessor
	}
	b := append([]byte{metaVersion, flags}, m.Cluster[:]...)
	for _, port := range []uint16{m.ClientPort, m.PeerPort, m.AdminPort} {
		b = binary.LittleEndian.AppendUint16(b, port)
	}
	if flags&flagPredecessor != 0 {
		b = append(b, m.Predecessor[:]...)
	}
	for _, s := range []string{m.Name, m.Zone, m.Host} {
		b = append(append(b, byte(len(s))), s...)
	}
	return append(b, stores...), nil
}

// encodeDrives returns the encoded list of drives. flag is flagCompact if the list is in the compact form, and 0
// otherwise.
func (m Member) encodeDrives() (b []byte, flag byte, err error) {
	switch {
	case m.compact != nil:
		return m.compact, flagCompact, nil
	case len(m.Drives) > MaxDrives:
		b, err = encodeCompact(m.Drives)
		return b, flagCompact, err
	}
	b = append(b, byte(len(m.Drives)))
	for _, s := range m.Drives {
		b = append(append(b, s.ID[:]...), byte(s.State))
	}
	return b, 0, nil
}

// decodeMember parses the output of encode, and rejects malformed input. It does not enforce the length limits of
// the name, zone and host.
func decodeMember(id layout.NodeID, b []byte) (Member, error) {
	m := Member{ID: id}
	const fixed = 2 + 16 + 3*2
	if len(b) < fixed || b[0] != metaVersion || b[1] > flagFormed|flagTLS|flagPredecessor|flagCompact {
		return Member{}, fmt.Errorf("%w: %d bytes", errMeta, len(b))
	}
	flags := b[1]
	m.Formed, m.TLS = flags&flagFormed != 0, flags&flagTLS != 0
	copy(m.Cluster[:], b[2:18])
	m.ClientPort = binary.LittleEndian.Uint16(b[18:])
	m.PeerPort = binary.LittleEndian.Uint16(b[20:])
	m.AdminPort = binary.LittleEndian.Uint16(b[22:])
	b = b[fixed:]
	if flags&flagPredecessor != 0 {
		if b = b[copy(m.Predecessor[:], b):]; m.Predecessor.IsZero() {
			return Member{}, fmt.Errorf("%w: no predecessor", errMeta)
		}
	}
	for _, s := range []*string{&m.Name, &m.Zone, &m.Host} {
		if len(b) < 1 || len(b) < 1+int(b[0]) {
			return Member{}, fmt.Errorf("%w: truncated text", errMeta)
		}
		end := 1 + int(b[0])
		*s, b = string(b[1:end]), b[end:]
	}
	if flags&flagCompact != 0 {
		if !validCompact(b) {
			return Member{}, fmt.Errorf("%w: truncated drive list", errMeta)
		}
		m.compact = slices.Clone(b)
		return m, nil
	}
	const driveSize = 16 + 1
	if len(b) < 1 || b[0] > MaxDrives || len(b) != 1+int(b[0])*driveSize {
		return Member{}, fmt.Errorf("%w: truncated drive list", errMeta)
	}
	for b = b[1:]; len(b) > 0; b = b[driveSize:] {
		m.Drives = append(m.Drives, DriveInfo{ID: layout.DriveID(b[:16]), State: DriveStatus(b[16])})
	}
	return m, nil
}
