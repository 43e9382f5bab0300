package layout

// An encrypted (sealed) part is encrypted before it is erasure-coded. The payload is divided into blocks of
// SealedBlock bytes, of which the last may be shorter, and encryption adds SealOverhead bytes to each block. Both
// constants are part of the stored format.
const (
	SealedBlock  = 64 << 10
	SealOverhead = 16
)

// SealedSize returns the size of a payload after encryption.
func SealedSize(payload int64) int64 {
	blocks := (payload + SealedBlock - 1) / SealedBlock
	return payload + blocks*SealOverhead
}
