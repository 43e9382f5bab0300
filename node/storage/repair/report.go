package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/metadata"
)

// causes counts the chunks that a healing pass wrote, by the reason why the drive lacked them. The field `lost`
// counts chunks that the drive once had, and that went missing or were damaged. Only those indicate a fault of the
// drive.
type causes struct {
	moved     int // the chunk's slot was reassigned to this drive
	unwritten int // the upload was acknowledged although this chunk had not been stored
	lost      int
}

func (c *causes) count(s healItem, how outcome) {
	switch {
	case s.moved || how == copied:
		c.moved++
	case !s.part.Layout.IsDurable(s.index):
		c.unwritten++
	default:
		c.lost++
	}
}

// String describes the counts for the event that reports the pass.
func (c causes) String() string {
	var texts []string
	add := func(n int, format string) {
		if n == 1 {
			texts = append(texts, fmt.Sprintf(format, "1 chunk"))
		} else if n > 1 {
			texts = append(texts, fmt.Sprintf(format, fmt.Sprint(n, " chunks")))
		}
	}
	add(c.lost, "missing or damaged: rebuilt %s")
	add(c.unwritten, "not written during the upload: added %s")
	add(c.moved, "slots assigned to this drive: received %s")
	return strings.Join(texts, "; ")
}

// levelOf returns the log level for a failure of background work that will be retried. The level is Warn, except
// for an unreachable drive, an unavailable registry or a canceled context. An outage is logged where it is
// detected, so each task that it delays logs only at level Info.
func levelOf(err error) slog.Level {
	for _, delay := range []error{metadata.ErrUnavailable, chunkstore.ErrUnavailable, context.Canceled} {
		if errors.Is(err, delay) {
			return slog.LevelInfo
		}
	}
	return slog.LevelWarn
}
