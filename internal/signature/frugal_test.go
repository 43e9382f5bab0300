package signature

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/frugal"
)

// Very large or unusual request headers use a proportionate amount of memory.
func TestLargeRequestsAreFrugal(t *testing.T) {
	const size = 64 << 10 // no server takes longer heads
	fill := func(text string) string { return strings.Repeat(text, size/len(text)) }
	names := fill("a;") + "host"
	many := func(r *http.Request) {
		for i := range size / 16 {
			r.Header["X-Amz-"+strings.Repeat("x", 4)+string(rune('a'+i%26))+string(rune(0x100+i))] = []string{"v"}
		}
	}
	tests := []struct {
		name   string
		change func(*http.Request)
		want   Code
	}{
		{"a path to be encoded", uri("/test.txt", "/"+fill("(")), SignatureDoesNotMatch},
		{"a path of blanks", uri("/test.txt", "/"+fill("%20")), SignatureDoesNotMatch},
		{"a value to be encoded", uri("/test.txt", "/?a="+fill("(")), SignatureDoesNotMatch},
		{"a value of pluses", uri("/test.txt", "/?a="+fill("+")), SignatureDoesNotMatch},
		{"many parameters", uri("/test.txt", "/?"+fill("a&")), InvalidArgument},
		{"many signed names", authorization("SignedHeaders=", "SignedHeaders="+names), AuthorizationHeaderMalformed},
		{"many fields", authorization("Credential", fill(",")), AuthorizationHeaderMalformed},
		{"a long credential", authorization(testKey, fill("/")), InvalidAccessKeyID},
		{"a long region", authorization("us-east-1", fill("r")), AuthorizationHeaderMalformed},
		{"a long value", set("Range", fill("  a")), SignatureDoesNotMatch},
		{"many headers", many, AccessDenied},
	}
	v := testVerifier(testTime)
	for _, tc := range tests {
		r := signVector(t, 0)
		tc.change(r)
		var err error
		frugal.Check(t, size, frugal.Base, func() { _, err = v.Verify(r, "", secretOf) })
		if !errors.Is(err, tc.want) {
			t.Errorf("%s: %.300v, want %s", tc.name, err, string(tc.want))
		}
		if t.Failed() {
			t.Fatal(tc.name)
		}
	}
	for _, target := range []string{"/" + fill("(") + "?", "/b/k?uploadId=" + fill("(") + "&", "/b/k?x-amz-meta-k=" + fill("%28") + "&", "/b/k?" + strings.Repeat("x-amz-a&", 1000)} {
		r := request2(t, http.MethodGet, "/b/k", "AAAA")
		uri("/b/k?", target)(r)
		var err error
		frugal.Check(t, size, frugal.Base, func() { _, err = v.Verify(r, "", secretOf) })
		if !errors.Is(err, SignatureDoesNotMatch) || t.Failed() {
			t.Fatalf("version 2, %.30s: %.300v", target, err)
		}
	}
}
