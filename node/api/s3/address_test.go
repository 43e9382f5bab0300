package s3

import (
	"testing"

	"github.com/partstore/partstore/internal/front"
)

func TestHostBucket(t *testing.T) {
	bases := []string{"example.com", "s3.example.com"}
	for host, want := range map[string]string{
		"example.com": "", "s3.example.com": "", "elsewhere": "", "10.0.0.1": "", "notexample.com": "",
		"a.example.com": "a", "a.b.example.com": "a.b", "a.s3.example.com": "a", "a.b.s3.example.com": "a.b",
	} {
		if got := hostBucket(host, bases); got != want {
			t.Errorf("%s is bucket %q, want %q", host, got, want)
		}
	}
	for header, want := range map[string]string{"A.Example.com:80": "a.example.com", "a.": "a", "[::1]:80": "::1", "[::1]": "::1", "a": "a"} {
		if got := front.NormalHost(header); got != want {
			t.Errorf("%s is host %q, want %q", header, got, want)
		}
	}
}

func TestLocate(t *testing.T) {
	type place struct {
		level       level
		bucket, key string
	}
	for _, tc := range []struct {
		ofHost, target string
		want           place
	}{
		{"", "/", place{serviceLevel, "", ""}},
		{"", "/b", place{bucketLevel, "b", ""}},
		{"", "/b/?list-type=2", place{bucketLevel, "b", ""}},
		{"", "/b//a/./../c%2Fd+e%2B", place{objectLevel, "b", "/a/./../c/d+e+"}},
		{"", "http://host/b/k", place{objectLevel, "b", "k"}},
		{"", "http://host?acl", place{serviceLevel, "", ""}},
		{"h", "/", place{bucketLevel, "h", ""}},
		{"h", "/b/k", place{objectLevel, "h", "b/k"}},
		{"h", "//k", place{objectLevel, "h", "/k"}},
	} {
		path, _ := front.SplitTarget(tc.target)
		got, err := locate(tc.ofHost, path)
		if err != nil || (place{got.level, got.bucket, got.key}) != tc.want {
			t.Errorf("%q, %s: %+v, %v; want %+v", tc.ofHost, tc.target, got, err, tc.want)
		}
	}
	for _, path := range []string{"*", "/%zz", "/b/%zz"} {
		if got, err := locate("", path); err == nil {
			t.Errorf("%s: %+v", path, got)
		}
	}
}
