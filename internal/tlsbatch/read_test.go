package tlsbatch

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"io"
	"net"
	"testing"
)

// arrived is a connection whose input is all there. Its last bytes come together with io.EOF.
type arrived struct {
	net.Conn
	data  []byte
	reads int
}

func (a *arrived) Read(p []byte) (int, error) {
	a.reads++
	n := copy(p, a.data)
	if a.data = a.data[n:]; len(a.data) == 0 {
		return n, io.EOF
	}
	return n, nil
}

func (a *arrived) Close() error { return nil }

func TestReadsAreJoinedWhileBuffersAreFree(t *testing.T) {
	const records = 64
	sent := make([]byte, records*recordSize-1)
	rand.Read(sent)
	var buffers ReadBuffers
	open := func() (*Conn, *arrived) {
		socket := &arrived{data: sent}
		c := &Conn{Conn: socket}
		buffers.Join(tls.Client(c, nil))
		return c, socket
	}
	record := make([]byte, recordSize)
	transfer := func() (reads int) {
		c, socket := open()
		var got bytes.Buffer
		if _, err := io.CopyBuffer(struct{ io.Writer }{&got}, c, record); err != nil || !bytes.Equal(got.Bytes(), sent) {
			t.Fatalf("read %d bytes, which differ or failed: %v", got.Len(), err)
		}
		return socket.reads
	}

	var stalled []*Conn
	for range maxReadBuffers {
		c, _ := open()
		c.Read(record)
		c.Read(record)
		stalled = append(stalled, c)
	}
	if reads := transfer(); reads != records {
		t.Errorf("without a free buffer, %d records took %d reads", records, reads)
	}
	for _, c := range stalled {
		c.Close()
		c.Close()
	}
	if reads := transfer(); reads > records/6 {
		t.Errorf("%d records took %d reads", records, reads)
	}
	if lent := buffers.lent.Load(); lent != 0 {
		t.Errorf("closed and idle connections hold %d buffers", lent)
	}
}
