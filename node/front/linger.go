package front

import (
	"net/http"
	"strings"
	"time"
)

// Limits on how much of a request body is read and discarded after an error response. Some clients send the whole
// body before they read, and would otherwise never see the response.
const (
	lingerBytes     = 64 << 20
	userLingerBytes = 6 << 30 // for an authenticated client: a 5 GiB part plus encoding overhead
	// lingerTime limits the total time spent discarding. For an authenticated client, the limit grows by one
	// second for every minSpeed bytes that it sends.
	lingerTime = 5 * time.Second
	// expectTime is how long to wait for the first body bytes from a client that asked for "100 Continue". Such a
	// client may have timed out and begun to send before the error response reached it.
	expectTime = time.Second
	// smallRest is an amount of unread body that net/http discards on its own.
	smallRest = 128 << 10
)

// Leave responds to a request whose body will not be used, by calling respond to write the response. If too much of
// the body is unread for net/http to discard, Leave then reads and discards it for a limited time. Closing the
// connection while the client is still sending would reset it, and the client could lose the response.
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
		a.delivered = !a.Abandoned() // a later disconnect does not count as abandoning the request
	}
	first := lingerTime
	if expects && b.read == 0 {
		first = expectTime
	}
	b.discard(rc, first)
}

// discard reads and drops the rest of the body, within the limits above. It gives up if the first data does not
// arrive within the given duration.
func (b *Body) discard(rc *http.ResponseController, first time.Duration) {
	limit := int64(lingerBytes)
	if b.authenticated {
		limit = userLingerBytes
	}
	began, buf := time.Now(), make([]byte, 16<<10)
	for read, allowed := int64(0), first; read < limit && rc.SetReadDeadline(began.Add(allowed)) == nil; {
		n, err := b.r.Body.Read(buf)
		if err != nil {
			return
		}
		if read, allowed = read+int64(n), lingerTime; b.authenticated {
			allowed += time.Duration(read) * (time.Second / minSpeed)
		}
	}
}
