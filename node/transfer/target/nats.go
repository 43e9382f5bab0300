package target

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/partstore/partstore/metadata"
)

// natsSender publishes to a NATS subject. The library must not reconnect: it would buffer messages
// meanwhile, and a flush on the new connection would say nothing about those sent on the old one.
type natsSender struct {
	brokers   brokers
	options   nats.Options
	subject   string
	jetStream bool

	life context.Context // ends with close, and takes the connection with it
	end  context.CancelFunc
	conn chan *nats.Conn // holds the connection, or nil, except while a sender is connecting
}

func newNATS(t metadata.Target, c credentials, roots *x509.CertPool) (*natsSender, error) {
	b, _, err := parseBrokers(t.Type, t.URL)
	if err != nil {
		return nil, err
	}
	o := nats.GetDefaultOptions()
	o.Name, o.Timeout, o.FlusherTimeout = "Partstore", connectTimeout, connectTimeout
	o.AllowReconnect, o.IgnoreDiscoveredServers, o.SkipHostLookup = false, true, true
	o.AsyncErrorCB = func(*nats.Conn, *nats.Subscription, error) {} // the default prints; send reports the error
	for _, address := range b.addresses {
		o.Servers = append(o.Servers, b.scheme+"://"+address)
	}
	if b.scheme == tlsScheme {
		o.Secure, o.TLSConfig = true, &tls.Config{RootCAs: roots}
	}
	if c.User != "" {
		o.User, o.Password = c.User, c.Secret
	} else {
		o.Token = c.Secret
	}
	s := &natsSender{brokers: b, options: o, subject: t.Topic, jetStream: t.JetStream, conn: make(chan *nats.Conn, 1)}
	s.life, s.end = context.WithCancel(context.Background())
	s.conn <- nil
	return s, nil
}

func (s *natsSender) send(ctx context.Context, m Message) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	err = s.publish(ctx, conn, m.Body)
	// A server reports a denied subject apart from any request, but before it answers the flush.
	if reported := conn.LastError(); reported != nil {
		conn.Close()
		return reported
	}
	var refusal *jetstream.APIError
	switch {
	case errors.Is(err, nats.ErrMaxPayload), errors.As(err, &refusal) && refusal.ErrorCode == jetStreamTooLarge:
		return fmt.Errorf("%w: %w", ErrRejected, err)
	case errors.Is(err, jetstream.ErrNoStreamResponse):
		return fmt.Errorf("no JetStream stream is available for the subject %s", s.subject)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		conn.Close() // it may be dead, and another server may work
	}
	return err
}

// jetStreamTooLarge is the code for a message above the max_msg_size of its stream.
const jetStreamTooLarge jetstream.ErrorCode = 10054

func (s *natsSender) publish(ctx context.Context, conn *nats.Conn, body []byte) error {
	if s.jetStream {
		stream, err := jetstream.New(conn)
		if err == nil {
			_, err = stream.Publish(ctx, s.subject, body)
		}
		return err
	}
	if err := conn.Publish(s.subject, body); err != nil {
		return err
	}
	return conn.FlushWithContext(ctx)
}

// connect returns the connection, and replaces it if it has ended.
func (s *natsSender) connect(ctx context.Context) (conn *nats.Conn, err error) {
	select {
	case conn = <-s.conn:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { s.conn <- conn }()
	if conn != nil && !conn.IsClosed() {
		return conn, nil
	}
	dialer := &natsDialer{sender: s, ctx: ctx}
	options := s.options
	options.CustomDialer = dialer
	conn, err = options.Connect()
	if errors.Is(err, nats.ErrNoServers) && dialer.err != nil {
		err = dialer.err // it has the address and the reason
	}
	return conn, err
}

func (s *natsSender) close() { s.end() }

// natsDialer serves one call of Connect.
type natsDialer struct {
	sender *natsSender
	ctx    context.Context
	err    error // of the last dial
}

func (d *natsDialer) Dial(_, address string) (net.Conn, error) {
	if d.err = d.sender.life.Err(); d.err != nil {
		return nil, d.err
	}
	var conn net.Conn
	if conn, d.err = d.sender.brokers.dial(d.ctx, address); d.err != nil {
		return nil, d.err
	}
	return &natsConn{Conn: conn, detach: context.AfterFunc(d.sender.life, func() { conn.Close() })}, nil
}

// natsConn limits how much a server can send without being asked, which the library does not.
type natsConn struct {
	net.Conn
	detach   func() bool  // from the life of the sender
	received atomic.Int64 // bytes since the last write
}

func (c *natsConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.received.Add(int64(n)) > maxBrokerResponse {
		return 0, fmt.Errorf("the server sent a response of more than %d MiB", maxBrokerResponse>>20)
	}
	return n, err
}

func (c *natsConn) Write(p []byte) (int, error) {
	c.received.Store(0)
	return c.Conn.Write(p)
}

func (c *natsConn) Close() error {
	c.detach()
	return c.Conn.Close()
}
