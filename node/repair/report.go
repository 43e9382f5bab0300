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

// causes counts the chunks that a healing pass wrote, by the reason why the drive lacked them. Only lost chunks
// indicate a fault of the drive.
type causes struct {
	moved     int // the chunk's slot was reassigned to this drive
	unwritten int // the upload was acknowledged without the chunk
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

// levelOf returns the log level for a failure of background work that will be retried. An offline
// node or a missing leader is logged where it is detected, not again by each task that it delays.
func levelOf(err error) slog.Level {
	for _, delay := range []error{metadata.ErrUnavailable, chunkstore.ErrUnavailable, context.Canceled} {
		if errors.Is(err, delay) {
			return slog.LevelInfo
		}
	}
	return slog.LevelWarn
}
