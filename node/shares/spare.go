package shares

// Spare lends the part of a pool that no client needs at the moment. It is safe for concurrent use.
type Spare struct{ lease Lease }

// Spare returns a lender for buffers that only make the node faster.
func (p *Pool) Spare() *Spare {
	return &Spare{Lease{pool: p, client: account{Client: Client{User: "(spare)"}, use: Writing}}}
}

// Borrow takes n if nobody is waiting and a third of the pool stays free.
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

// Short reports whether clients are waiting, or are close to the last quarter, where they have to.
func (s *Spare) Short() bool {
	p := s.lease.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiting) > 0 || p.free < p.total/4+p.total/32
}
