package sse

import "encoding/binary"

// The first byte of a stored data key is 1 for SSE-S3 (see internal/sealing) and kmsFormat for SSE-KMS. The second
// format is:
//
//	size  field
//	1     kmsFormat
//	1     flags: 1 if Mode.BucketKey is set
//	8     the ID of the key version
//	1     length of the key ID
//	2     length of the context, big-endian
//	...   the key ID, then the context
//	...   the encrypted data key, which authenticates all of the above
const (
	kmsFormat = 2
	fixedSize = 13

	// MaxDataKey is the size limit of a stored data key, in bytes.
	MaxDataKey = 2560
)

// VersionID identifies one version of a KMS key. It is random, so a key that is deleted and created again under
// the same name has no version in common with the old one.
type VersionID [8]byte

// DataKeyHeader is the unencrypted beginning of an SSE-KMS data key.
type DataKeyHeader struct {
	Mode
	Version VersionID
}

// Encode returns the stored form of h, whose Mode must be valid.
func (h DataKeyHeader) Encode() []byte {
	b := append(make([]byte, 0, fixedSize+len(h.KeyID)+len(h.Context)), kmsFormat, 0)
	if h.BucketKey {
		b[1] = 1
	}
	b = append(append(b, h.Version[:]...), byte(len(h.KeyID)))
	b = binary.BigEndian.AppendUint16(b, uint16(len(h.Context)))
	return append(append(b, h.KeyID...), h.Context...)
}

// SplitDataKey returns the header of an SSE-KMS data key and the bytes that follow it. ok is false for any other
// input.
func SplitDataKey(stored []byte) (h DataKeyHeader, encrypted []byte, ok bool) {
	if len(stored) < fixedSize || stored[0] != kmsFormat || stored[1] > 1 {
		return h, nil, false
	}
	idEnd := fixedSize + int(stored[10])
	end := idEnd + int(binary.BigEndian.Uint16(stored[11:]))
	if end > len(stored) {
		return h, nil, false
	}
	h.Mode = Mode{Algorithm: KMS, KeyID: string(stored[fixedSize:idEnd]), Context: string(stored[idEnd:end]), BucketKey: stored[1] == 1}
	h.Version = VersionID(stored[2:10])
	return h, stored[end:], true
}

// Of returns the encryption of the object or upload that has this stored data key, which may be empty.
func Of(dataKey []byte) Mode {
	if len(dataKey) == 0 {
		return Mode{}
	}
	if h, _, ok := SplitDataKey(dataKey); ok {
		return h.Mode
	}
	return Mode{Algorithm: S3}
}
