package metadata

import "time"

// This file lets a batcher, which combines concurrent commands into one Raft log entry, wait briefly for more
// commands if the drive is slow.
//
// Each batch costs one log append. Without a wait, concurrent writers split into groups that take turns: one
// group's commands are queued while the other group's batch is written. A writer usually sends its next command
// soon after it gets a response. If the batcher waits for those commands, both groups end up in one batch, and
// fewer appends are needed. See DESIGN.md, "Sharing appends".

const (
	// A drive is slow if none of its recent appends was faster than slowDriveAppend.
	slowDriveAppend = 4 * time.Millisecond

	// A batch waits for at most gatherAppends times the duration of the fastest recent append, and never longer
	// than maxGather.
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

// gather waits until p.peak commands are queued, or until the deadline. p.peak estimates the number of concurrent
// writers: it is the largest number of commands that awaited their outcome at the same time since the previous
// batch was taken from the queue. With a single writer, p.peak is 1, so the writer's command is not delayed.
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

// enoughCommands is the queue length at which gather stops waiting, even if it expects more commands. A larger
// batch would save too few appends to justify the delay.
const enoughCommands = 64

func (p *batcher) expectsMore() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) < min(p.peak, enoughCommands)
}
