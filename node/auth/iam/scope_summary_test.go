package iam_test

import (
	"bytes"
	"testing"

	"github.com/partstore/partstore/node/auth/iam"
)

func TestSummarizeScope(t *testing.T) {
	for _, access := range []iam.Access{iam.ReadWrite, iam.ReadOnly, iam.WriteOnly} {
		for _, prefix := range []string{"", "a/b/", "*", "${*}?$", "R&D <é>"} {
			scope, err := iam.KeySpec{Bucket: "photos", Prefix: prefix, Access: access}.ScopeDocument()
			if err != nil {
				t.Fatal(err)
			}
			if got, ok := iam.SummarizeScope(scope); !ok || got.Bucket != "photos" || got.Prefix != prefix || got.Access != access {
				t.Errorf("access %d, prefix %q: got %+v, %v", access, prefix, got, ok)
			}
			wider := bytes.Replace(scope, []byte("s3:GetBucketLocation"), []byte("s3:*"), 1)
			if got, ok := iam.SummarizeScope(wider); ok {
				t.Errorf("%s is summarized as %+v", wider, got)
			}
		}
	}
	for _, scope := range []string{"", "{}", `{"Statement":[{}]}`} {
		if got, ok := iam.SummarizeScope([]byte(scope)); ok {
			t.Errorf("%q is summarized as %+v", scope, got)
		}
	}
}
