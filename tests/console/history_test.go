package console

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// moment returns a time that is after all earlier writes, and before all later ones.
func moment() string {
	const stampResolution = 20 * time.Millisecond
	time.Sleep(stampResolution)
	defer time.Sleep(stampResolution)
	return time.Now().UTC().Format(time.RFC3339Nano)
}

func TestHistoryAndRestore(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startProxiedSite(t, 1)
	expect := func(contents map[string]string) {
		t.Helper()
		for key, want := range contents {
			if r := s.s3As(rootKey, "GET", "/work/"+key, ""); r.Body != want && (want != "" || r.Status != http.StatusNotFound) {
				t.Fatalf("%s: %d %q, want %q", key, r.Status, r.Body, want)
			}
		}
	}
	s.s3("PUT", "/work", "")
	b.signIn(s.console(1)+objectsRoute("work"), rootKey)
	b.click("History and restore")
	b.awaitText("History needs versioning")

	s.s3("PUT", "/work?versioning", objectsVersioned)
	for _, key := range []string{"plan.txt", "same.txt", "docs/report.txt", settingsMarkup} {
		s.s3("PUT", objectPath("work", key), "good")
	}
	route := "#/history?bucket=work&at=" + moment()
	for _, key := range []string{"plan.txt", "docs/report.txt", "docs/ransom.txt", "later/x"} {
		s.s3("PUT", "/work/"+key, "bad")
	}
	s.s3("DELETE", objectPath("work", settingsMarkup), "")

	b.goTo(route)
	b.awaitText("plan.txt Changed since", settingsMarkup+" Deleted since", "same.txt 4 B")
	b.awaitNoText("later/")
	b.checkView("history")
	b.click("docs/")
	if _, content := b.download(func() { b.click("Download report.txt") }); string(content) != "good" {
		t.Errorf("downloaded %q", content)
	}
	b.click("Restore this folder…")
	b.awaitText("Delete docs/ransom.txt Restore docs/report.txt")
	b.checkView("history-preview")
	expect(map[string]string{"docs/report.txt": "bad"})
	b.click("Start restore")
	b.awaitText("Finished", "1 restored, 1 deleted", "report.txt 4 B")
	expect(map[string]string{"docs/report.txt": "good", "docs/ransom.txt": "", "plan.txt": "bad"})
	b.checkView("history-restored")

	b.click("Undo the restore…")
	b.click("Start restore")
	b.awaitText("Finished", "2 restored, 0 deleted")
	expect(map[string]string{"docs/report.txt": "bad", "docs/ransom.txt": "bad"})

	b.goTo(route)
	b.click("Restore this bucket…")
	b.click("Start restore")
	b.awaitText("Finished", "3 restored, 2 deleted", "plan.txt 4 B")
	expect(map[string]string{"docs/report.txt": "good", "plan.txt": "good", "later/x": ""})
	b.click("Restore this bucket…")
	b.awaitText("would change nothing")
	b.press("Escape")

	b.choose("Date and time", "2020-01-02T03:04:05")
	b.click("Restore this bucket…")
	b.awaitText("Choose Show first")
	b.click("Show")
	b.awaitText("2 Jan 2020, 03:04:05", "is incomplete", "Nothing was here")
	b.click("Restore this bucket…")
	b.await("!!document.querySelector('dialog form:invalid')")
	b.click("Restore from the incomplete history")
	b.click("Start restore")
	b.awaitText("Finished", "0 restored, 4 deleted")

	b.signIn(s.console(1)+route, s.newKey(admin.KeyRequest{User: "usr-root", Expires: time.Now().Add(time.Hour)}))
	b.awaitText("plan.txt Deleted since", "An administrator can restore")
	b.awaitNoText("Restore this bucket")
	b.run("unfinished", func(b *browser) { testUnfinishedRestore(b, s, route) })
}

// A real restore ends too quickly to be watched, so a proxy reports the progress of a slow one.
func testUnfinishedRestore(b *browser, s *site, route string) {
	var current atomic.Pointer[admin.BucketRestore]
	last, err := s.admin.BucketRestore(b.t.Context(), "work")
	s.Must(err)
	current.Store(&last)
	report := func(state, problem string) *admin.BucketRestore {
		r := last
		r.ID, r.State, r.Problem, r.RestoreCounts = "slow", state, problem, admin.RestoreCounts{Checked: 3, Restored: 2}
		current.Store(&r)
		return &r
	}
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addrs(1).Console}))
	for pattern, respond := range map[string]func() *admin.BucketRestore{
		"GET /api/admin/v1/bucket/restore":        current.Load,
		"POST /api/admin/v1/bucket/restore":       func() *admin.BucketRestore { return report(admin.RestoreRunning, "") },
		"POST /api/admin/v1/bucket/restore/abort": func() *admin.BucketRestore { return report(admin.RestoreAborted, "") },
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(respond()) })
	}
	proxy := httptest.NewServer(mux)
	defer proxy.Close()

	b.signIn(strings.Replace(proxy.URL, "127.0.0.1", consoleHost, 1)+"/"+route, rootKey)
	b.click("Restore this bucket…")
	b.click("Start restore")
	b.await("document.querySelector('main progress')?.value === 0.5") // 3 of the 6 keys
	b.awaitNoText("plan.txt")
	report(admin.RestoreStalled, "the registry is full")
	b.awaitText("Stalled", "the registry is full")
	b.checkView("history-stalled")
	b.click("Stop…")
	b.click("Stop restore")
	b.awaitText("Stopped", "Complete the restore", "plan.txt")
}
