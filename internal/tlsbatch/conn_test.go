package tlsbatch

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"
)

// counted counts the calls that would be system calls.
type counted struct {
	net.Conn
	writes atomic.Int64
}

func (c *counted) Write(p []byte) (int, error) { c.writes.Add(1); return c.Conn.Write(p) }

func TestRecordsAreJoinedAndErrorsReported(t *testing.T) {
	issuer := httptest.NewTLSServer(nil)
	issuer.Close()
	trust := issuer.Client().Transport.(*http.Transport).TLSClientConfig
	trust.ServerName, issuer.TLS.SessionTicketsDisabled = "example.com", true
	a, b := net.Pipe()
	from := &counted{Conn: a}
	sender, receiver := tls.Client(&Conn{Conn: from}, trust), tls.Server(&Conn{Conn: b}, issuer.TLS)

	const records = 256
	sent, got := make([]byte, records*recordSize), make([]byte, records*recordSize)
	rand.Read(sent)
	var receiving errgroup.Group
	receiving.Go(func() error {
		_, err := io.ReadFull(receiver, got)
		return errors.Join(err, Abort(receiver))
	})
	if err := sender.Handshake(); err != nil {
		t.Fatal(err)
	}
	n, err := Write(sender, sent[:8], sent[8:100_000], nil, sent[100_000:])
	if err := errors.Join(err, receiving.Wait()); err != nil || int(n) != len(sent) || !bytes.Equal(got, sent) {
		t.Fatalf("sent %d bytes, which differ or failed: %v", n, err)
	}
	if from.writes.Load() > records/8 {
		t.Errorf("%d records took %d writes", records, from.writes.Load())
	}
	if _, err := Write(sender, sent[:1], sent[:1]); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("a write to a closed connection = %v", err)
	}
}
