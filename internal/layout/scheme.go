package layout

import (
	"fmt"
	"strconv"
	"strings"
)

// BlockSize is the payload of one full block, in bytes. A block is one shard, and has its own checksum on disk and
// on the wire.
const BlockSize = 64 << 10

// BlockBufferSize is the buffer space, in bytes, that each block needs when several blocks are read at once. It
// covers the block, and the checksum and any headers that separate it from the next block on disk or on the wire.
const BlockBufferSize = BlockSize + 64

// MaxShards is the limit for Data+Parity of a scheme, because the bit mask Layout.Durable has 32 bits.
const MaxShards = 32

// Scheme is a Reed–Solomon code: the number of data shards (k) and parity shards (m) in each stripe of a part. An
// empty part has the zero Scheme, because it has no stripes and no chunks.
type Scheme struct {
	Data   uint8 // k; any k shards are enough to read a stripe
	Parity uint8 // m; a stripe stays readable if up to m shards are lost
}

// ParseScheme parses a scheme of the form "4+2", and validates it.
func ParseScheme(s string) (Scheme, error) {
	k, m, ok := strings.Cut(s, "+")
	data, err1 := strconv.ParseUint(strings.TrimSpace(k), 10, 8)
	parity, err2 := strconv.ParseUint(strings.TrimSpace(m), 10, 8)
	if !ok || err1 != nil || err2 != nil {
		return Scheme{}, fmt.Errorf("scheme %q: want DATA+PARITY, such as 4+2", s)
	}
	sc := Scheme{Data: uint8(data), Parity: uint8(parity)}
	return sc, sc.Validate()
}

// Validate returns an error if the scheme has no data shards, no parity shards, or more than MaxShards shards.
func (s Scheme) Validate() error {
	if s.Data < 1 || s.Parity < 1 || int(s.Data)+int(s.Parity) > MaxShards {
		return fmt.Errorf("scheme %s: want at least 1+1 and at most %d shards", s, MaxShards)
	}
	return nil
}

func (s Scheme) String() string { return fmt.Sprintf("%d+%d", s.Data, s.Parity) }

// Total is the number of shards of a stripe, k+m.
func (s Scheme) Total() int { return int(s.Data) + int(s.Parity) }

// WriteQuorum returns how many chunks must be durable before a part is committed. It is k + max(1, m-1). If m is 2
// or more, one of the k+m chunks may therefore be missing. The quorum exceeds k, so an acknowledged part survives
// the loss of one of its durable chunks. The exception is a scheme without parity, whose quorum is k.
func (s Scheme) WriteQuorum() int {
	if s.Data == 0 || s.Parity == 0 {
		return int(s.Data)
	}
	return int(s.Data) + max(1, int(s.Parity)-1)
}

// StripeSize is the payload of a full stripe, in bytes.
func (s Scheme) StripeSize() int { return int(s.Data) * BlockSize }

// ShardSize is the length of each shard of a stripe that carries n payload
// bytes, 0 <= n <= StripeSize. Shards of a short stripe are padded with zeros.
func (s Scheme) ShardSize(n int) int {
	if s.Data == 0 {
		return 0
	}
	return (n + int(s.Data) - 1) / int(s.Data)
}

// ChunkSize is the payload of each chunk of a part of size bytes.
func (s Scheme) ChunkSize(size int64) int64 {
	if s.Data == 0 {
		return 0
	}
	stripe := int64(s.StripeSize())
	return size/stripe*BlockSize + int64(s.ShardSize(int(size%stripe)))
}

// MarshalText implements encoding.TextMarshaler.
func (s Scheme) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Scheme) UnmarshalText(b []byte) (err error) {
	if string(b) == "0+0" {
		*s = Scheme{}
		return nil
	}
	*s, err = ParseStoredScheme(string(b))
	return err
}
