package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestAcknowledgePrintsWhatItAcknowledges(t *testing.T) {
	shown := []string{"first loss"}
	status, out := runWithAnswers(t, "migrate acknowledge", func(r *http.Request) any {
		if r.Method == http.MethodGet {
			return admin.Takeover{LostAccess: shown}
		}
		if got := r.FormValue("digest"); got != admin.NewAcknowledgement(shown).Digest {
			t.Errorf("the digest is %q", got)
		}
		return admin.Takeover{LostAccess: []string{"next loss"}}
	})
	if status != 3 || !strings.Contains(out, "first loss") || strings.Contains(out, "next loss") {
		t.Errorf("status %d, output:\n%s", status, out)
	}
}
