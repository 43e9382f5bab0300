package metadata

import "time"

// On a slow drive, concurrent writers settle into small groups that take turns, and each group pays
// for its own seeks. A short wait for the writers that were just answered merges the groups.

const (
	// A drive is slow if none of its recent appends was faster than slowDriveAppend.
	slowDriveAppend = 4 * time.Millisecond

	// A batch waits for at most gatherAppends times the fastest of them, and at most maxGather.
	gatherAppends = 3
	maxGather     = 50 * time.Millisecond
)

// gatherTime is how long after one batch the next may wait for more commands.
func (p *pace) gatherTime() time.Duration {
	fastest := p.fastest()
	if fastest < slowDriveAppend {
		return 0
	}
	return min(gatherAppends*fastest, maxGather)
}

// gather waits until as many commands are queued as were pending at once during the previous batch,
// or until the deadline. A single writer therefore never waits.
func (p *packer) gather(deadline time.Time) {
	wait := time.Until(deadline)
	if wait <= 0 {
		return
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for p.expectsMore() {
		select {
		case <-p.arrived:
		case <-timer.C:
			return
		case <-p.ctx.Done():
			return
		}
	}
}

// enoughCommands share an append so well that more are not worth waiting for.
const enoughCommands = 64

func (p *packer) expectsMore() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) < min(p.peak, enoughCommands)
}
