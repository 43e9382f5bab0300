package sse_test

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/sse"
)

func TestEverySpellingOfAKeyIDHasTheSameName(t *testing.T) {
	for _, id := range []string{
		"team/app", "alias/team/app", "arn:aws:kms:team/app",
		"arn:aws:kms:us-east-1:111122223333:key/team/app", "arn:aws-cn:kms:::alias/team/app",
	} {
		m := sse.Mode{Algorithm: sse.KMS, KeyID: id}
		if err := m.Validate(); err != nil || m.KeyName() != "team/app" {
			t.Errorf("%s: name %q, %v", id, m.KeyName(), err)
		}
	}
}

func TestInvalidHeadersAreRefused(t *testing.T) {
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	for _, c := range [][3]string{
		{"aws:KMS", "", ""}, {"aws:kms:dsse", "", ""}, {"", "k", ""}, {"AES256", "k", ""}, {"AES256", "", encode("{}")},
		{"aws:kms", "a b", ""}, {"aws:kms", "alias/", ""}, {"aws:kms", "alias/alias/k", ""}, {"aws:kms", "arn:aws:s3:::k", ""},
		{"aws:kms", strings.Repeat("k", sse.MaxKeyName+1), ""}, {"aws:kms", "arn:aws:kms:" + strings.Repeat("r", sse.MaxKeyID) + "::key/k", ""},
		{"aws:kms", "k", "{}"}, {"aws:kms", "k", encode("null")}, {"aws:kms", "k", encode(`{"a":1}`)}, {"aws:kms", "k", encode("{\"a\":\"\xff\"}")},
		{"aws:kms", "k", encode(`{"a":"` + strings.Repeat("x", sse.MaxContext) + `"}`)},
	} {
		if m, err := sse.FromHeader(http.Header{sse.AlgorithmHeader: {c[0]}, sse.KeyIDHeader: {c[1]}, sse.ContextHeader: {c[2]}}); err == nil {
			t.Errorf("%.60q is accepted as %+v", c, m)
		}
	}
}

func TestStoredFormIsStable(t *testing.T) {
	h := sse.DataKeyHeader{Mode: sse.Mode{Algorithm: sse.KMS, KeyID: "k", Context: "{}", BucketKey: true}, Version: sse.VersionID([]byte("version1"))}
	const want = "\x02\x01version1\x01\x00\x02k{}"
	if got := h.Encode(); string(got) != want {
		t.Errorf("encoded as %q", got)
	}
	if back, rest, ok := sse.SplitDataKey([]byte(want + "rest")); !ok || back != h || string(rest) != "rest" {
		t.Errorf("decoded as %+v, %q, %t", back, rest, ok)
	}
	h.KeyID, h.Context = strings.Repeat("k", sse.MaxKeyID), strings.Repeat("c", sse.MaxContext)
	if size := len(h.Encode()) + 12 + 32 + 16; size > sse.MaxDataKey {
		t.Errorf("the largest data key has %d bytes", size)
	}
}

func FuzzSplitDataKey(f *testing.F) {
	f.Add([]byte("\x02\x01version1\x01\x00\x02k{}rest"))
	f.Add([]byte("\x02\x00version1\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, stored []byte) {
		h, rest, ok := sse.SplitDataKey(stored)
		if ok != sse.Of(stored).IsKMS() || ok && !bytes.Equal(append(h.Encode(), rest...), stored) {
			t.Errorf("decoded as %+v, %q, %t", h, rest, ok)
		}
	})
}
