package target

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
)

// natsServer is a real nats-server on a loopback port.
type natsServer struct {
	t                     *testing.T
	program, dir, address string
	kill                  func()
}

func startNATS(t *testing.T, config string) *natsServer {
	t.Helper()
	program, err := exec.LookPath("nats-server")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/nats-server"); err != nil {
			t.Skip("SKIPPED: nats-server is not installed")
		}
	}
	s := &natsServer{t: t, program: program, dir: t.TempDir(), address: "127.0.0.1:-1"} // it picks the port
	s.start(config)
	return s
}

// start keeps the port and the data of the previous run.
func (s *natsServer) start(config string) {
	s.t.Helper()
	file, log := filepath.Join(s.dir, "nats.conf"), filepath.Join(s.t.TempDir(), "log")
	host, port, _ := net.SplitHostPort(s.address)
	check(s.t, os.WriteFile(file, fmt.Appendf(nil, "host: %s\nport: %s\njetstream {store_dir: %q}\n%s\n", host, port, s.dir, config), 0o600))
	cmd := exec.CommandContext(s.t.Context(), s.program, "-c", file, "-l", log)
	check(s.t, cmd.Start())
	s.kill = sync.OnceFunc(func() { cmd.Process.Kill(); cmd.Wait() })
	s.t.Cleanup(s.kill)
	testwait.For(s.t, "the server listens", func() error {
		text, _ := os.ReadFile(log)
		if !bytes.Contains(text, []byte("Server is ready")) {
			return fmt.Errorf("nats-server is not ready:\n%s", text)
		}
		_, rest, found := strings.Cut(string(text), "Listening for client connections on ")
		if s.address, _, _ = strings.Cut(rest, "\n"); !found {
			return errors.New("nats-server is not listening")
		}
		return nil
	})
}

func (s *natsServer) connect(options ...nats.Option) *nats.Conn {
	s.t.Helper()
	conn, err := nats.Connect(s.address, append(options, nats.NoReconnect(), nats.Timeout(time.Minute))...)
	check(s.t, err)
	s.t.Cleanup(conn.Close)
	return conn
}

func TestCoreNATS(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	d, _ := newDirectory(t)
	server := startNATS(t, fmt.Sprintf("max_payload: 1024\nauthorization {token: %q}", secret))
	subscriber := server.connect(nats.Token(secret))
	events, err := subscriber.SubscribeSync("storage.events")
	check(t, errors.Join(err, subscriber.Flush()))

	// Nothing listens on the first address.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, errors.Join(err, l.Close()))
	add(t, d, "n", "nats", Settings{URL: new(l.Addr().String() + "," + server.address), Subject: new("storage.events"), Secret: new(secret)})
	var wg sync.WaitGroup
	for i := range 16 {
		wg.Go(func() {
			if err := send(t, d, "n", fmt.Sprint(i)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	seen := map[string]bool{}
	for len(seen) < 16 {
		m, err := events.NextMsg(time.Minute)
		check(t, err)
		seen[string(m.Data)] = true
	}
	if err := send(t, d, "n", strings.Repeat("x", 1025)); !errors.Is(err, ErrRejected) {
		t.Errorf("a message that is too large: %v", err)
	}
	update(t, d, "n", Settings{URL: &server.address, Secret: new(secret + "!")})
	failsWith(t, send(t, d, "n", "x"), "Authorization Violation")
}

func TestNATSWithTLSAndPermissions(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	d, _ := newDirectory(t)
	pair := testcert.New(t, testcert.Life)
	cert, key := pair.Write(t, t.TempDir())
	server := startNATS(t, fmt.Sprintf("tls {cert_file: %q, key_file: %q, timeout: 30}\nauthorization {users: [{user: u, password: %q, permissions: {publish: allowed}}]}", cert, key, secret))
	add(t, d, "n", "nats", Settings{URL: new("tls://u:" + secret + "@" + server.address), Subject: new("allowed")})
	failsWith(t, send(t, d, "n", "x"), "certificate")
	update(t, d, "n", Settings{CA: new(string(pair.Cert))})
	check(t, send(t, d, "n", "x"))
	update(t, d, "n", Settings{Subject: new("denied")})
	for range 2 {
		failsWith(t, send(t, d, "n", "x"), "Permissions Violation")
	}

	server.kill()
	server.start("")
	failsWith(t, send(t, d, "n", "x"), "secure connection not available")
}

func TestJetStreamKeepsMessagesAcrossRestart(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	ctx := t.Context()
	d, _ := newDirectory(t)
	config := fmt.Sprintf("client_advertise: %q", bystander(t))
	server := startNATS(t, config)
	add(t, d, "n", "nats", Settings{URL: new(server.address), Subject: new("events"), JetStream: new(true)})
	failsWith(t, send(t, d, "n", "0"), "no JetStream stream")

	js, err := jetstream.New(server.connect())
	check(t, err)
	_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"events"}, MaxMsgSize: 100})
	check(t, err)
	check(t, send(t, d, "n", "1"))
	if err := send(t, d, "n", strings.Repeat("x", 101)); !errors.Is(err, ErrRejected) {
		t.Errorf("a message that is too large: %v", err)
	}

	server.kill()
	failsWith(t, send(t, d, "n", "lost"), "")
	failsWith(t, send(t, d, "n", "lost"), server.address)
	server.start(config)
	testwait.For(t, "delivery resumes", func() error { return send(t, d, "n", "2") })

	js, err = jetstream.New(server.connect())
	check(t, err)
	stream, err := js.Stream(ctx, "S")
	check(t, err)
	for i, want := range []string{"1", "2"} {
		m, err := stream.GetMsg(ctx, uint64(i+1))
		if check(t, err); string(m.Data) != want {
			t.Errorf("message %d is %q", i+1, m.Data)
		}
	}
}

// fakeNATS greets one client with info, and hangs up after answering its first PING.
func fakeNATS(t *testing.T, info string) *string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		conn, err := l.Accept()
		if l.Close(); err != nil {
			return
		}
		defer conn.Close()
		fmt.Fprintf(conn, "INFO %s\r\n", info)
		conn.Read(make([]byte, 4096))
		fmt.Fprint(conn, "PONG\r\n")
	}()
	return new(l.Addr().String())
}

func TestNATSDoesNotDialAdvertisedServer(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	url := fakeNATS(t, fmt.Sprintf(`{"max_payload":1024,"proto":1,"connect_urls":[%q]}`, bystander(t)))
	add(t, d, "n", "nats", Settings{URL: url, Subject: new("events")})
	failsWith(t, send(t, d, "n", "x"), "")
	failsWith(t, send(t, d, "n", "x"), *url)
}

// Not parallel: the client library needs much of its connect timeout to read a line of 4 MiB.
func TestNATSResponseIsLimited(t *testing.T) {
	d, _ := newDirectory(t)
	add(t, d, "n", "nats", Settings{URL: fakeNATS(t, strings.Repeat(" ", 2*maxBrokerResponse)), Subject: new("events")})
	failsWith(t, send(t, d, "n", "x"), "more than 4 MiB")
}
