package apitest

import (
	"strings"
	"testing"
)

// startConditional opens an upload of the key "key" as the lab's user, and sends its one part.
func (l *permissionLab) startConditional(condition string) {
	l.T.Helper()
	l.upload = decode[createdUpload](l.T, l.expectSuccess(viaS3, call("POST", "/key?uploads", "", condition))).ID
	l.expectSuccess(viaS3, call("PUT", "/key?uploadId=UPLOAD&partNumber=1", "part"))
}

// expectAnswer sends a request as the lab's user, and checks the status and a part of the body.
func (l *permissionLab) expectAnswer(byQingStor bool, r request, status int, text string) {
	l.T.Helper()
	if a := l.send(l.user, byQingStor, r); a.status != status || !strings.Contains(a.body, text) {
		l.T.Errorf("%s %s %q = %d %s, want %d with %q", r.method, r.target, r.header, a.status, a.body, status, text)
	}
}

func TestConditionOfAnUpload(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	l.setPolicy(l.bucket, rule("Allow", l.user.id, "*", ""))
	create := call("POST", "/key?uploads", "")
	complete := map[bool]request{
		viaS3: call("POST", "/key?uploadId=UPLOAD", completeOne), viaQingStor: call("POST", "/key?upload_id=UPLOAD", completeJSON),
	}
	put := func(body string) string { return l.prepare(viaS3, call("PUT", "/key", body)).header.Get("ETag") }
	remove := func() { l.prepare(viaS3, call("DELETE", "/key", "")) }

	l.run(t, "false from the start", func(*testing.T) {
		l.expectAnswer(viaS3, create.with("If-Match: *"), 404, "NoSuchKey")
		put("old")
		l.expectAnswer(viaS3, create.with(ifAbsent), 412, "<Condition>If-None-Match<")
		l.expectAnswer(viaS3, create.with(`If-Match: "1", "2"`), 501, "one entity tag")
		l.expectAnswer(viaS3, create.with("If-None-Match: "+strings.Repeat("a", 256)), 400, "255 bytes")
	})
	l.run(t, "false at Complete", func(*testing.T) {
		for api, r := range complete {
			l.startConditional("If-Match: " + put("old"))
			put("rival")
			l.expectAnswer(api, r, 412, "")
			l.expectAnswer(viaS3, call("GET", "/key", ""), 200, "rival")
			remove()
			l.expectAnswer(api, r, 404, "")
			put("old")
			l.expectSuccess(api, r)
			l.expectAnswer(viaS3, call("GET", "/key", ""), 200, "part")
		}
	})
	l.run(t, "with a second condition", func(*testing.T) {
		remove()
		l.startConditional(ifAbsent)
		match := "If-Match: " + put("old")
		l.expectAnswer(viaS3, complete[viaS3], 412, "<Condition>If-None-Match<")
		l.expectAnswer(viaS3, complete[viaS3].with(match), 412, "")
		l.startConditional(match)
		l.expectAnswer(viaS3, complete[viaS3].with(ifAbsent), 412, "")
		l.expectSuccess(viaS3, complete[viaS3].with(match))
	})
	l.run(t, "seen by policies", func(*testing.T) {
		l.denyIf("PutObject:*", `"Null":{"s3:if-none-match":"true"}`)
		for api, r := range complete {
			remove()
			l.expectDenied(viaS3, create)
			l.startConditional(ifAbsent)
			l.expectSuccess(api, r)
			l.expectSuccess(api, r) // a retry after a lost response
		}
		l.expectDenied(viaQingStor, call("PUT", "/object", "", qsMove+"key")) // the object's condition does not count for a move
	})
}
