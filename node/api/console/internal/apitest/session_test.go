package apitest

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/ops/support"
)

func TestSignIn(t *testing.T) {
	testtier.Gate(t)
	log, accessLog := new(support.Log), filepath.Join(t.TempDir(), "access.log")
	f := start(t, 1, func(cfg *node.Config) {
		cfg.TrustedProxies, cfg.AccessLog, cfg.AccessLogPath = []string{"127.0.0.1"}, "all", accessLog
		cfg.Logger = slog.New(slog.NewJSONHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	alice := f.newUser("alice")
	if r := f.want(200, f.api(alice, "GET", "session", "")); r.field("user_name") != "alice" || r.field("access_key") != alice.AccessKeyID || r.field("s3_url") != f.s3 {
		t.Errorf("session %s", r.body)
	}
	f.want(200, f.viaConsole(alice, call{method: "PUT", bucket: "files"}))
	f.put(alice, "files", "a", "data")
	ticket := f.ticket(alice, "files", "a")
	f.want(200, f.get(ticket))
	for _, route := range []string{"GET session", "GET s3", "POST ticket", "POST share"} {
		method, path, _ := strings.Cut(route, " ")
		f.want(401, f.send(f.request(method, f.console+"/api/"+path, "")))
	}

	wrongSecret, unknownKey := f.want(403, f.trySignIn(alice.AccessKeyID, "wrong-secret")), f.want(403, f.trySignIn(alice.Secret, alice.AccessKeyID))
	if wrongSecret.body != unknownKey.body {
		t.Errorf("%s and %s reveal which keys exist", wrongSecret.body, unknownKey.body)
	}
	f.want(400, f.trySignIn("", ""))
	f.want(400, f.trySignIn("test-key", strings.Repeat("x", 20<<10)))
	f.want(403, f.trySignIn(strings.Repeat("\x00", 2000), "x"))
	f.want(415, f.trySignIn("test-key", "test-secret", "Content-Type", "text/plain")) // as a form on another site would send it

	guesser := []string{"X-Forwarded-For", "192.0.2.1"}
	failures, r := 0, response{}
	for ; r.status != http.StatusTooManyRequests && failures < 100; failures++ {
		r = f.trySignIn("test-key", "wrong-secret", guesser...)
	}
	if failures <= 10 || r.header.Get("Retry-After") == "" {
		t.Errorf("attempt %d: %d %s", failures, r.status, r.body)
	}
	f.root() // from another address

	f.Must(f.Stop(1)) // flushes the access log
	lines, err := os.ReadFile(accessLog)
	f.Must(err)
	for line := range strings.Lines(string(lines)) {
		if !strings.Contains(line, `"user":"usr-alice","access_key":"`+alice.AccessKeyID) || strings.Contains(line, `"console":true`) == strings.Contains(line, "PutObject") {
			t.Errorf("access log: %s", line)
		}
	}
	records, err := json.Marshal(log.Records())
	f.Must(err)
	if len(lines) == 0 || !strings.Contains(string(records), "console sign-in failed") {
		t.Error("the requests or the failures were not logged")
	}
	for _, secret := range []string{alice.Secret, "wrong-secret", "test-secret", alice.token[40:80], ticket[60:100]} {
		if strings.Contains(string(records)+string(lines), secret) {
			t.Errorf("%s was logged", secret)
		}
	}
}

func TestDisablingEndsSessionsTicketsAndLinks(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	for name, disable := range map[string]func(u user) error{
		"key":     func(u user) error { return f.admin.SetKey(t.Context(), u.AccessKeyID, true) },
		"deleted": func(u user) error { return f.admin.DeleteKey(t.Context(), u.AccessKeyID) },
		"user":    func(user) error { return f.admin.SetUser(t.Context(), "usr-user", true) },
		"revoked": func(user) error { return f.admin.RevokeSessions(t.Context(), "usr-revoked") },
	} {
		u := f.newUser(name)
		f.put(u, name, "", "")
		f.put(u, name, "a", "data")
		ticket, link := f.ticket(u, name, "a"), f.link(u, name, "a")
		f.want(200, f.get(ticket))
		f.want(200, f.get(link))
		parsed, err := url.Parse(link)
		f.Must(err)
		temporaryID, _, _ := strings.Cut(parsed.Query().Get("X-Amz-Credential"), "/")
		f.want(401, f.api(user{token: temporaryID + "." + parsed.Query().Get("X-Amz-Security-Token")}, "GET", "session", ""))

		f.Must(disable(u))
		f.Eventually("the session, ticket and link end: "+name, func() bool {
			return f.api(u, "GET", "session", "").status == 401 && f.get(ticket).status == 403 && f.get(link).code() == "InvalidToken"
		})
		if name != "revoked" {
			f.want(403, f.trySignIn(u.AccessKeyID, u.Secret))
		}
	}
}

func TestRootSignsInWithoutSealingKeys(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1, func(cfg *node.Config) { cfg.SealingKeys = "" })
	root := f.root()
	f.put(root, "files", "", "")
	f.put(root, "files", "a", "data")
	f.want(200, f.get(f.ticket(root, "files", "a")))
	if r := f.want(409, f.post(root, "share", fields{"bucket": "files", "key": "a", "seconds": 60})); !strings.Contains(r.body, "sealing_keys") {
		t.Errorf("share: %s", r.body)
	}
}

func TestSessionWorksOnEveryNodeUntilQuorumIsLost(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 3, func(cfg *node.Config) { cfg.RegistryTimeout = 3 * time.Second })
	var root user
	f.Eventually("sign-in", func() bool {
		root.token = f.trySignIn("test-key", "test-secret").field("token")
		return root.token != ""
	})
	f.use("http", 2)
	f.Eventually("the session works on another node", func() bool { return f.api(root, "GET", "session", "").status == 200 })
	f.Must(f.Kill(1))
	f.Must(f.Kill(3))
	f.Eventually("sign-in points to the status page", func() bool {
		r := f.trySignIn("test-key", "test-secret")
		return r.status == 503 && strings.Contains(r.body, "status page")
	})
	if r := f.api(root, "GET", "session", ""); r.status == 401 {
		t.Errorf("losing quorum ends the session: %s", r.body)
	}
	f.want(200, f.get(""))
	f.want(200, f.get("api/config"))
}

func TestPageIsServedWithItsPolicy(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	for path, kind := range map[string]string{"": "text/html", "app.js": "text/javascript", "css/base.css": "text/css"} {
		h := f.want(200, f.get(path)).header
		if !strings.HasPrefix(h.Get("Content-Type"), kind) || !strings.Contains(h.Get("Content-Security-Policy"), "require-trusted-types-for") ||
			h.Get("Cross-Origin-Opener-Policy") != "same-origin" {
			t.Errorf("/%s: %v", path, h)
		}
		f.want(304, f.get(path, "If-None-Match", h.Get("ETag")))
	}
	for _, path := range []string{"css/", "css", "%2e%2e/files.go", "api/nothing", "files/a"} {
		f.want(404, f.get(path))
	}
}
