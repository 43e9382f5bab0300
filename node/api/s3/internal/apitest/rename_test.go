package apitest

import (
	"strings"
	"sync"
	"testing"
)

const renameFrom = "X-Amz-Rename-Source: "

func renameTo(key, source string, header ...string) request {
	return call("PUT", "/"+key+"?renameObject", "", append(header, renameFrom+source)...)
}

// hasContent checks the content of an object in mybucket, and returns the response.
func (s *server) hasContent(key, want string, header ...string) answer {
	s.T.Helper()
	a := s.must(call("GET", "/"+key, "", header...), 200)
	if a.body != want {
		s.T.Errorf("%s = %.100q, want %.100q", key, a.body, want)
	}
	return a
}

func TestRenameSources(t *testing.T) {
	s := newServer(t)
	s.must(call("PUT", "", ""), 200)
	for _, source := range []string{"/mybucket/d/a%20b+c", "mybucket%2Fd%2Fa%20b%2Bc", "d/a%20b+c", "/d/a b+c"} {
		s.must(call("PUT", "/d/a%20b%2Bc", source, "X-Amz-Meta-A: b", "X-Amz-Tagging: c=d", "X-Amz-Server-Side-Encryption: AES256"), 200)
		s.must(renameTo("new", source), 200)
		if h := s.hasContent("new", source).header; h.Get("X-Amz-Meta-A") != "b" || h.Get("X-Amz-Tagging-Count") != "1" {
			t.Errorf("headers after the rename: %v", h)
		}
		s.refuses(renameTo("new", source), 404, "NoSuchKey")
	}
	s.must(call("PUT", "/new", "outer"), 200)
	s.must(call("PUT", "/mybucket/new", "inner"), 200)
	s.refuses(renameTo("x", "mybucket/new"), 400, "InvalidArgument")
	s.must(call("PUT", "//new", "slash"), 200)
	s.refuses(renameTo("x", "/new"), 400, "InvalidArgument")
	s.refuses(renameTo("x", "%2Fnew"), 400, "InvalidArgument")
	s.must(renameTo("y", "/mybucket//new"), 200)
	s.hasContent("y", "slash")
	s.refuses(renameTo("x", ""), 400, "InvalidArgument")
	s.refuses(renameTo("x", "new?versionId=null"), 400, "InvalidRequest")
	s.refuses(call("PUT", "/x?renameObject", "body", renameFrom+"new"), 400, "InvalidRequest")
	s.refuses(call("PUT", "/new", "", renameFrom+"x"), 400, "InvalidRequest")
	s.must(renameTo("new", "/mybucket/new"), 200)
	s.hasContent("new", "outer")
}

func TestRenameConditions(t *testing.T) {
	s := newServer(t)
	s.must(call("PUT", "", ""), 200)
	const one, two = `"c4ca4238a0b923820dcc509a6f75849b"`, `"c81e728d9d4c2f636f067f89cc14862c"`
	const past, future, source = "Mon, 02 Jan 2006 15:04:05 GMT", "Fri, 01 Jan 2100 00:00:00 GMT", "X-Amz-Rename-Source-"
	for header, status := range map[string]int{
		"If-None-Match: *": 412, "If-Match: " + one: 412, "If-Match: " + two: 200,
		"If-Modified-Since: " + past: 200, "If-Modified-Since: " + future: 412,
		"If-Unmodified-Since: " + past: 412, "If-Unmodified-Since: " + future: 200, "If-Unmodified-Since: today": 400,
		source + "If-Match: " + one: 200, source + "If-Match: " + two: 412, source + "If-None-Match: *": 412,
		source + "If-Modified-Since: " + future: 412, source + "If-Unmodified-Since: " + past: 412,
		"X-Amz-Meta-A: b": 400, "X-Amz-Client-Token: " + strings.Repeat("x", 65): 400,
	} {
		s.must(call("PUT", "/a", "1"), 200)
		s.must(call("PUT", "/b", "2"), 200)
		if s.must(renameTo("b", "a", header), status); status == 200 {
			s.hasContent("b", "1")
		} else {
			s.hasContent("a", "1")
			s.hasContent("b", "2")
		}
	}
	s.must(renameTo("free", "b", "If-Match: *"), 412)
	s.must(renameTo("free", "b", "If-Modified-Since: "+past), 412)
	s.must(renameTo("free", "b", "If-None-Match: *"), 200)
}

// succeeding sends requests at the same time, and returns those that got status 200.
func (s *server) succeeding(requests ...request) (succeeded []request) {
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, r := range requests {
		wg.Go(func() {
			if s.do(r).status == 200 {
				mu.Lock()
				defer mu.Unlock()
				succeeded = append(succeeded, r)
			}
		})
	}
	wg.Wait()
	return succeeded
}

func TestRenameRacesAndRetries(t *testing.T) {
	s := newServer(t)
	s.must(call("PUT", "", ""), 200)
	s.must(call("PUT", "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"), 200)
	old := s.must(call("PUT", "/a", "first"), 200).header.Get("X-Amz-Version-Id")
	r := renameTo("b", "a", "X-Amz-Client-Token: t", "If-None-Match: *")
	if n := len(s.succeeding(r, r, r, r)); n != 4 {
		t.Errorf("%d of 4 retries succeeded", n)
	}
	s.hasContent("a?versionId="+old, "first")
	s.must(call("PUT", "/a", "second"), 200)
	s.must(r, 200)
	s.refuses(renameTo("b", "a", "X-Amz-Client-Token: t"), 400, "IdempotencyParameterMismatch")
	s.hasContent("a", "second")
	s.hasContent("b", "first")
	if n := len(s.succeeding(renameTo("c", "a", "If-None-Match: *"), renameTo("c", "b", "If-None-Match: *"))); n != 1 {
		t.Errorf("%d renames took the same free key", n)
	}
}
