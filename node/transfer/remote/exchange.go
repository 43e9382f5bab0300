package remote

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/partstore/partstore/node/transfer/inflight"
)

// exchange is one request with its response. Its watchdog runs only while the store is being waited
// for, so a transfer may take any time, and a slow caller is not mistaken for a stalled store.
type exchange struct {
	ctx      context.Context
	cancel   context.CancelCauseFunc
	watchdog *time.Timer
	stall    time.Duration
	window   *inflight.Window // measures the throughput; may be nil

	reading sync.Mutex // held while the request's body is read
}

func newExchange(ctx context.Context, stall time.Duration) *exchange {
	x := &exchange{stall: stall, window: inflight.Of(ctx)}
	x.ctx, x.cancel = context.WithCancelCause(ctx)
	x.watchdog = time.AfterFunc(stall, func() { x.cancel(ErrStalled) })
	return x
}

// end returns when the transport can no longer read the request's body.
func (x *exchange) end() {
	x.cancel(nil)
	x.reading.Lock()
	defer x.reading.Unlock()
	x.watchdog.Stop()
}

// explain replaces the error that the watchdog caused by ErrStalled.
func (x *exchange) explain(err error) error {
	if err != nil && err != io.EOF && errors.Is(context.Cause(x.ctx), ErrStalled) {
		return ErrStalled
	}
	return err
}

// upload is the body of a request.
type upload struct {
	*exchange
	body  io.Reader
	pacer throttle
}

func (u *upload) Read(p []byte) (int, error) {
	u.reading.Lock()
	defer u.reading.Unlock()
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	u.watchdog.Stop()
	defer u.watchdog.Reset(u.stall)
	n, err := u.body.Read(u.pacer.Portion(p))
	u.pacer.Spend(u.ctx, n)
	u.window.Moved(n)
	return n, err
}

// download is the body of a response.
type download struct {
	*exchange
	body  io.ReadCloser
	pacer throttle
}

func (d *download) Read(p []byte) (int, error) {
	d.watchdog.Reset(d.stall)
	n, err := d.body.Read(d.pacer.Portion(p))
	d.watchdog.Stop()
	d.pacer.Spend(d.ctx, n)
	d.window.Moved(n)
	return n, d.explain(err)
}

func (d *download) Close() error {
	defer d.end()
	return d.body.Close()
}
