package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestObjectLostPrintsEveryPageSafely(t *testing.T) {
	offline := admin.Lapses{{NodeRef: admin.NodeRef{Name: "node2"}, Detail: "offline"}}
	pages := map[string]admin.LostList{
		"":     {Objects: []admin.LostObject{{Bucket: "b", Key: "two\nlines\x1b[2J", VersionID: "null"}}, Next: "more", Incomplete: offline},
		"more": {Objects: []admin.LostObject{{Bucket: "b", Key: "video", UploadID: "17"}}, Incomplete: offline},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(pages[r.FormValue("after")])
	}))
	defer server.Close()
	c, err := admin.NewClient(server.URL, "")
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err = (&env{out: &out}).objectLost(t.Context(), c, nil)
	if s := out.String(); !errors.Is(err, errDegraded) || strings.Count(s, "\n") != 4 || strings.Contains(s, "\x1b") ||
		!strings.Contains(s, "open upload 17") || !strings.Contains(s, "node2: offline") {
		t.Errorf("%v: %q", err, s)
	}
}
