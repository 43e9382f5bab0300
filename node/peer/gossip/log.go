package gossip

import (
	"context"
	"log/slog"
	"strings"
)

// levelByPrefix is a slog.Handler for the log lines of memberlist, the gossip library. They look like "[WARN]
// memberlist: message". The handler strips both prefixes. It logs warnings at the info level, and all other lines,
// even errors, at the debug level. memberlist reports every failed probe and dial as an error, but such a failure
// only shows that another node is offline.
type levelByPrefix struct{ slog.Handler }

func (h levelByPrefix) Enabled(context.Context, slog.Level) bool { return true }

func (h levelByPrefix) Handle(ctx context.Context, r slog.Record) error {
	prefix, message, ok := strings.Cut(r.Message, " ")
	if !ok {
		message = r.Message
	}
	level := slog.LevelDebug
	if prefix == "[WARN]" {
		level = slog.LevelInfo
	}
	if !h.Handler.Enabled(ctx, level) {
		return nil
	}
	out := slog.NewRecord(r.Time, level, strings.TrimPrefix(message, "memberlist: "), r.PC)
	return h.Handler.Handle(ctx, out)
}
