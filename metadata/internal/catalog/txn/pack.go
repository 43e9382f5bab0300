package txn

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A Pack is the payload of one log entry: commands that share one consensus
// round and one fsync, and the leader's reading of registry time.
//
//	offset  size  field
//	0       1     pack version, 1
//	1       4     CRC-32C of everything after it, little-endian
//	5       var   registry time, milliseconds
//	        var   number of commands
//	        ...   each: length, bytes (see command)
//
// A Pack without commands only moves registry time; it is also the fence a new
// leader proposes to learn the true commit index of its term.
type Pack struct {
	Time     layout.RegistryTime
	Commands [][]byte
}

const (
	packVersion    = 1
	packHeaderSize = 5
)

// A pack closes at whichever limit comes first. A command larger than MaxPackBytes goes alone.
const (
	MaxPackCommands = 256
	MaxPackBytes    = 128 << 10
)

// EncodePack returns the data of a log entry.
func EncodePack(p Pack) []byte {
	size := packHeaderSize + 2*binary.MaxVarintLen64
	for _, cmd := range p.Commands {
		size += binary.MaxVarintLen32 + len(cmd)
	}
	b := make([]byte, packHeaderSize, size)
	b[0] = packVersion
	b = binary.AppendUvarint(b, uint64(p.Time))
	b = binary.AppendUvarint(b, uint64(len(p.Commands)))
	for _, cmd := range p.Commands {
		b = binary.AppendUvarint(b, uint64(len(cmd)))
		b = append(b, cmd...)
	}
	binary.LittleEndian.PutUint32(b[1:], crc32.Checksum(b[packHeaderSize:], codec.Castagnoli))
	return b
}

// CheckPack verifies version and checksum without reading further.
func CheckPack(b []byte) error {
	switch {
	case len(b) < packHeaderSize:
		return fmt.Errorf("%w: pack of %d bytes", codec.ErrMalformed, len(b))
	case b[0] != packVersion:
		return fmt.Errorf("%w: pack version %d; this binary reads %d", codec.ErrMalformed, b[0], packVersion)
	case crc32.Checksum(b[packHeaderSize:], codec.Castagnoli) != binary.LittleEndian.Uint32(b[1:]):
		return fmt.Errorf("%w: pack checksum", codec.ErrMalformed)
	}
	return nil
}

// DecodePack returns a pack whose commands share b's memory.
func DecodePack(b []byte) (Pack, error) {
	if err := CheckPack(b); err != nil {
		return Pack{}, err
	}
	c := &codec.Coder{Buf: b[packHeaderSize:], Decoding: true}
	var p Pack
	c.Uint((*uint64)(&p.Time))
	n := c.Count(0, MaxPackCommands)
	for i := 0; i < n && c.Err == nil; i++ {
		p.Commands = append(p.Commands, c.Take(c.Count(0, MaxCommandSize)))
	}
	if c.Err == nil && len(c.Buf) != 0 {
		c.Fail("%d bytes after the last command", len(c.Buf))
	}
	return p, c.Err
}
