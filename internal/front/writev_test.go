package front

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// The client pauses in the middle of a WriteBuffers call for longer than the write deadline, so the write must
// resume at the right byte. All requests share one connection.
func TestBuffersArriveInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body := bytes.Repeat([]byte("0123456"), 10_000)
		client := serveOne(t, func(w http.ResponseWriter, r *http.Request) {
			a := NewAnswer(w, r)
			if r.URL.Path == "/sized" {
				a.Header().Set("Content-Length", strconv.Itoa(len(body)))
			}
			a.WriteHeader(http.StatusOK)
			for batch := range slices.Chunk(body, 30_000) {
				if n, err := a.WriteBuffers(slices.Collect(slices.Chunk(batch, 7001))); err != nil || n != len(batch) {
					t.Errorf("wrote %d of %d bytes: %v", n, len(batch), err)
				}
			}
			if a.Sent != int64(len(body)) {
				t.Errorf("%d bytes are counted, want %d", a.Sent, len(body))
			}
		})
		in := bufio.NewReader(client)
		for _, path := range []string{"/sized", "/chunked", "/sized"} {
			io.WriteString(client, "GET "+path+" HTTP/1.1\r\nHost: h\r\n\r\n")
			resp, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Fatal(err)
			}
			var got bytes.Buffer
			for err == nil {
				time.Sleep(2 * paceStep)
				_, err = io.CopyN(&got, resp.Body, 5000)
			}
			resp.Body.Close()
			if !bytes.Equal(got.Bytes(), body) {
				t.Errorf("%s: got %d other bytes: %v", path, got.Len(), err)
			}
		}
	})
}

func TestWriteBuffersFailsIfTheClientStopsReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		abandoned := make(chan bool, 1)
		client := serveOne(t, func(w http.ResponseWriter, r *http.Request) {
			a := NewAnswer(w, r)
			a.Header().Set("Content-Length", strconv.Itoa(2<<20))
			_, err := a.WriteBuffers([][]byte{make([]byte, 1<<20), make([]byte, 1<<20)})
			abandoned <- err != nil && a.Abandoned()
		})
		io.WriteString(client, "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
		if _, err := io.CopyN(io.Discard, client, 100_000); err != nil {
			t.Fatal(err)
		}
		if !<-abandoned {
			t.Error("a client that stopped reading took 2 MiB")
		}
	})
}
