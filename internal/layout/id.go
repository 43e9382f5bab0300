package layout

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ErrBadID means that the input is not a valid identifier of the expected kind.
var ErrBadID = errors.New("malformed identifier")

// id is the common shape of identifiers: 16 bytes, written as 32 lower-case
// hexadecimal digits.
type id [16]byte

func (d id) String() string { return hex.EncodeToString(d[:]) }

func randomID() (d id) {
	rand.Read(d[:]) // never fails since Go 1.24
	return d
}

func parseID(kind, s string) (d id, err error) {
	if len(s) != 2*len(d) || strings.ToLower(s) != s {
		return id{}, fmt.Errorf("%s %q: %w", kind, s, ErrBadID)
	}
	if _, err := hex.Decode(d[:], []byte(s)); err != nil {
		return id{}, fmt.Errorf("%s %q: %w", kind, s, ErrBadID)
	}
	return d, nil
}

// ClusterID identifies a cluster and never changes. The zero value means that there is no cluster yet.
type ClusterID id

// NodeID identifies a node. It is generated once and kept in the node's data directory.
type NodeID id

// DriveID identifies a drive. It is generated once and kept in the drive's directory.
type DriveID id

// NewClusterID returns a fresh random ClusterID.
func NewClusterID() ClusterID { return ClusterID(randomID()) }

// NewNodeID returns a fresh random NodeID.
func NewNodeID() NodeID { return NodeID(randomID()) }

// NewDriveID returns a fresh random DriveID.
func NewDriveID() DriveID { return DriveID(randomID()) }

// ParseClusterID reads the text form; errors wrap ErrBadID.
func ParseClusterID(s string) (ClusterID, error) {
	d, err := parseID("cluster ID", s)
	return ClusterID(d), err
}

// ParseNodeID reads the text form; errors wrap ErrBadID.
func ParseNodeID(s string) (NodeID, error) {
	d, err := parseID("node ID", s)
	return NodeID(d), err
}

// ParseDriveID reads the text form; errors wrap ErrBadID.
func ParseDriveID(s string) (DriveID, error) {
	d, err := parseID("store ID", s)
	return DriveID(d), err
}

func (d ClusterID) String() string { return id(d).String() }
func (d NodeID) String() string    { return id(d).String() }
func (d DriveID) String() string   { return id(d).String() }

// IsZero reports whether d is the zero value.
func (d ClusterID) IsZero() bool { return d == ClusterID{} }

// IsZero reports whether d is the zero value.
func (d NodeID) IsZero() bool { return d == NodeID{} }

// IsZero reports whether d is the zero value.
func (d DriveID) IsZero() bool { return d == DriveID{} }

// MarshalText implements encoding.TextMarshaler, so that the ID appears as hexadecimal text in JSON and YAML.
func (d ClusterID) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// MarshalText implements encoding.TextMarshaler.
func (d NodeID) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// MarshalText implements encoding.TextMarshaler.
func (d DriveID) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *ClusterID) UnmarshalText(b []byte) (err error) {
	*d, err = ParseClusterID(string(b))
	return err
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *NodeID) UnmarshalText(b []byte) (err error) { *d, err = ParseNodeID(string(b)); return err }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *DriveID) UnmarshalText(b []byte) (err error) { *d, err = ParseDriveID(string(b)); return err }

// UploadID identifies a multipart upload, and later the object that the upload becomes. Its first two bytes are
// reserved for a partition number, in case the registry is ever partitioned (sharded). They are always zero.
type UploadID id

// NewUploadID returns a fresh UploadID.
func NewUploadID() UploadID { return NewUploadIDAt(time.Now()) }

// NewUploadIDAt returns a fresh UploadID: 2 zero bytes, 4 bytes of t in Unix seconds and 10 random bytes. The only
// purpose of the time is to give recent uploads neighboring keys in the registry's database, which makes writes
// cheaper. Safety must depend on neither the time nor the order of IDs, because clocks can be wrong and IDs from earlier
// releases have random bytes instead of the time.
func NewUploadIDAt(t time.Time) UploadID {
	var d UploadID
	binary.BigEndian.PutUint32(d[2:], uint32(t.Unix()))
	rand.Read(d[6:]) // never fails since Go 1.24
	return d
}

// ParseUploadID reads the text form; errors wrap ErrBadID. It does not check that the upload exists.
func ParseUploadID(s string) (UploadID, error) {
	d, err := parseID("upload ID", s)
	return UploadID(d), err
}

func (d UploadID) String() string { return id(d).String() }

// MarshalText implements encoding.TextMarshaler.
func (d UploadID) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *UploadID) UnmarshalText(b []byte) (err error) {
	*d, err = ParseUploadID(string(b))
	return err
}

// RequestID identifies a registry command, so that a command that is proposed twice takes effect only once.
type RequestID id

// NewRequestID returns a fresh random RequestID.
func NewRequestID() RequestID { return RequestID(randomID()) }

func (d RequestID) String() string { return id(d).String() }

// PartNumber is the client's number for a part, MinPartNumber to MaxPartNumber.
type PartNumber uint16

// Part numbers run from 0 to 10000 inclusive, which is the range that the QingStor API allows.
const (
	MinPartNumber PartNumber = 0
	MaxPartNumber PartNumber = 10000
)

// RegistryTime is the registry's own monotonic time, in milliseconds since the cluster was created. It is not a
// wall clock and never jumps.
type RegistryTime uint64

// Incarnation identifies one start of one node. The registry assigns a new number at each start, and never reuses
// a number.
type Incarnation uint32

// AttemptID identifies one try to upload a part. It consists of the uploading node's incarnation (4 bytes), the
// registry time at which the attempt began (6 bytes) and a sequence number (6 bytes), all big-endian.
//
// Only one process uses each incarnation, and it takes the sequence numbers from a counter, so the IDs are unique
// within the cluster. The counter starts at a random value. Two clusters that are restored from the same backup
// can assign the same incarnation, and the random start makes it unlikely that they generate the same IDs.
type AttemptID id

// NewAttemptID builds an AttemptID from its three components. Only the low 48 bits of the time and of the sequence
// number are kept.
func NewAttemptID(inc Incarnation, began RegistryTime, sequence uint64) AttemptID {
	var d AttemptID
	binary.BigEndian.PutUint64(d[0:8], uint64(inc)<<32|uint64(began)>>16&0xffffffff)
	binary.BigEndian.PutUint64(d[8:16], uint64(began)<<48|sequence&(1<<48-1))
	return d
}

// Incarnation returns the incarnation of the node that made the attempt.
func (d AttemptID) Incarnation() Incarnation { return Incarnation(binary.BigEndian.Uint32(d[0:4])) }

// Began returns the registry time at which the attempt began.
func (d AttemptID) Began() RegistryTime {
	return RegistryTime(uint64(binary.BigEndian.Uint32(d[4:8]))<<16 | uint64(binary.BigEndian.Uint16(d[8:10])))
}

func (d AttemptID) String() string { return id(d).String() }

// IsZero reports whether d is the zero value.
func (d AttemptID) IsZero() bool { return d == AttemptID{} }

// MarshalText implements encoding.TextMarshaler.
func (d AttemptID) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *AttemptID) UnmarshalText(b []byte) error {
	v, err := parseID("attempt ID", string(b))
	*d = AttemptID(v)
	return err
}

// ChunkID identifies a chunk: the shards with the same index from all stripes of one attempt.
type ChunkID struct {
	Attempt AttemptID
	Index   uint8 // the chunk's position in the part, from 0 to Scheme.Total()-1; data chunks come before parity chunks
}

// String returns the text form: the attempt, a dash, and the index in decimal.
func (c ChunkID) String() string { return c.Attempt.String() + "-" + strconv.Itoa(int(c.Index)) }

// Compare orders chunk IDs by the bytes of their attempt IDs, and then by index.
func (c ChunkID) Compare(o ChunkID) int {
	if d := bytes.Compare(c.Attempt[:], o.Attempt[:]); d != 0 {
		return d
	}
	return int(c.Index) - int(o.Index)
}

// ParseChunkID parses the text form that ChunkID.String returns; errors wrap ErrBadID.
func ParseChunkID(s string) (ChunkID, error) {
	attempt, index, ok := strings.Cut(s, "-")
	if !ok {
		return ChunkID{}, fmt.Errorf("chunk ID %q: %w", s, ErrBadID)
	}
	a, err := parseID("chunk ID", attempt)
	if err != nil {
		return ChunkID{}, err
	}
	i, err := strconv.ParseUint(index, 10, 8)
	if err != nil || strconv.Itoa(int(i)) != index {
		return ChunkID{}, fmt.Errorf("chunk ID %q: %w", s, ErrBadID)
	}
	return ChunkID{Attempt: AttemptID(a), Index: uint8(i)}, nil
}
