package shares

import "context"

// freeBulk is the largest amount that ReserveBulk grants without counting it.
const freeBulk = 256 << 10

// ReserveBulk waits for n bytes for a request that may need more than the whole pool, such as the listing of a table. These
// requests first queue among themselves, for a quarter of the pool, so that they never delay other requests for long. One
// that needs more than this quarter takes all of it, and therefore runs alone. The error wraps ErrBusy or is ctx.Err().
func (p *Pool) ReserveBulk(ctx context.Context, n int64) (release func(), err error) {
	if n <= freeBulk {
		return func() {}, nil
	}
	n = min(n, p.bulk.total)
	turn, lease := p.bulk.Lease(ctx), p.LeaseFor(ctx, bulk)
	release = func() { lease.Release(); turn.Release() }
	if err = turn.Queue(Patient(ctx), n); err == nil {
		err = lease.Queue(ctx, n)
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}
