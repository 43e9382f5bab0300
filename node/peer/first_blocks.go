package peer

import (
	"bufio"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

var responseReaders = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, layout.BlockSize) }}

// ReadFirstBlocks implements chunkstore.FirstBlocksReader. It sends all read requests at once. They fit into the
// buffers of a socket, so sending them does not wait for the server, which may be waiting to send.
func (s *remoteDrive) ReadFirstBlocks(ctx context.Context, ids []layout.ChunkID, buf []byte, found func(i int, block []byte)) {
	to, err := s.client.resolve(s.node)
	if err != nil {
		return
	}
	defer s.client.observe("read", time.Now())
	requests := make([]byte, 0, len(ids)*requestSize)
	for _, id := range ids {
		requests = chunkRequest{op: opRead, drive: s.drive, chunk: id, count: 1}.append(requests)
	}
	in := responseReaders.Get().(*bufio.Reader)
	defer responseReaders.Put(in)
	defer in.Reset(nil)
	for fresh := false; ; fresh = true {
		conn, err := s.begin(ctx, to, links.Receive, fresh)
		if err != nil {
			return
		}
		in.Reset(&watchedReader{conn: conn})
		if err = conn.request(requests); err == nil {
			_, err = in.Peek(1)
			err = markDead(err)
		}
		if err == nil && receiveFirstBlocks(in, ids, buf, found) {
			conn.keep()
			return
		}
		if conn.drop(); !conn.reused || !errors.Is(err, errDead) {
			return
		}
	}
}

// receiveFirstBlocks reports whether the responses were complete, and nothing followed them.
func receiveFirstBlocks(in *bufio.Reader, ids []layout.ChunkID, buf []byte, found func(i int, block []byte)) bool {
	var r records
	for i, id := range ids {
		r = records{r: in, seal: chunkstore.NewSeal(id)}
		n, err := r.next()
		if err == nil {
			if r.payload(buf, n) != nil {
				return false
			}
			found(i, buf[:n])
			_, err = r.next()
		}
		if errors.Is(err, errEndOfRecords) {
			continue
		}
		if _, fromPeer := errors.AsType[*peerError](err); !fromPeer {
			return false
		}
	}
	return in.Buffered() == 0
}
