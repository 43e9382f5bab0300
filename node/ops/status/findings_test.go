package status

import (
	"log/slog"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestFindingsAreLoggedBySeverity(t *testing.T) {
	for _, tc := range []struct {
		code        string
		severity    admin.Severity
		plannedStop bool
		want        slog.Level
	}{
		{admin.ReasonMoving, admin.SeverityInfo, false, slog.LevelInfo},
		{admin.ReasonGroupDegraded, admin.SeverityWarning, false, slog.LevelWarn},
		{admin.ReasonGroupDegraded, admin.SeverityWarning, true, slog.LevelInfo},
		{admin.ReasonWithoutMargin, admin.SeverityCritical, false, slog.LevelError},
		{admin.ReasonUnreadable, admin.SeverityCritical, true, slog.LevelError},
	} {
		if got := findingLevel(admin.Reason{Code: tc.code, Severity: tc.severity}, tc.plannedStop); got != tc.want {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}
