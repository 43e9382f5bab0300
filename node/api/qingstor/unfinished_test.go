package qingstor

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/test/testpipe"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// piped is the dialect over pipes, with the clock of the test.
type piped struct {
	memory *shares.Pool
	log    strings.Builder
	conns  chan net.Conn
}

func newPiped(t *testing.T, memory int64) *piped {
	s := &piped{memory: shares.New(memory), conns: make(chan net.Conn)}
	store := newTestStore(t)
	if err := store.CreateBucket(t.Context(), metadata.Bucket{Name: testBucket, Owner: testOwner, Created: testNow}); err != nil {
		t.Fatal(err)
	}
	server := &http.Server{ConnContext: front.ConnContext, Handler: NewHandler(Config{
		Registry: store, Objects: store.service(Settings{}, time.Now, object.Limits{}), Keys: testKeys, Memory: s.memory, Now: func() time.Time { return testNow },
		Logger: slog.New(slog.NewTextHandler(&s.log, nil)),
	})}
	done := make(chan error)
	go func() {
		done <- server.Serve(front.NewListener(testpipe.Listener(s.conns), time.Hour, front.NewPlaces(), nil))
	}()
	t.Cleanup(func() {
		server.Close()
		<-done
		time.Sleep(time.Second) // net/http lingers over a connection whose body is unread
	})
	return s
}

// send sends a text and returns the connection, and where the answer will be.
func (s *piped) send(t *testing.T, text string) (net.Conn, chan answer) {
	ours, theirs := net.Pipe()
	t.Cleanup(func() { ours.Close() })
	s.conns <- theirs
	answers := make(chan answer, 1)
	go func() {
		a, err := readAnswer(bufio.NewReader(ours), "POST")
		if err == nil {
			answers <- a
		}
		close(answers)
	}()
	if _, err := io.WriteString(ours, text); err != nil {
		t.Error(err)
	}
	synctest.Wait()
	return ours, answers
}

// bodies are requests whose bodies the node keeps in memory until they are whole.
func bodies(size int) map[string]request {
	key := strings.Repeat("k", size)
	return map[string]request{
		"a form":         formRequest("x", key, "key", "k"),
		"a multi-delete": {method: "POST", target: "/mybucket?delete", body: key, header: []string{"Content-MD5: " + strings.Repeat("0", 32)}},
		"a policy":       {method: "PUT", target: "/mybucket?policy", body: key},
		"a cname":        {method: "PUT", target: "/mybucket?cname", body: key},
	}
}

// A buffered body is charged for the bytes received, not for its declared length.
func TestUnfinishedBodiesAreCounted(t *testing.T) {
	for name, r := range bodies(15 << 10) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const all, sent = 1 << 20, 10 << 10
				s := newPiped(t, all)
				text := r.with(func(r *request) { r.unsigned = false }).text()
				head := strings.Index(text, "\r\n\r\n") + 4
				conn, _ := s.send(t, text[:head+1])
				if held := all - s.memory.Free(); held == 0 || held > 16<<10 {
					t.Errorf("a byte of a body holds %d bytes", held)
				}
				if _, err := io.WriteString(conn, text[head+1:][:sent]); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if held := all - s.memory.Free(); held < sent || held > 4*sent {
					t.Errorf("%d bytes of a body hold %d", sent, held)
				}
				conn.Close()
				synctest.Wait()
				if free := s.memory.Free(); free != all {
					t.Errorf("%d bytes are held for a client that is gone", all-free)
				}
			})
		})
	}
}

// Unfinished bodies keep their memory until another request needs it. Then just enough of their clients are told to
// retry, and one line is logged.
func TestUnfinishedBodiesGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPiped(t, 4<<20)
		long := bodies(400 << 10)["a multi-delete"]
		text := long.text()
		var slow []chan answer
		for range 3 {
			_, answers := s.send(t, text[:len(text)-1])
			slow = append(slow, answers)
		}
		time.Sleep(time.Minute)
		if s.memory.Free() != 1<<20 {
			t.Fatalf("%d bytes are free, want 1 MiB", s.memory.Free())
		}
		began := time.Now()
		_, answers := s.send(t, long.with(func(r *request) { r.accessKey = otherKey }).text())
		if a := <-answers; a.status != 400 || a.code() != "bad_digest" || time.Since(began) > time.Second { // as far as memory goes, it is served
			t.Errorf("another client hears %v after %v", a, time.Since(began))
		}
		cut := 0
		for _, answers := range slow {
			select {
			case a := <-answers:
				if cut++; a.status != 503 || a.header.Get("Retry-After") == "" || !a.closes {
					t.Errorf("a client that was cut off hears %v", a)
				}
			default:
			}
		}
		if lines := strings.Count(s.log.String(), "disconnected a slow client"); cut != 1 || lines != 1 {
			t.Errorf("%d clients were cut off and %d lines logged, want 1:\n%s", cut, lines, &s.log)
		}
	})
}
