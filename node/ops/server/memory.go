package server

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/node/admin"
)

// reserved waits for the memory that a route declares, and keeps it until the response is sent.
func (h *handler) reserved(route *admin.Route, next http.Handler) http.Handler {
	if h.cfg.Memory == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		need := route.Memory(r, h.cfg.TableMemory)
		if need == 0 {
			next.ServeHTTP(w, r)
			return
		}
		actor := admin.ActorOf(r.Context())
		address, _ := netip.ParseAddr(actor.Address) // callers without one count as one client
		client := shares.Client{User: cmp.Or(actor.User.ID, "admin token "+actor.Token), Address: address}
		release, err := h.cfg.Memory.ReserveBulk(front.NewBody(r, 0).Share(r.Context(), client, h.cfg.Memory, h.log), need)
		if err != nil {
			h.writeError(w, r, fmt.Errorf("%w: no memory is free for this request; try again: %w", admin.ErrUnavailable, err))
			return
		}
		defer release()
		if actor.User.ID == "" { // the console's listener disconnects slow clients itself
			conn := http.NewResponseController(w)
			if r.ContentLength != 0 {
				_ = conn.SetReadDeadline(time.Now().Add(streamStall)) // net/http clears it at the end of the body
			}
			w = impatientWriter{w, conn}
		}
		next.ServeHTTP(w, r)
	})
}

// impatientWriter disconnects a client that stops reading, because other requests wait for its memory.
type impatientWriter struct {
	http.ResponseWriter
	conn *http.ResponseController
}

func (w impatientWriter) Write(p []byte) (written int, _ error) {
	const pieceSize, pieceTime = 256 << 10, 30 * time.Second
	for piece := range slices.Chunk(p, pieceSize) {
		_ = w.conn.SetWriteDeadline(time.Now().Add(pieceTime)) // net/http clears it after the response
		n, err := w.ResponseWriter.Write(piece)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}
