package shares

// Spare lends out the capacity of a Pool, such as the node's memory for requests, while no client needs it. It is
// safe for concurrent use.
type Spare struct{ lease Lease }

// Spare returns a Spare that lends from p. Use it for optional buffers that only improve speed.
func (p *Pool) Spare() *Spare {
	return &Spare{Lease{pool: p, client: account{Client: Client{User: "(spare)"}, use: Writing}}}
}

// Borrow takes n from the pool if no request is waiting and a third of the pool stays free. It reports whether it
// did.
func (s *Spare) Borrow(n int64) bool {
	p := s.lease.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) > 0 || p.free-n < p.total/3 {
		return false
	}
	p.move(&s.lease, n)
	return true
}

// Return gives n back.
func (s *Spare) Return(n int64) { s.lease.Return(n) }

// Short reports whether borrowers should return what they have. That is the case if requests are waiting, or if
// less than 9/32 of the pool is free. The pool starts to make requests wait when only a quarter (8/32) is free, so
// the threshold is slightly higher, to get the capacity back before that.
func (s *Spare) Short() bool {
	p := s.lease.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiting) > 0 || p.free < p.total/4+p.total/32
}
