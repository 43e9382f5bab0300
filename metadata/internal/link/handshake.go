package link

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A hello is the first message on every Raft connection. It identifies both servers by node and generation. A node
// gets a new generation, and so becomes a new Raft server, when it discards its Raft log and state. Without the
// hello, the new server could respond to requests that are addressed to the node's old server. The sender would
// count those votes and acknowledgements for the old server, whose log and vote no longer exist.
//
//	offset  size  field
//	0       4     magic "PSRH"
//	4       1     version, 1
//	5       16    cluster ID
//	21      20    dialing server: node ID (16), generation (4)
//	41      20    addressed server: node ID (16), generation (4)
//	61      4     CRC-32C of bytes 0-60
//
// Numbers are little-endian. A server closes the connection if the hello is addressed to another server or
// cluster.
type hello struct {
	cluster  layout.ClusterID
	from, to codec.Server
}

const (
	helloMagic   = "PSRH"
	helloVersion = 1
	helloSize    = 65
)

func encodeHello(h hello) []byte {
	b := append([]byte(helloMagic), helloVersion)
	b = append(b, h.cluster[:]...)
	for _, s := range []codec.Server{h.from, h.to} {
		b = append(b, s.Node[:]...)
		b = binary.LittleEndian.AppendUint32(b, uint32(s.Generation))
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, codec.Castagnoli))
}

func decodeHello(b []byte) (h hello, err error) {
	body := len(b) - 4
	switch {
	case len(b) != helloSize || string(b[:4]) != helloMagic:
		return h, fmt.Errorf("%w: hello of %d bytes", codec.ErrMalformed, len(b))
	case crc32.Checksum(b[:body], codec.Castagnoli) != binary.LittleEndian.Uint32(b[body:]):
		return h, fmt.Errorf("%w: hello checksum", codec.ErrMalformed)
	case b[4] != helloVersion:
		return h, fmt.Errorf("hello version %d; this binary reads %d", b[4], helloVersion)
	}
	copy(h.cluster[:], b[5:])
	for i, s := range []*codec.Server{&h.from, &h.to} {
		copy(s.Node[:], b[21+20*i:])
		s.Generation = codec.Generation(binary.LittleEndian.Uint32(b[37+20*i:]))
	}
	return h, nil
}

// accepted is an incoming connection. Its first Read consumes the hello. Every Read fails if the hello is not
// addressed to this server, or if the callback Config.Meet rejects the dialing server.
type accepted struct {
	net.Conn
	cfg Config

	once sync.Once
	err  error
}

func (c *accepted) Read(b []byte) (int, error) {
	c.once.Do(func() { c.err = c.readHello() })
	if c.err != nil {
		return 0, c.err
	}
	return c.Conn.Read(b)
}

func (c *accepted) readHello() error {
	if err := c.SetReadDeadline(time.Now().Add(CallTimeout)); err != nil {
		return err
	}
	var b [helloSize]byte
	if _, err := io.ReadFull(c.Conn, b[:]); err != nil {
		return err
	}
	h, err := decodeHello(b[:])
	if err != nil {
		return err
	}
	if h.cluster != c.cfg.Self.Cluster || h.to != c.cfg.Self.Server {
		return fmt.Errorf("connection of %s for server %s of cluster %s", h.from, h.to, h.cluster)
	}
	if err := c.cfg.Meet(h.from); err != nil {
		return err
	}
	return c.SetReadDeadline(time.Time{})
}
