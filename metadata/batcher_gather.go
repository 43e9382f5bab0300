package metadata

import "time"

// This file lets a batcher wait briefly for more commands on a slow drive.
//
// Each batch costs one log append. Without a wait, concurrent writers form small groups that take turns: one
// group's commands are queued while the other group's batch is written. Waiting for the next commands of the
// writers that just got their responses merges the groups, so fewer appends are needed. See DESIGN.md, "Sharing
// appends".

const (
	// A drive is slow if none of its recent appends was faster than slowDriveAppend.
	slowDriveAppend = 4 * time.Millisecond

	// A batch waits for at most gatherAppends times the fastest recent append, and at most maxGather.
	gatherAppends = 3
	maxGather     = 50 * time.Millisecond
)

// gatherTime returns how long the next batch may wait for more commands after the previous batch has finished.
func (p *appendLatency) gatherTime() time.Duration {
	fastest := p.fastest()
	if fastest < slowDriveAppend {
		return 0
	}
	return min(gatherAppends*fastest, maxGather)
}

// gather waits until as many commands are queued as were pending at once during the previous batch,
// or until the deadline. A single writer therefore never waits.
func (p *batcher) gather(deadline time.Time) {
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

// enoughCommands is the batch size above which waiting for more commands saves too little.
const enoughCommands = 64

func (p *batcher) expectsMore() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) < min(p.peak, enoughCommands)
}
