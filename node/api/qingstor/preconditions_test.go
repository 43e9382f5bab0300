package qingstor

import (
	"net/http"
	"strings"
	"testing"
)

func TestConditionalWrites(t *testing.T) {
	const target = "/mybucket/k"
	put := func(body string) request { return request{method: "PUT", target: target, body: body} }
	from := func(header string) request {
		return request{method: "PUT", target: target, header: []string{header}}
	}
	writes := map[string]request{
		"put":      put("new"),
		"copy":     from("X-QS-Copy-Source: /mybucket/source"),
		"move":     from("X-QS-Move-Source: /mybucket/source"),
		"fetch":    from("X-QS-Fetch-Source: http://SOURCE/new"),
		"form":     signedForm("key", "k"),
		"initiate": {method: "POST", target: target + "?uploads"},
		"complete": {method: "POST", target: target + "?upload_id=UPLOAD", body: `{"object_parts":[{"part_number":0}]}`},
		"append":   {method: "POST", target: target + "?append&position=END", body: "new"},
	}
	for name, write := range writes {
		t.Run(name, func(t *testing.T) {
			s, _, host := fetching(t, serveNew)
			try := func(exists bool, condition string, status int) {
				t.Helper()
				s.must(t, request{method: "PUT", target: "/mybucket/source", body: "new"}, 201)
				s.must(t, request{method: "DELETE", target: target}, 204)
				id, etag, end := s.initiate(t, "k"), "", "0"
				s.must(t, request{method: "PUT", target: partTarget("k", id, 0), body: "new"}, 201)
				if exists {
					etag, end = s.must(t, request{method: "POST", target: target + "?append&position=0", body: "old"}, 200).header.Get("ETag"), "3"
				}
				fill := strings.NewReplacer("UPLOAD", id, "END", end, "SOURCE", host, "ETAG", etag).Replace
				a := s.do(t, write.with(func(r *request) {
					r.target, r.header = fill(r.target), append(r.header, condition)
					for i := range r.header {
						r.header[i] = fill(r.header[i])
					}
				}))
				if a.status != status && (status != 201 || a.status != 200) {
					t.Fatalf("%s, object exists %t: %v, want %d", condition, exists, a, status)
				}
				got := s.do(t, request{method: "GET", target: target})
				if unchanged := exists && got.body == "old" || !exists && got.status == 404; unchanged != (status != 201 || name == "initiate") {
					t.Errorf("%s, object exists %t: the object is %v", condition, exists, got)
				}
			}
			try(true, "If-None-Match: *", 412)
			try(true, "If-None-Match: ETAG", 412)
			try(true, `If-Match: "other"`, 412)
			try(false, "If-Match: *", 404)
			try(true, `If-Match: "a", "b"`, 501)
			try(true, "If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT", 501)
			try(false, "If-None-Match: *", 201)
			try(true, "If-Match: ETAG", 201)
		})
	}
}

func serveNew(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("new")) }

func TestConditionsOfOtherWrites(t *testing.T) {
	s := newServer(t)
	with := func(method, target string, header ...string) request {
		return request{method: method, target: target, header: header}
	}
	id := s.initiate(t, "k", "If-None-Match: *")
	s.refuses(t, with("PUT", partTarget("k", id, 0), "If-None-Match: *"), 501, "not_implemented")
	s.must(t, with("PUT", partTarget("k", id, 0)), 201)
	etag := s.must(t, request{method: "PUT", target: "/mybucket/k", body: "rival"}, 201).header.Get("ETag")
	complete := request{method: "POST", target: "/mybucket/k?upload_id=" + id, body: `{"object_parts":[{"part_number":0}]}`}
	s.refuses(t, complete, 412, "precondition_failed")
	s.refuses(t, signedForm("key", "k", "If-None-Match", "*"), 412, "precondition_failed")
	s.refuses(t, with("PUT", "/mybucket/k", "X-QS-Move-Source: /mybucket/k", "If-None-Match: *"), 412, "precondition_failed")
	s.refuses(t, with("POST", "/mybucket?delete", "If-Match: "+etag), 501, "not_implemented")
	s.refuses(t, with("DELETE", "/mybucket/k", "If-None-Match: *"), 501, "not_implemented")
	s.refuses(t, with("DELETE", "/mybucket/k", `If-Match: "other"`), 412, "precondition_failed")
	s.must(t, with("DELETE", "/mybucket/k", "If-Match: "+etag), 204)
	s.refuses(t, with("DELETE", "/mybucket/k", "If-Match: "+etag), 404, "object_not_exists")
}

func TestPoliciesSeeTheConditionOfAWrite(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket?policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Deny",
		"Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::mybucket/*","Condition":{"Null":{"s3:if-none-match":"true"}}}]}`))
	for _, r := range []apiRequest{byQingStor("PUT", "/mybucket/k", "x"), {request: signedForm("key", "form")}} {
		if w := b.send(testKey, r); w.Code != 403 {
			t.Errorf("%s without a condition = %d %s", r.method, w.Code, w.Body)
		}
		r.header = append(r.header, "If-None-Match: *")
		b.must(testKey, r)
	}
}
