package target

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/partstore/partstore/metadata"
)

// kafkaBackoff is the pause between the few attempts of one send.
const kafkaBackoff = 250 * time.Millisecond

// kafkaSender produces to a Kafka topic. Messages with the same key go to the same partition.
type kafkaSender struct {
	client  *kgo.Client
	closed  sync.Once
	failure atomic.Pointer[connectFailure] // the latest
}

type connectFailure struct {
	err  error
	when time.Time
}

func newKafka(t metadata.Target, c credentials, roots *x509.CertPool) (*kafkaSender, error) {
	b, _, err := parseBrokers(t.Type, t.URL)
	if err != nil {
		return nil, err
	}
	s := &kafkaSender{}
	options := []kgo.Opt{
		kgo.SeedBrokers(b.addresses...), kgo.Dialer(kafkaDialer(b, roots)), kgo.WithHooks(s),
		kgo.ClientID("partstore"), kgo.DisableClientMetrics(),
		kgo.BrokerMaxReadBytes(maxBrokerResponse), kgo.FetchMaxBytes(maxBrokerResponse), // the first must not be below the second
		kgo.DefaultProduceTopic(t.Topic), kgo.AllowAutoTopicCreation(), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		// An idempotent producer cannot give up a message. The caller retries, and allows duplicates.
		kgo.DisableIdempotentWrite(), kgo.RecordRetries(3), kgo.RequestRetries(len(b.addresses)),
		kgo.MetadataMinAge(kafkaBackoff), kgo.RetryBackoffFn(func(int) time.Duration { return kafkaBackoff }),
		kgo.ProduceRequestTimeout(sendTimeout / 2), kgo.RequestTimeoutOverhead(connectTimeout),
	}
	switch t.SASL {
	case saslPlain:
		options = append(options, kgo.SASL(plain.Auth{User: c.User, Pass: c.Secret}.AsMechanism()))
	case saslSCRAM256:
		options = append(options, kgo.SASL(scram.Auth{User: c.User, Pass: c.Secret}.AsSha256Mechanism()))
	case saslSCRAM512:
		options = append(options, kgo.SASL(scram.Auth{User: c.User, Pass: c.Secret}.AsSha512Mechanism()))
	}
	s.client, err = kgo.NewClient(options...)
	return s, err
}

func kafkaDialer(b brokers, roots *x509.CertPool) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		conn, err := b.dial(ctx, address)
		if err != nil || b.scheme != tlsScheme {
			return conn, err
		}
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		host, _, _ := net.SplitHostPort(address) // dial has accepted it
		secure := tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: host})
		if err := secure.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, err
		}
		return secure, nil
	}
}

// OnBrokerConnect implements kgo.HookBrokerConnect. A message that times out does not say why.
func (s *kafkaSender) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if errors.Is(err, io.EOF) {
		err = errors.New("the broker closed the connection; check the TLS and SASL settings and the credentials")
	}
	if err != nil {
		s.failure.Store(&connectFailure{err, time.Now()})
	}
}

func (s *kafkaSender) send(ctx context.Context, m Message) (err error) {
	began, done := time.Now(), make(chan error, 1)
	s.client.Produce(ctx, &kgo.Record{Key: []byte(m.Key), Value: m.Body}, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	var refusal *kerr.Error
	switch failure := s.failure.Load(); {
	case err == nil || errors.Is(ctx.Err(), context.Canceled):
		return err
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge), errors.Is(err, kerr.InvalidRecord):
		return fmt.Errorf("%w: %w", ErrRejected, err)
	case !errors.As(err, &refusal) && failure != nil && failure.when.After(began):
		return failure.err
	}
	return err
}

func (s *kafkaSender) close() { s.closed.Do(s.client.Close) }
