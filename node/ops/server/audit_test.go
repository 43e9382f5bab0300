package server_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

func TestChangesAreAudited(t *testing.T) {
	const actor = ` (token "admin_token", account "night", from 192.0.2.1)`
	store := layout.NewDriveID().String()
	decide := "/v1/store?duty=out&no_room=false&version=1&store=" + store
	for _, tc := range []struct {
		name, target  string
		err           error
		event, result string
	}{
		{"a change", decide + "&dry_run=false", nil, "layout-changed: set drive state store=" + store + " duty=out no_room=false" + actor, "done"},
		{"a dry run", decide + "&dry_run=true", nil, "", ""},
		{"a refusal", decide + "&dry_run=false", admin.ErrMargin, "", "no_margin"},
		{"no dry run where there is none", "/v1/upgrade?hold=true&dry_run=true&token=SECRET", nil, "", "invalid_request"},
		{"a secret in the wrong place", "/v1/upgrade?hold=SECRET", nil, "", "invalid_request"},
	} {
		var log, events strings.Builder
		h := testadmin.Handler(&fakeService{err: tc.err}, server.Config{Metrics: metrics, Access: server.Access{Token: "SECRET"}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
			Record: func(_ context.Context, kind, reason string) { events.WriteString(kind + ": " + reason) },
		})
		r := httptest.NewRequest(http.MethodPost, tc.target, nil)
		r.Header = http.Header{"Authorization": {"Bearer SECRET"}, "Partstore-Account": {"night"}}
		h.ServeHTTP(httptest.NewRecorder(), r)
		if events.String() != tc.event {
			t.Errorf("%s: event %q, want %q", tc.name, &events, tc.event)
		}
		if _, result, _ := strings.Cut(log.String(), "result="); strings.TrimSpace(result) != tc.result || strings.Contains(log.String(), "SECRET") {
			t.Errorf("%s: log %q, want result %q and no secret", tc.name, &log, tc.result)
		}
	}
}

func TestAChangeWithoutAQuorumSaysThatItMayStillHappen(t *testing.T) {
	for err, want := range map[error]bool{metadata.ErrUnavailable: true, admin.ErrMargin: false} {
		h := testadmin.Handler(&fakeService{err: err}, server.Config{Metrics: metrics, Access: server.Access{Token: "SECRET"}})
		r := httptest.NewRequest(http.MethodPost, "/v1/upgrade?hold=true", nil)
		r.Header.Set("Authorization", "Bearer SECRET")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if strings.Contains(w.Body.String(), "may still take effect") != want {
			t.Errorf("after %v: %s", err, w.Body)
		}
	}
}
