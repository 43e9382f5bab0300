package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestAFailedRotationSaysThatTheOldKeyStillWorks(t *testing.T) {
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			http.Error(w, "refused", http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(admin.KeyList{Keys: []admin.Key{{ID: "OLD", User: "usr-root"}}})
	}))
	defer refusing.Close()
	env := map[string]string{addressEnv: refusing.URL}
	var out bytes.Buffer
	status := run(t.Context(), strings.Fields("key rotate OLD --disable-old"), &out, &out, func(name string) string { return env[name] })
	if status == 0 || !strings.Contains(out.String(), "still works. To disable it, run: partctl key disable OLD") {
		t.Errorf("exit status %d: %s", status, &out)
	}
}
