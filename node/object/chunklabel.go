package object

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// label is the metadata that is stored with every chunk. It identifies the part that the chunk belongs to, and the
// part's layout on the drives. Together with the chunk's ID, size and data, it is enough to rebuild the part
// record if the registry is lost.
type label struct {
	ref    metadata.UploadRef
	number layout.PartNumber
	scheme layout.Scheme
	group  layout.GroupID
	slots  []uint8
	salt   metadata.Salt // the random value from which the part's encryption key is derived; zero unless the part is encrypted
}

// Label format versions. Version 2 adds the salt, and is used only for encrypted parts.
const (
	labelVersion       = 1
	labelVersionSealed = 2
)

var errLabel = errors.New("malformed chunk label")

// encode writes the label, little-endian:
//
//	offset  size  field
//	0       1     version: 2 with a salt, 1 without
//	1       16    upload ID
//	17      2     part number
//	19      2     data, parity
//	21      4     group
//	25      k+m   slots
//	..      32    salt, in version 2
//	..      1+n   bucket, after its length
//	..      rest  key
func (l label) encode() []byte {
	b := append(make([]byte, 0, 128+len(l.ref.Key)), labelVersion)
	b = append(b, l.ref.ID[:]...)
	b = binary.LittleEndian.AppendUint16(b, uint16(l.number))
	b = append(b, l.scheme.Data, l.scheme.Parity)
	b = binary.LittleEndian.AppendUint32(b, uint32(l.group))
	b = append(b, l.slots...)
	if l.salt != (metadata.Salt{}) {
		b[0] = labelVersionSealed
		b = append(b, l.salt[:]...)
	}
	b = append(append(b, byte(len(l.ref.Bucket))), l.ref.Bucket...)
	return append(b, l.ref.Key...)
}

// decodeLabel parses the output of encode.
func decodeLabel(b []byte) (l label, err error) {
	const fixed = 25
	if len(b) < fixed || b[0] != labelVersion && b[0] != labelVersionSealed {
		return label{}, fmt.Errorf("%w: %d bytes", errLabel, len(b))
	}
	copy(l.ref.ID[:], b[1:17])
	l.number = layout.PartNumber(binary.LittleEndian.Uint16(b[17:]))
	l.scheme = layout.Scheme{Data: b[19], Parity: b[20]}
	l.group = layout.GroupID(binary.LittleEndian.Uint32(b[21:]))
	rest, total := b[fixed:], l.scheme.Total()
	salted := total
	if b[0] == labelVersionSealed {
		salted += len(l.salt)
	}
	if len(rest) < salted+1 || len(rest) < salted+1+int(rest[salted]) {
		return label{}, fmt.Errorf("%w: truncated", errLabel)
	}
	l.slots = append([]uint8(nil), rest[:total]...)
	copy(l.salt[:], rest[total:salted])
	if b[0] == labelVersionSealed && l.salt == (metadata.Salt{}) {
		return label{}, fmt.Errorf("%w: no salt", errLabel)
	}
	bucket := rest[salted+1:][:rest[salted]]
	l.ref.Bucket, l.ref.Key = string(bucket), string(rest[salted+1+len(bucket):])
	return l, nil
}

// Owner parses an encoded chunk label, and returns the upload and the part that the chunk belongs to.
func Owner(b []byte) (layout.UploadID, layout.PartNumber, error) {
	l, err := decodeLabel(b)
	return l.ref.ID, l.number, err
}

// PartOf rebuilds a part record from a chunk's ID and label. Fields that a label does not contain, such as the
// sizes and the ETag, are left zero.
func PartOf(chunk chunkstore.Info) (metadata.OwnedPart, error) {
	l, err := decodeLabel(chunk.Label)
	return metadata.OwnedPart{Upload: l.ref.ID, Part: metadata.Part{
		Number: l.number, Salt: l.salt,
		Layout: layout.Layout{Attempt: chunk.ID.Attempt, Scheme: l.scheme, Group: l.group, Slots: l.slots},
	}}, err
}

// Relabel returns the encoded label b with its scheme, group and slots replaced by those of the given layout.
func Relabel(b []byte, to layout.Layout) ([]byte, error) {
	l, err := decodeLabel(b)
	l.scheme, l.group, l.slots = to.Scheme, to.Group, to.Slots
	return l.encode(), err
}
