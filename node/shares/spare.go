package shares

// Spare lends the part of a pool that no client needs at the moment. It is safe for concurrent use.
type Spare struct{ lease Lease }

// Spare returns a Spare that lends from p. Use it for optional buffers that only improve speed.
func (p *Pool) Spare() *Spare {
	return &Spare{Lease{pool: p, client: account{Client: Client{User: "(spare)"}, use: Writing}}}
}

// Borrow takes n from the pool if the queue is empty and a third of the pool stays free. It reports whether it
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

// Short reports whether borrowers should return what they have. That is the case if clients are waiting, or if
// little more than a quarter of the pool is free, at which point clients may have to wait.
func (s *Spare) Short() bool {
	p := s.lease.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiting) > 0 || p.free < p.total/4+p.total/32
}
