package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func noNodes() http.Handler {
	b := ListNodes.Handle(func(context.Context, *string) (NodeList, error) { return NodeList{}, nil })
	return b.Route.WithoutUnknown(served(b))
}

func TestARouteThatChangesNothingNamesWhatItIgnores(t *testing.T) {
	api := noNodes()
	for query, want := range map[string]string{
		"all=true":                  "",
		"_=123":                     "_",
		"_=1;2&%61ll=true&_=%zz&&x": "_, x",
		"%22%0d%0aX:+y=1":           "%22%0D%0AX%3A+y",
		strings.Repeat("n", 9000):   strings.Repeat("n", 40),
		"a&b&c&d&e&f&g&h&i&j&k&l":   "a, b, c, d, e, f, g, h, i, j, and more",
	} {
		if want != "" {
			want = `299 - "ignored unknown query parameters: ` + want + `"`
		}
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1/v1/nodes?"+query, nil))
		if got := w.Header().Get("Warning"); w.Code != http.StatusOK || got != want {
			t.Errorf("%.50s: status %d and the warning %q, want 200 and %q", query, w.Code, got, want)
		}
	}
}

func TestTheClientRefusesAResponseThatIgnoredItsParameter(t *testing.T) {
	server := httptest.NewServer(noNodes())
	defer server.Close()
	c := &Client{base: server.URL, http: server.Client()}
	resp, err := c.send(t.Context(), "GET /v1/nodes", url.Values{"newer": {"true"}}, nil)
	if err == nil {
		resp.Body.Close()
	}
	if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "newer") {
		t.Errorf("the error is %v", err)
	}
}
