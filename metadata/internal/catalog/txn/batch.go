package txn

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A CommandBatch is the payload of one Raft log entry. It holds commands that share one consensus round and one
// fsync. It also holds the leader's reading of registry time, the monotonic clock of the state machine. It is
// encoded as follows, where "var" is an unsigned varint.
//
//	offset  size  field
//	0       1     format version, 1
//	1       4     CRC-32C of everything after it, little-endian
//	5       var   registry time, in milliseconds
//	        var   number of commands
//	        ...   for each command: its length and its bytes (see Command)
//
// A batch without commands only advances registry time. A new leader also proposes an empty batch, because a Raft
// leader knows which entries are committed only after it has committed an entry of its own term.
type CommandBatch struct {
	Time     layout.RegistryTime
	Commands [][]byte
}

const (
	batchVersion    = 1
	batchHeaderSize = 5
)

// The leader ends a batch when it reaches either of these limits. A command that is larger than MaxBatchBytes gets
// a batch of its own.
const (
	MaxBatchCommands = 256
	MaxBatchBytes    = 128 << 10
)

// EncodeBatch encodes p as the data of a log entry.
func EncodeBatch(p CommandBatch) []byte {
	size := batchHeaderSize + 2*binary.MaxVarintLen64
	for _, cmd := range p.Commands {
		size += binary.MaxVarintLen32 + len(cmd)
	}
	b := make([]byte, batchHeaderSize, size)
	b[0] = batchVersion
	b = binary.AppendUvarint(b, uint64(p.Time))
	b = binary.AppendUvarint(b, uint64(len(p.Commands)))
	for _, cmd := range p.Commands {
		b = binary.AppendUvarint(b, uint64(len(cmd)))
		b = append(b, cmd...)
	}
	binary.LittleEndian.PutUint32(b[1:], crc32.Checksum(b[batchHeaderSize:], codec.Castagnoli))
	return b
}

// CheckBatch verifies the format version and the checksum of an encoded batch, without decoding it.
func CheckBatch(b []byte) error {
	switch {
	case len(b) < batchHeaderSize:
		return fmt.Errorf("%w: pack of %d bytes", codec.ErrMalformed, len(b))
	case b[0] != batchVersion:
		return fmt.Errorf("%w: pack version %d; this binary reads %d", codec.ErrMalformed, b[0], batchVersion)
	case crc32.Checksum(b[batchHeaderSize:], codec.Castagnoli) != binary.LittleEndian.Uint32(b[1:]):
		return fmt.Errorf("%w: pack checksum", codec.ErrMalformed)
	}
	return nil
}

// DecodeBatch decodes the data of a log entry. The returned commands share memory with b.
func DecodeBatch(b []byte) (CommandBatch, error) {
	if err := CheckBatch(b); err != nil {
		return CommandBatch{}, err
	}
	c := &codec.Coder{Buf: b[batchHeaderSize:], Decoding: true}
	var p CommandBatch
	c.Uint((*uint64)(&p.Time))
	n := c.Count(0, MaxBatchCommands)
	for i := 0; i < n && c.Err == nil; i++ {
		p.Commands = append(p.Commands, c.Take(c.Count(0, MaxCommandSize)))
	}
	if c.Err == nil && len(c.Buf) != 0 {
		c.Fail("%d bytes after the last command", len(c.Buf))
	}
	return p, c.Err
}
