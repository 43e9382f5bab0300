package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestStartingNodePointsToTheStatusPage(t *testing.T) {
	for path, kind := range map[string]string{"/": "text/plain", "/api/session": "application/json"} {
		w := httptest.NewRecorder()
		ServeStarting(w, httptest.NewRequest(http.MethodGet, path, nil))
		if w.Code != http.StatusServiceUnavailable || !strings.HasPrefix(w.Header().Get("Content-Type"), kind) || !strings.Contains(w.Body.String(), "status page") {
			t.Errorf("%s: %d %v %s", path, w.Code, w.Header(), w.Body)
		}
	}
}

func TestOlderClusterIsToldToUpgrade(t *testing.T) {
	if got := refusalOf(fmt.Errorf("sign in: %w", metadata.ErrNotYet)); got.status != http.StatusServiceUnavailable || !strings.Contains(got.Message, "partctl upgrade status") {
		t.Errorf("%d %v", got.status, got)
	}
}
