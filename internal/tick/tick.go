// Package tick has the timers of background work. It aligns the periodic timers of a process so that
// they fire together, because wake-ups account for most of an idle node's CPU time.
package tick

import "time"

// epoch is when intervals of this process began.
var epoch = time.Now()

// EndOf ends with the interval that it is now.
func EndOf(interval time.Duration) <-chan time.Time { return time.After(Left(interval)) }

// Left is what is left of the interval that it is now.
func Left(interval time.Duration) time.Duration {
	began := time.Since(epoch)
	if began < 0 { // a test's own time, which is to be the same in each run
		began = time.Duration(time.Now().UnixNano())
	}
	return interval - began%interval
}

// Wake tells the worker that receives from c to run before its next interval. It never blocks: c has
// a buffer of one, so wake-ups that the worker has not yet seen count as one.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
