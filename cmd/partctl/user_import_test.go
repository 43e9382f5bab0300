package main

import (
	"archive/zip"
	"io"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

func testUserImport(n realNode) {
	rule := func(effect, action, resource string) string {
		return `{"Effect":"` + effect + `","Action":["` + action + `"],"Resource":["arn:aws:s3:::` + resource + `"]}`
	}
	const on, off = `"secretKey":"password","status":"enabled"`, `"secretKey":"password","status":"disabled"`
	read := policyOf(rule("Allow", "s3:GetObject", "*"))
	var archive strings.Builder
	z := zip.NewWriter(&archive)
	for name, text := range map[string]string{
		"policies": `{"readonly":` + read + `,"own-folder":` + policyOf(rule("Allow", "s3:*", "moved/${aws:userid}/*")) +
			`,"keep":` + policyOf(rule("Allow", "s3:*", "moved/*"), rule("Deny", "s3:DeleteObject", "moved/*")) + `}`,
		"users":          `{"eve@example.com":{` + on + `},"viewer":{` + on + `},"keeper":{` + on + `},"resting":{` + on + `},"former":{` + off + `}}`,
		"user_mappings":  `{"eve@example.com":{"policy":"own-folder"},"viewer":{"policy":"readonly"},"resting":{"policy":"keep"},"former":{"policy":"keep"}}`,
		"groups":         `{"keepers":{"status":"enabled","members":["keeper"]},"paused":{"status":"disabled","members":["resting"]}}`,
		"group_mappings": `{"keepers":{"policy":"keep"},"paused":{"policy":"keep"}}`,
		"svcaccts": `{"inline":{"parent":"eve@example.com","sessionPolicy":` + read + `,` + on + `},"of-root":{"parent":"boss","sessionPolicy":` + read + `,` + on + `},
			"inherits":{"parent":"keeper","sessionPolicy":null,"expiration":"1970-01-01T00:00:00Z",` + on + `},
			"expired":{"parent":"keeper","expiration":"2020-01-01T00:00:00Z",` + on + `},"stopped":{"parent":"keeper",` + off + `}}`,
	} {
		w, _ := z.Create("iam-assets/" + name + ".json")
		io.WriteString(w, text)
	}
	z.Close()
	path := n.file(archive.String())
	n.want(1, "cannot read the archive", "user import", n.file("text"))
	n.want(3, "--root-user", "user import --dry-run", path)
	n.want(0, "15 created, 0 unchanged, 0 skipped", "user import --root-user boss", path)
	n.want(0, "0 created, 15 unchanged, 0 skipped", "user import --root-user boss", path)
	n.want(0, `import users created="15"`, "events")

	const home = "/moved/eve%40example.com/a"
	n.must("bucket create moved")
	n.wantS3(200, rootKey, "PUT /moved/a", "")
	n.wantS3(200, rootKey, "PUT "+home, "")
	for id, requests := range map[string]map[string]int{
		"eve@example.com": {"PUT " + home: 200, "GET /moved/a": 403, "GET /moved": 403, "PUT /own-bucket": 403},
		"viewer":          {"GET /moved/a?versionId=null": 200, "GET /moved": 403, "GET /": 403, "PUT /moved/a": 403},
		"keeper":          {"GET /moved": 200, "GET /": 200, "GET /?prefix=z": 200, "HEAD /moved": 200, "DELETE /moved?publicAccessBlock": 403, "DELETE /moved/a?versionId=null": 403},
		"inline":          {"GET " + home: 200, "PUT " + home: 403, "GET /moved/a": 403},
		"of-root":         {"GET /moved/a": 200, "PUT /moved/a": 403, "GET /": 403},
		"inherits":        {"PUT /moved/a": 200, "DELETE /moved/a": 403},
		"resting":         {"GET /moved/a": 403},
		"former":          {"GET /moved/a": 403}, "expired": {"GET /moved/a": 403}, "stopped": {"GET /moved/a": 403},
	} {
		for request, status := range requests {
			n.wantS3(status, admin.NewKey{Key: admin.Key{ID: id}, Secret: "password"}, request, "")
		}
	}
}
