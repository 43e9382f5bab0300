package front

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testpipe"
)

type writeCounter struct {
	net.Conn
	writes atomic.Int64
}

func (c *writeCounter) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// All requests share one connection, so a byte that is left in the gather buffer would also corrupt the next
// response.
func TestGatheredResponsesArriveWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		content := strings.Repeat("0123456", maxGathered)
		client, theirs := net.Pipe()
		defer client.Close()
		counter, ln := &writeCounter{Conn: theirs}, make(testpipe.Listener, 1)
		ln <- counter
		s := &http.Server{ConnContext: ConnContext, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var size, piece, padding int
			if _, err := fmt.Sscanf(r.URL.Path, "/%d/%d/%d", &size, &piece, &padding); err != nil {
				panic(http.ErrAbortHandler)
			}
			a := NewAnswer(w, r)
			a.Header().Set("Content-Length", strconv.Itoa(size))
			a.Header().Set("Padding", content[:padding])
			a.Gather(int64(size))
			a.WriteHeader(http.StatusOK)
			for at := 0; at < size; at += piece {
				if text := []byte(content[at:min(at+piece, size)]); r.URL.RawQuery == "buffers" {
					a.WriteBuffers([][]byte{text[:len(text)/2], text[len(text)/2:]})
				} else {
					a.Write(text)
				}
				if r.URL.RawQuery == "abort" {
					panic(http.ErrAbortHandler)
				}
			}
		})}
		go s.Serve(NewListener(ln, time.Minute, NewPlaces(), nil))
		defer s.Close()
		in := bufio.NewReader(client)
		fetch := func(method, target string) (string, error) {
			fmt.Fprintf(client, "%s %s HTTP/1.1\r\nHost: h\r\n\r\n", method, target)
			resp, err := http.ReadResponse(in, &http.Request{Method: method})
			if err != nil {
				return "", err
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			return string(body), err
		}

		for _, size := range []int{0, minGathered - 1, minGathered, minGathered + 1, 2 * minGathered, maxGathered, maxGathered + 1} {
			for _, piece := range []int{100, minGathered, maxGathered} {
				for _, padding := range []int{0, 300, 2 * maxGathered} {
					target := fmt.Sprintf("/%d/%d/%d", size, piece, padding)
					if _, err := fetch(http.MethodHead, target); err != nil {
						t.Fatalf("HEAD %s: %v", target, err)
					}
					if got, err := fetch(http.MethodGet, target+"?buffers"); err != nil || got != content[:size] {
						t.Fatalf("GET %s with WriteBuffers: %d bytes, %v", target, len(got), err)
					}
					before := counter.writes.Load()
					if body, err := fetch(http.MethodGet, target); err != nil || body != content[:size] {
						t.Fatalf("GET %s: %d bytes, %v", target, len(body), err)
					}
					gathered := size >= minGathered && size <= maxGathered && piece >= size && padding < minGathered
					if writes := counter.writes.Load() - before; gathered && writes != 1 {
						t.Errorf("GET %s took %d writes, want 1", target, writes)
					}
				}
			}
		}
		if _, err := fetch(http.MethodGet, "/10000/5000/0?abort"); err == nil {
			t.Error("an aborted response looks complete")
		}
	})
}
