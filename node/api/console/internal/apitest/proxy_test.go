package apitest

import (
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

func TestUnderAPathThatTheConsoleUses(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1, func(cfg *node.Config) { cfg.ConsoleURL = "https://example.com/upload" })
	token := f.root().token
	for path, status := range map[string]int{
		"/": 200, "/upload/": 200, "/upload/queue.js": 200, "/upload/upload/queue.js": 200,
		"/api/session": 200, "/upload/api/session": 200, "/uploadapp.js": 404, "/other/": 404,
	} {
		if r := f.get(path, "X-Partstore-Session", token, "Authorization", "Bearer of-the-proxy"); r.status != status {
			t.Errorf("%s: status %d, want %d", path, r.status, status)
		}
	}
	if r := f.want(403, f.get("/api/session", "X-Partstore-Session", "old")); r.code() != "SessionEnded" {
		t.Errorf("an ended session: %s", r.body)
	}
}

func TestForwardedHeaders(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	root := f.root()
	f.put(root, "files", "", "")
	for header, want := range map[string]string{"Cache-Control": "", "X-Amz-Cf-Id": "", "X-Object-Cache-Control": "max-age=5"} {
		f.want(200, f.api(root, "PUT", "s3?bucket=files&key=a", "a", header, "max-age=5", "X-Amz-Meta-A", "b"))
		got := f.signed(root, call{method: "HEAD", bucket: "files", key: "a"}).header
		if got.Get("Cache-Control") != want || got.Get("X-Amz-Meta-A") != "b" {
			t.Errorf("%s: stored %v", header, got)
		}
	}
	f.want(200, f.api(root, "PUT", "s3?bucket=files&key=a", "a", "X-Amz-Meta-Snowball-Auto-Extract", "true")) // kept from a stored object
	f.want(400, f.api(root, "PUT", "s3?bucket=files&key=a", "a", "X-Amz-Unknown", "1"))
}
