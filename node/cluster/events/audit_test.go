package events

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/traffic"
)

func TestClientsCannotPushOutOtherEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		r := NewRecorder(layout.NodeID{}, slog.New(slog.NewTextHandler(&log, nil)))
		for range 120 {
			r.AuditSetting(&traffic.Request{Op: "PutBucketPolicy"})
			time.Sleep(time.Minute)
		}
		if lines := strings.Count(log.String(), "msg=audit"); lines != 120 || len(r.queue) != 2*clientEventsPerHour {
			t.Errorf("120 changes in two hours: %d lines and %d events", lines, len(r.queue))
		}
	})
}
