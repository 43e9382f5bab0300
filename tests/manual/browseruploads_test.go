package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Node.js stands in for the browser. It does not enforce CORS, so curl sends the preflights.
func TestBrowserUploads(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "node")
	cors := manual.Read(t, "guides/browser-uploads.md#allow-your-site").Blocks
	url := manual.Read(t, "guides/browser-uploads.md#upload-with-a-presigned-url").Blocks
	form := manual.Read(t, "guides/browser-uploads.md#upload-with-a-form").Blocks
	m := withRootKey(t, "buckets: [uploads]")
	if out, err := m.try("/usr/bin/python3 -c 'import boto3'"); err != nil {
		t.Skip("SKIPPED:", out)
	}
	m.follow("guides/browser-uploads.md#allow-your-site")
	preflight := func(want int, origin string) {
		t.Helper()
		m.wantStatus(want, "OPTIONS /uploads/avatar.png", "-H 'Access-Control-Request-Method: PUT' -H 'Origin: "+origin+"'")
	}
	preflight(200, "http://localhost:3000")
	preflight(403, "https://other.example.com")

	m.run("/usr/bin/python3 - >signed.mjs <<'END'\n" + `import boto3, json
s3 = boto3.client("s3", endpoint_url="http://127.0.0.1:9000")
` + cors[1].Text + url[0].Text + form[0].Text + `print(f"export const url = {json.dumps(url)}, form = {json.dumps(form)};")` + "\nEND")
	preflight(200, "https://app.example.com")
	preflight(403, "http://localhost:3000")

	for _, upload := range []struct{ script, contentType, want string }{
		{url[1].Text, "image/png", "200"}, {form[1].Text, "image/png", "204"}, {form[1].Text, "text/html", "403"},
	} {
		got := m.run("node --no-warnings --input-type=module <<'END'\n" + `import {url, form} from "./signed.mjs";
import {File} from "node:buffer";
const file = new File(["pixels"], "cat.png", {type: "` + upload.contentType + `"});
` + upload.script + "console.log(response.status);\nEND")
		if strings.TrimSpace(got) != upload.want {
			t.Errorf("%s with %s: status %s, want %s", upload.script, upload.contentType, got, upload.want)
		}
	}
	m.wantStatus(200, "GET /uploads/avatar.png", signedAsRoot)
	m.wantStatus(200, "GET /uploads/photos/cat.png", signedAsRoot)
}
