package apitest

import (
	"strings"
	"testing"
)

func TestHostsOutsideTheBaseDomains(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", host: "photos.localhost:9000", target: "/"}, 200)
	s.must(request{method: "PUT", host: "localhost:9000", target: "/backup"}, 200)
	s.must(request{method: "PUT", host: "photos.localhost:9000", target: "/backup/index", body: "x"}, 200)
	s.must(request{target: "/photos/backup/index"}, 200)
	s.refuses(request{target: "/backup/index"}, 404, "NoSuchKey")

	// A server may have the name of one of its buckets.
	const stray = "photos.store.example:9000"
	s.must(request{host: stray, target: "/photos/backup/index"}, 200)
	s.must(request{host: stray, target: "/"}, 200)
	s.must(request{host: "node1.store.example", target: "/?delimiter=%2F"}, 200)

	for _, tc := range []struct {
		request
		code  string
		hints bool
	}{
		{request{host: stray, target: "/?list-type=2"}, "MethodNotAllowed", true},
		{request{host: stray, target: "/?delimiter=%2F&prefix="}, "InvalidRequest", true},
		{request{host: stray, target: "/albums/cat.jpg"}, "NoSuchBucket", true},
		{request{host: stray, method: "PUT", target: "/dog.jpg", body: "jpg"}, "InvalidArgument", true},
		{request{host: "store.localhost", target: "/photos/backup/index"}, "NoSuchBucket", true},
		{request{host: "node1.store.example", target: "/albums/cat.jpg"}, "NoSuchBucket", false},
		{request{host: stray, target: "/albums/cat.jpg", spoil: unsigned}, "AccessDenied", false},
	} {
		if a := s.do(tc.request); a.code() != tc.code || strings.Contains(a.body, "base_domains") != tc.hints {
			t.Errorf("%s %s%s: %d %s", tc.method, tc.host, tc.target, a.status, a.body)
		}
	}
}
