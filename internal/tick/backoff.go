package tick

import "time"

// Backoff describes pauses between attempts that start at First and double up to Max. It has no state: the caller
// keeps either the last pause or the number of retries.
type Backoff struct {
	First, Max time.Duration
}

// Next returns the pause that follows last. Pass zero for the first pause.
func (b Backoff) Next(last time.Duration) time.Duration {
	return min(max(2*last, b.First), b.Max)
}

// Pause returns the pause after the given number of retries. Pass zero for the first pause.
func (b Backoff) Pause(retries int) time.Duration {
	pause := b.Next(0)
	for ; retries > 0 && pause < b.Max; retries-- {
		pause = b.Next(pause)
	}
	return pause
}
