package front

import (
	"net/http"
	"strings"
	"time"
)

// Limits of what is read and discarded after an error, so that a client that sends everything before
// it listens still gets the response.
const (
	lingerBytes     = 64 << 20
	userLingerBytes = 6 << 30 // of an authenticated client: the largest part, with its framing
	// lingerTime is how long the client may pause. An authenticated one earns more time by sending.
	lingerTime = 5 * time.Second
	// expectTime is how long to wait for the first bytes of a client that has asked for "100 Continue".
	// It may have stopped waiting before the response reached it.
	expectTime = time.Second
	// smallRest is what net/http discards by itself.
	smallRest = 128 << 10
)

// Leave answers a request whose body will not be used. A rest too long for
// net/http to swallow is read on after the answer, for a while: closing the
// connection under a client that is still sending would cost it the answer.
func (b *Body) Leave(w http.ResponseWriter, answer func()) {
	expects := strings.EqualFold(b.r.Header.Get("Expect"), "100-continue")
	small := b.announced >= 0 && b.announced-b.read <= smallRest && !expects
	rc := http.NewResponseController(w)
	if b.r.ProtoMajor != 1 || b.ended || small || rc.EnableFullDuplex() != nil {
		answer()
		return
	}
	w.Header().Set("Connection", "close")
	answer()
	if rc.Flush() != nil {
		return
	}
	if a, ok := w.(*Answer); ok {
		a.delivered = !a.Abandoned() // the client is expected to hang up now
	}
	first := lingerTime
	if expects && b.read == 0 {
		first = expectTime
	}
	b.discard(rc, first)
}

// discard reads the rest of the body, if it begins within first.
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
			allowed += time.Duration(read) * (time.Second / leastSpeed)
		}
	}
}
