package apitest

import "testing"

func TestPolicyThatGrantsNothingIsRefused(t *testing.T) {
	s := newPermissionLab(t).server
	s.must(call("PUT", "", ""), 200)
	working := bucketPolicy("mybucket", rule("Allow", "*", "GetObject:*", ""))
	s.must(call("PUT", "?policy", working), 204)
	s.refuses(call("PUT", "?policy", bucketPolicy("mybucket", rule("Allow", "*", "GetObject", ""))), 400, "MalformedPolicy")
	if got := s.must(call("GET", "?policy", ""), 200).body; got != working {
		t.Errorf("the policy is %s", got)
	}
}
