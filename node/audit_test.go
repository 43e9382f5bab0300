package node

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/testbubble"
	"github.com/partstore/partstore/node/dialect"
)

func TestClientsCannotPushOutOtherEvents(t *testing.T) {
	testbubble.Run(t, func(t *testing.T) {
		var log strings.Builder
		n := &Node{log: slog.New(slog.NewTextHandler(&log, nil)), untold: make(chan untoldEvent, maxUntold)}
		for range 120 {
			n.auditSetting(&dialect.Access{Op: "PutBucketPolicy"})
			time.Sleep(time.Minute)
		}
		if lines := strings.Count(log.String(), "msg=audit"); lines != 120 || len(n.untold) != 2*clientEventsAnHour {
			t.Errorf("120 changes in two hours: %d lines and %d events", lines, len(n.untold))
		}
	})
}
