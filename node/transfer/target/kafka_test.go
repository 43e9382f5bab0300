package target

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testwait"
)

func startKafka(t *testing.T, options ...kfake.Opt) (*kfake.Cluster, *string) {
	t.Helper()
	cluster, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(1), kfake.SeedTopics(3, "events")}, options...)...)
	check(t, err)
	t.Cleanup(cluster.Close)
	return cluster, new(strings.Join(cluster.ListenAddrs(), ","))
}

// consume reads the topic up to the record with the value last.
func consume(t *testing.T, cluster *kfake.Cluster, last string) (records []string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("events"), kgo.FetchMaxWait(50*time.Millisecond))
	check(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		for _, r := range fetches.Records() {
			if records = append(records, string(r.Key)+"="+string(r.Value)); string(r.Value) == last {
				return records
			}
		}
	}
}

func TestKafkaDeliversInOrderWithAllAcks(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	cluster, url := startKafka(t, kfake.NumBrokers(3))
	cluster.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if acks := r.(*kmsg.ProduceRequest).Acks; acks != -1 {
			t.Errorf("acks=%d", acks)
		}
		return nil, nil, false
	})
	add(t, d, "k", "kafka", Settings{URL: url, Topic: new("events")})
	for _, body := range []string{"1", "2", "3"} {
		check(t, send(t, d, "k", body))
	}
	if err := send(t, d, "k", strings.Repeat("x", 2<<20)); !errors.Is(err, ErrRejected) {
		t.Errorf("a message that is too large: %v", err)
	}
	check(t, send(t, d, "k", "4"))
	if got := strings.Join(consume(t, cluster, "4"), " "); got != "bucket/key=1 bucket/key=2 bucket/key=3 bucket/key=4" {
		t.Error(got)
	}
	failsWith(t, d.Test(t.Context(), update(t, d, "k", Settings{Topic: new("absent")})), "UNKNOWN_TOPIC")
}

func TestKafkaRestart(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	data := kfake.DataDir(t.TempDir())
	cluster, url := startKafka(t, data)
	add(t, d, "k", "kafka", Settings{URL: url, Topic: new("events")})
	check(t, send(t, d, "k", "1"))
	cluster.Close()
	failsWith(t, send(t, d, "k", "2"), "refused")
	cluster, _ = startKafka(t, data, kfake.ListenFn(func(network, _ string) (net.Listener, error) { return net.Listen(network, *url) }))
	testwait.For(t, "delivery resumes", func() error { return send(t, d, "k", "2") })
	if got := strings.Join(consume(t, cluster, "2"), " "); got != "bucket/key=1 bucket/key=2" {
		t.Error(got)
	}
}

func TestKafkaSASLOverTLS(t *testing.T) {
	t.Parallel()
	pair := testcert.New(t, testcert.Life)
	certificate, err := tls.X509KeyPair(pair.Cert, pair.Key)
	check(t, err)
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		t.Run(mechanism, func(t *testing.T) {
			t.Parallel()
			d, _ := newDirectory(t)
			_, url := startKafka(t, kfake.TLS(&tls.Config{Certificates: []tls.Certificate{certificate}}), kfake.EnableSASL(), kfake.Superuser(mechanism, "u", secret))
			secure := "tls://" + *url
			k := add(t, d, "k", "kafka", Settings{URL: &secure, Topic: new("events"), SASL: &mechanism, Username: new("u"), Secret: new(secret)})
			failsWith(t, d.Test(t.Context(), k), "certificate")
			check(t, d.Test(t.Context(), update(t, d, "k", Settings{CA: new(string(pair.Cert))})))
			failsWith(t, d.Test(t.Context(), update(t, d, "k", Settings{Secret: new(secret + "!")})), "SASL")
		})
	}
}

// misaddressed makes a broker advertise another address than the one it listens on.
type misaddressed struct {
	net.Listener
	advertised net.Addr
}

func (l misaddressed) Addr() net.Addr { return l.advertised }

func TestKafkaDoesNotDialAdvertisedBroker(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	advertised, err := net.ResolveTCPAddr("tcp", bystander(t))
	check(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	startKafka(t, kfake.ListenFn(func(string, string) (net.Listener, error) { return misaddressed{l, advertised}, nil }))
	add(t, d, "k", "kafka", Settings{URL: new(l.Addr().String()), Topic: new("events")})
	failsWith(t, send(t, d, "k", "1"), `advertises "`+advertised.String()+`", which is not in the target's URL`)
}
