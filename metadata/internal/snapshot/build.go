package snapshot

import (
	"cmp"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// writeStall holds a value while a write waits for a flush or a compaction. Pebble cannot cancel that wait. Taking the
// value abandons the write: it then blocks permanently, even if the stall ends.
type writeStall chan struct{}

func (w writeStall) begin(pebble.WriteStallBeginInfo) { w <- struct{}{} }
func (w writeStall) end()                             { <-w }

// building reports whether Build has opened the State.
func (s *State) building() bool { return s.cfg.stall != nil }

// Build opens a State for a restore or a recovery, passes it to fill, and closes it. Any disk fault in the database's
// background work ends the build, because fill could otherwise wait forever for a flush.
//
// When Build returns, fill has either returned or is blocked permanently, so the caller may reuse its files.
func Build(cfg StateConfig, fill func(*State) error) (err error) {
	cfg.stall = make(writeStall, 1)
	s, err := OpenState(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()

	result := make(chan error, 1)
	go func() {
		defer close(result) // a fatal error can end this goroutine
		result <- fill(s)
	}()
	select {
	case err = <-result:
	case <-s.alive.Done():
		select {
		case err = <-result:
		case <-cfg.stall:
		}
	}
	return cmp.Or(context.Cause(s.alive), err)
}
