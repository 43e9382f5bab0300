package admin

import (
	"context"
	"encoding/json"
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
	return Endpoint[sampleBody, sampleBody]{route: &Route{Pattern: pattern, Audit: AuditRule{Event: "kind", What: "change"}}}
}

// served answers without the guard and the audit of a node's server.
func served(b Binding) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v, err := b.Answer(w, r)
		if err != nil {
			status, code := StatusOf(err)
			w.WriteHeader(status)
			v = Error{Code: code, Message: err.Error()}
		}
		json.NewEncoder(w).Encode(v)
	})
}

func TestJSONBodies(t *testing.T) {
	for _, tc := range []struct {
		name, query, body, problem string
		notes                      AuditNotes
	}{
		{name: "valid", body: `{"name":"a\nb","secret":"SECRET"}` + "\n", notes: AuditNotes{Details: ` name="a\nb"`}},
		{name: "dry run", body: `{"name":"a","dry_run":true}`, notes: AuditNotes{Details: ` name="a"`, DryRun: true}},
		{name: "empty", problem: "needs a JSON body"},
		{name: "unknown field", body: `{"label":"SECRET"}`, problem: `unknown field \"label\"`},
		{name: "repeated field", body: `{"dry_run":true,"Dry_Run":false}`, problem: `\"dry_run\" is given more than once`},
		{name: "repeated inner field", body: `{"rules":[null, {"days":1,"days":2}]}`, problem: "more than once"},
		{name: "repeated map key", body: `{"env":{"a":"SECRET","a":""}}`, problem: "more than once"},
		{name: "map keys that differ in case", body: `{"env":{"a":"","A":""},"rules":null}`},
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
		var notes AuditNotes
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(WithAuditNotes(t.Context(), &notes), http.MethodPost, "/"+tc.query, strings.NewReader(tc.body))
		served(sampleEndpoint("POST /").HandleChange(func(ctx context.Context, b sampleBody) error {
			AuditDetail(ctx, "name", b.Name)
			if b.DryRun {
				AuditDryRun(ctx)
			}
			return nil
		})).ServeHTTP(w, r)
		if failed := w.Code == http.StatusBadRequest; failed != (tc.problem != "") || !strings.Contains(w.Body.String(), tc.problem) {
			t.Errorf("%s: status %d, %s; want %q", tc.name, w.Code, w.Body, tc.problem)
		}
		if notes != tc.notes || strings.Contains(w.Body.String(), "SECRET") {
			t.Errorf("%s: notes %+v, response %s; want %+v and no secret", tc.name, notes, w.Body, tc.notes)
		}
	}
}

func TestBodyReachesTheNextNode(t *testing.T) {
	echo, mux := sampleEndpoint("POST /echo"), http.NewServeMux()
	mux.Handle(echo.route.Pattern, served(echo.Handle(func(_ context.Context, b sampleBody) (sampleBody, error) { return b, nil })))
	up := httptest.NewServer(mux)
	defer up.Close()
	down := httptest.NewServer(nil)
	down.Close()
	first, _ := NewClient(down.URL, "")
	second, _ := NewClient(up.URL, "")
	if got, err := echo.Call(t.Context(), first.Else(second), sampleBody{Name: "a"}); err != nil || got.Name != "a" {
		t.Errorf("got %+v, %v", got, err)
	}
}
