// Package backuppart defines a part as a backup has it: its stored bytes, without parity and still encrypted if they
// were. Nothing in it depends on the drives, the scheme or the attempt that the part had.
package backuppart

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Identity is what tells the content of one part record from that of every other. Re-encoding does not change it, and
// uploading the same part number again does.
type Identity struct {
	Upload   layout.UploadID
	Number   layout.PartNumber
	Size     int64 // of the stored bytes
	ETag     [16]byte
	Salt     [32]byte
	Modified time.Time
}

// ID is a hash of an Identity. Backups store it, so its calculation must not change.
type ID [16]byte

// Ref names a part between a node and partctl. Upload and Number find the record, and ID says whether that still has
// the same content.
type Ref struct {
	Upload layout.UploadID   `json:"upload"`
	Number layout.PartNumber `json:"number"`
	Size   int64             `json:"size"` // of the stored bytes
	ID     ID                `json:"id"`
}

// Ref returns the name of the part.
func (p Identity) Ref() Ref {
	b := make([]byte, 0, 128)
	b = append(b, p.Upload[:]...)
	b = binary.BigEndian.AppendUint16(b, uint16(p.Number))
	b = binary.BigEndian.AppendUint64(b, uint64(p.Size))
	b = append(b, p.ETag[:]...)
	b = append(b, p.Salt[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(p.Modified.UnixMicro()))
	sum := sha256.Sum256(b)
	return Ref{Upload: p.Upload, Number: p.Number, Size: p.Size, ID: ID(sum[:len(ID{})])}
}

func (id ID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText returns the ID in hexadecimal.
func (id ID) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, id[:]), nil }

// UnmarshalText is the inverse of MarshalText.
func (id *ID) UnmarshalText(text []byte) error {
	b, err := hex.AppendDecode(nil, text)
	if err != nil || len(b) != len(id) {
		return fmt.Errorf("a part ID must have %d hexadecimal digits", hex.EncodedLen(len(id)))
	}
	*id = ID(b)
	return nil
}
