package front

import (
	"io"
	"net/http"
	"strings"
	"time"
)

// Limits on how much of a request body is read and discarded after an error response. Some clients send the whole
// body before they read the response. If the node closed the connection at once, they would never see the error.
const (
	lingerBytes     = 64 << 20
	userLingerBytes = 6 << 30 // replaces lingerBytes for an authenticated client; enough for a 5 GiB part plus encoding overhead
	// lingerTime limits the total time spent discarding. For an authenticated client, the limit grows by one
	// second for every minSpeed bytes that the client sends. minSpeed is the slowest acceptable speed of a client,
	// in bytes per second.
	lingerTime = 5 * time.Second
	// expectTime is how long to wait for the first body bytes from a client that sent "Expect: 100-continue". Such
	// a client normally sends no body after an error response. However, it may have given up waiting for "100
	// Continue", and started to send the body before the error response arrived.
	expectTime = time.Second
	// smallRest is the largest unread remainder of a body that Leave does not discard itself, because net/http
	// will discard it.
	smallRest = 128 << 10
)

// Leave responds to a request whose body will not be used. It calls the function `respond` to write the response.
// Leave then reads and discards the rest of the body for a limited time, because closing the connection while the
// client is still sending would reset the connection, and the client could lose the response.
//
// Leave only responds, and discards nothing, in these cases:
//
//   - The body has ended.
//   - At most smallRest bytes are known to remain, and the client did not send "Expect: 100-continue".
//   - The request is not HTTP/1.x, or w does not allow reading the body after the response has been written.
func (b *Body) Leave(w http.ResponseWriter, respond func()) {
	expects := strings.EqualFold(b.r.Header.Get("Expect"), "100-continue")
	small := b.announced >= 0 && b.announced-b.read <= smallRest && !expects
	rc := http.NewResponseController(w)
	if b.r.ProtoMajor != 1 || b.ended || small || rc.EnableFullDuplex() != nil {
		respond()
		return
	}
	w.Header().Set("Connection", "close")
	respond()
	if rc.Flush() != nil {
		return
	}
	if a, ok := w.(*Answer); ok {
		a.delivered = !a.Abandoned() // the response has been sent, so logs must not report a later disconnect as a cancelled request
	}
	if c, ok := b.r.Context().Value(framedKey{}).(*framedConn); ok && expects && b.read == 0 {
		// net/http closes a body that it has not asked for, although the client may be sending it.
		b.discard(rc, encodedBody{c}, expectTime)
		_ = rc.SetReadDeadline(time.Now()) // so that net/http does not wait for those bytes; it closes the connection in any case
		return
	}
	b.discard(rc, b.r.Body, lingerTime)
}

// encodedBody reads what is left of the current request's body directly from the connection.
type encodedBody struct{ conn *framedConn }

func (e encodedBody) Read(p []byte) (int, error) {
	if !e.conn.framing.inBody() {
		return 0, io.EOF
	}
	return e.conn.Read(p)
}

// discard reads and drops the rest of the body, within the limits at the top of this file. The argument `first` is
// how long it waits for the first bytes.
func (b *Body) discard(rc *http.ResponseController, rest io.Reader, first time.Duration) {
	limit := int64(lingerBytes)
	if b.authenticated {
		limit = userLingerBytes
	}
	began, buf := time.Now(), make([]byte, 16<<10)
	for read, allowed := int64(0), first; read < limit && rc.SetReadDeadline(began.Add(allowed)) == nil; {
		n, err := rest.Read(buf)
		if err != nil {
			return
		}
		if read, allowed = read+int64(n), lingerTime; b.authenticated {
			allowed += time.Duration(read) * (time.Second / minSpeed)
		}
	}
}
