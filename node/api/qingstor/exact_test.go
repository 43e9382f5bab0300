package qingstor

import (
	"testing"

	"github.com/partstore/partstore/internal/front"
)

func TestARepeatedMemberIsRefused(t *testing.T) {
	for _, body := range []string{`{"objects":[{"key":"a","key":"b"}]}`, `{"objects":[{"key":"a"}],"Objects":[{"key":"b"}]}`} {
		if keys, _, err := parseDelete([]byte(body)); err == nil {
			t.Errorf("%s deletes %+v", body, keys)
		}
	}
	s := newServer(t)
	id := s.initiate(t, "k")
	s.must(t, request{method: "PUT", target: partTarget("k", id, 0)}, 201)
	complete := request{method: "POST", target: "/mybucket/k?upload_id=" + id, body: `{"object_parts":[{"part_number":1,"part_number":0}]}`}
	s.refuses(t, complete, 400, "invalid_request")
}

func TestAFormPolicyMeansWhatItSays(t *testing.T) {
	f := form{&front.Form{Fields: map[string]string{"key": "\ufffd"}}}
	for policy, valid := range map[string]bool{
		`{"key":"\ufffd"}`: true, "{\"key\":\"\xff\"}": false, `{"key":"other","key":"\ufffd"}`: false,
	} {
		if err := f.obeys([]byte(policy)); (err == nil) != valid {
			t.Errorf("%s: %v", policy, err)
		}
	}
}
