package metadata

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"github.com/hashicorp/go-hclog"
)

// newRaftLogger returns a logger for hashicorp/raft that passes the library's messages to log, with reduced
// severity. The library's info messages are routine and become debug messages. Its warnings and errors become info
// messages, because they report conditions that the library handles itself, such as an unresponsive peer or a
// postponed snapshot. The important events are logged elsewhere: Raft.becomeReady logs a new leader, and Raft.fail
// logs damage.
func newRaftLogger(log *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	l.RegisterSink(raftSink{log.With("component", "raft")})
	return l
}

// raftKeys renames the library's attribute keys that collide with keys of this project's log lines, or that this
// project spells differently.
var raftKeys = map[string]string{"node": "server", "time": "elapsed", "error": "err", "backoff time": "backoff"}

type raftSink struct{ log *slog.Logger }

// Accept implements hclog.SinkAdapter.
func (s raftSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	if level >= hclog.Warn {
		to = slog.LevelInfo
	}
	ctx := context.Background()
	if !s.log.Enabled(ctx, to) {
		return
	}
	args = slices.Clone(args)
	for i := range args {
		if key, ok := args[i].(string); ok && i%2 == 0 && raftKeys[key] != "" {
			args[i] = raftKeys[key]
		}
		if f, ok := args[i].(hclog.Format); ok { // a format string followed by its arguments
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
	}
	s.log.Log(ctx, to, msg, args...)
}
