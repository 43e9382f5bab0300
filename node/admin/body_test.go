package admin

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

type sampleBody struct {
	Name    string            `json:"name"`
	Secret  string            `json:"secret"`
	Expires time.Time         `json:"expires"`
	DryRun  bool              `json:"dry_run"`
	Rules   []*Retention      `json:"rules"`
	Env     map[string]string `json:"env"`
}

// sampleEndpoint is not added to routes.
func sampleEndpoint(pattern string) Endpoint[sampleBody, sampleBody] {
	return Endpoint[sampleBody, sampleBody]{route: &route{pattern: pattern, audit: auditRule{event: "kind", what: "change"}}}
}

func TestJSONBodies(t *testing.T) {
	for _, tc := range []struct{ name, query, body, problem, event string }{
		{name: "valid", body: `{"name":"a\nb","secret":"SECRET"}` + "\n", event: `change name="a\nb"`},
		{name: "dry run", body: `{"name":"a","dry_run":true}`},
		{name: "empty", problem: "needs a JSON body"},
		{name: "unknown field", body: `{"label":"SECRET"}`, problem: `unknown field \"label\"`},
		{name: "repeated field", body: `{"dry_run":true,"Dry_Run":false}`, problem: `\"dry_run\" is given more than once`},
		{name: "repeated inner field", body: `{"rules":[null, {"days":1,"days":2}]}`, problem: "more than once"},
		{name: "repeated map key", body: `{"env":{"a":"SECRET","a":""}}`, problem: "more than once"},
		{name: "map keys that differ in case", body: `{"env":{"a":"","A":""},"rules":null}`, event: "change"},
		{name: "null", body: `null`, problem: "has null"},
		{name: "null switch", body: `{"dry_run":null}`, problem: "has null"},
		{name: "Latin-1", body: "{\"name\":\"caf\xe9\"}", problem: "not valid UTF-8"},
		{name: "wrong type", body: `{"dry_run":"SECRET"}`, problem: `\"dry_run\" has the wrong type`},
		{name: "bad time", body: `{"expires":"SECRET"}`, problem: "invalid value"},
		{name: "not an object", body: `["SECRET"]`, problem: "must be a JSON object"},
		{name: "not JSON", body: `secret=SECRET`, problem: "not valid JSON"},
		{name: "truncated", body: `{"secret":"SECRET`, problem: "incomplete"},
		{name: "two objects", body: `{}{}`, problem: "data after"},
		{name: "query", query: "?secret=SECRET", body: `{}`, problem: "no query parameters"},
		{name: "too large", body: `{"name":"` + strings.Repeat("a", maxBody) + `"}`, problem: "larger than 4 MiB"},
	} {
		var log strings.Builder
		event := ""
		h := &handler{log: slog.New(slog.NewTextHandler(&log, nil)), cfg: Config{Record: func(_ context.Context, _, reason string) {
			event, _, _ = strings.Cut(reason, " (")
		}}}
		w := httptest.NewRecorder()
		h.answer(h.audited(sampleEndpoint("POST /").run(func(ctx context.Context, b sampleBody) error {
			AuditDetail(ctx, "name", b.Name)
			if b.DryRun {
				AuditDryRun(ctx)
			}
			return nil
		}))).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/"+tc.query, strings.NewReader(tc.body)))
		if failed := w.Code == http.StatusBadRequest; failed != (tc.problem != "") || !strings.Contains(w.Body.String(), tc.problem) {
			t.Errorf("%s: status %d, %s; want %q", tc.name, w.Code, w.Body, tc.problem)
		}
		if event != tc.event || strings.Contains(log.String()+w.Body.String(), "SECRET") {
			t.Errorf("%s: event %q, log %q, response %s; want event %q and no secret", tc.name, event, &log, w.Body, tc.event)
		}
	}
}

func TestBodyReachesTheNextNode(t *testing.T) {
	h := &handler{}
	echo, mux := sampleEndpoint("POST /echo"), http.NewServeMux()
	mux.Handle("/", h.answer(noRoute))
	mux.Handle(echo.route.pattern, h.answer(echo.Handle(func(_ context.Context, b sampleBody) (sampleBody, error) { return b, nil }).answer))
	up := httptest.NewServer(mux)
	defer up.Close()
	down := httptest.NewServer(nil)
	down.Close()
	first, _ := NewClient(down.URL, "")
	second, _ := NewClient(up.URL, "")
	if got, err := echo.Call(t.Context(), first.Else(second), sampleBody{Name: "a"}); err != nil || got.Name != "a" {
		t.Errorf("got %+v, %v", got, err)
	}
	if err := sampleEndpoint("POST /new").do(t.Context(), second, sampleBody{}); !IsNoRoute(err) || !errors.Is(err, ErrInvalid) {
		t.Errorf("unknown route: %v", err)
	}
}
