package apitest

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
)

func TestConditionalWrites(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/conditions"}, 200)
	const one, two = `"c4ca4238a0b923820dcc509a6f75849b"`, `"c81e728d9d4c2f636f067f89cc14862c"` // of the bodies 1 and 2
	const key = "/conditions/key"
	s.must(request{method: "PUT", target: "/conditions/source", body: "2"}, 200)
	source := "X-Amz-Copy-Source: /conditions/source"
	for _, step := range []struct {
		method string
		header []string
		body   string
		status int
	}{
		{"PUT", []string{"If-Match: *"}, "1", 404},
		{"PUT", []string{"If-Match: " + one}, "1", 404},
		{"DELETE", []string{"If-Match: *"}, "", 404},
		{"PUT", []string{"If-None-Match: *"}, "1", 200},
		{"PUT", []string{"If-None-Match: *"}, "1", 412},
		{"PUT", []string{"If-None-Match: " + one}, "2", 412},
		{"PUT", []string{"If-Match: " + two}, "2", 412},
		{"PUT", []string{"If-Match: " + one}, "2", 200},
		{"PUT", []string{"If-Match: *"}, "1", 200},
		{"PUT", []string{source, "If-None-Match: *"}, "", 412},
		{"PUT", []string{source, "If-Match: " + two}, "", 412},
		{"PUT", []string{source, "If-Match: " + one}, "", 200},
		{"DELETE", []string{"If-Match: " + one}, "", 412},
		{"DELETE", []string{"X-Amz-If-Match-Size: 2"}, "", 412},
		{"DELETE", []string{"X-Amz-If-Match-Size: one"}, "", 400},
		{"DELETE", []string{"X-Amz-If-Match-Last-Modified-Time: Mon, 02 Jan 2006 15:04:05 GMT"}, "", 412},
		{"DELETE", []string{"X-Amz-If-Match-Last-Modified-Time: yesterday"}, "", 400},
		{"DELETE", []string{"X-Amz-If-Match-Size: 1", "If-Match: " + two}, "", 204},
		{"PUT", []string{source, "If-None-Match: *"}, "", 200},
	} {
		if a := s.do(request{method: step.method, target: key, header: step.header, body: step.body}); a.status != step.status {
			t.Errorf("%s %v = %d %s, want %d", step.method, step.header, a.status, a.body, step.status)
		}
	}
}

func TestConditionalComplete(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/conditions"}, 200)
	const key = "/conditions/key"
	id := decode[struct {
		ID string `xml:"UploadId"`
	}](t, s.must(request{method: "POST", target: key + "?uploads"}, 200)).ID
	etag := s.must(request{method: "PUT", target: key + "?partNumber=1&uploadId=" + id, body: "1"}, 200).header.Get("ETag")
	complete := request{
		method: "POST", target: key + "?uploadId=" + id, header: []string{"If-None-Match: *"},
		body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>",
	}
	s.must(request{method: "PUT", target: key}, 200)
	s.refuses(complete, 412, "PreconditionFailed")
	s.must(request{method: "DELETE", target: key}, 204)
	s.must(complete, 200) // the upload was still there
	s.must(complete, 200) // a retry after a lost response
}

func TestConditionalDeleteOfMany(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	for _, key := range []string{"1", "2"} {
		s.must(request{method: "PUT", target: "/bucket/" + key, body: key}, 200)
	}
	const etag = "c4ca4238a0b923820dcc509a6f75849b"
	var body string
	for _, key := range []string{"1", "2", "3"} {
		body += fmt.Sprintf("<Object><Key>%s</Key><ETag>%s</ETag><Size>1</Size></Object>", key, etag)
	}
	body = "<Delete>" + body + "</Delete>"
	result := decode[struct {
		Deleted []string `xml:"Deleted>Key"`
		Codes   []string `xml:"Error>Code"`
	}](t, s.must(request{method: "POST", target: "/bucket?delete", body: body, header: withMD5(body)}, 200))
	if got := fmt.Sprint(result); got != "{[1] [PreconditionFailed NoSuchKey]}" {
		t.Error(got)
	}
}

// Of concurrent create-only writes, on any nodes, exactly one succeeds.
func TestALockHasOneOwner(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/conditions"}, 200)
	for round := range 20 {
		var won, lost atomic.Int32
		var clients sync.WaitGroup
		for n := range 6 {
			node := *s
			node.endpoint = "http://" + cluster.Addrs(1+n%3).S3
			clients.Go(func() {
				a := node.do(request{method: "PUT", target: fmt.Sprint("/conditions/lock", round), header: []string{"If-None-Match: *"}, body: fmt.Sprint(n)})
				switch a.status {
				case 200:
					won.Add(1)
				case 412:
					lost.Add(1)
				default:
					t.Errorf("%d %s", a.status, a.body)
				}
			})
		}
		clients.Wait()
		if won.Load() != 1 || lost.Load() != 5 {
			t.Errorf("round %d: %d won, %d lost", round, won.Load(), lost.Load())
		}
	}
}
