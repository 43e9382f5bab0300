package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestABodyMeansWhatItSays(t *testing.T) {
	for files, valid := range map[string]bool{`["a"]`: true, "[\"\xff\"]": false, `["a"],"files":["b"]`: false} {
		body := `{"bucket":"b","files":` + files + `}`
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		for _, err := range []error{readJSON(httptest.NewRecorder(), r, new(zipSelection)), new(zipSelection).decode([]byte(body))} {
			if (err == nil) != valid {
				t.Errorf("%s: %v", body, err)
			}
		}
	}
}
