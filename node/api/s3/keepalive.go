package s3

import (
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tick"
)

// A copy can take longer than its client waits for a response. As at Amazon, it then gets status 200
// and white space, and its result or error follows in the body.
const (
	// The interval follows the queue's timeout, which is set below that of the clients.
	minKeepAlive, maxKeepAlive = time.Second, 10 * time.Second
	// The ID of a new version is known only at the end, so it cannot be in a header that is sent early.
	// Such a copy is silent for this many intervals, which is less than most clients wait.
	versionedIntervals = 4
)

// keepAlive runs a copy, and begins the response if that takes more than so many intervals. copy must not
// use the response. early sets the headers that are known before the end.
func (c *call) keepAlive(ctx context.Context, intervals int, early func(http.Header), copy func(context.Context) error) error {
	if c.console != nil { // it relies on the status
		return copy(ctx)
	}
	running, stop := context.WithCancel(ctx)
	var sender sync.WaitGroup
	defer sender.Wait()
	defer stop()
	sender.Go(func() {
		interval := min(max(c.Memory.Timeout()/(versionedIntervals+1), minKeepAlive), maxKeepAlive)
		if tick.Sleep(running, time.Duration(intervals)*interval) != nil {
			return
		}
		c.keptAlive = true
		early(c.w.Header())
		c.w.Header().Set("Content-Type", xmlType)
		c.w.WriteHeader(http.StatusOK)
		for text := xml.Header; ; text = " " {
			_, err := io.WriteString(c.w, text)
			if err != nil || http.NewResponseController(c.w).Flush() != nil || tick.Sleep(running, interval) != nil {
				return
			}
		}
	})
	return copy(shares.Patient(ctx))
}

// finishKeptAlive ends a response that keepAlive has begun.
func (c *call) finishKeptAlive(document any) error {
	if version := c.w.Header().Get(versionHeader); version != "" {
		c.w.Header().Set(http.TrailerPrefix+versionHeader, version)
	}
	return xml.NewEncoder(c.w).Encode(document)
}
