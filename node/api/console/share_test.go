package console

import (
	"encoding/json"
	"testing"
)

func TestLinkPolicyHasNoWildcardsOrVariables(t *testing.T) {
	var policy struct{ Statement []struct{ Resource string } }
	if err := json.Unmarshal(readPolicy(objectName{Bucket: "files", Key: `*?${aws:userid}"`}), &policy); err != nil {
		t.Fatal(err)
	}
	if want := `arn:aws:s3:::files/${*}${?}${$}{aws:userid}"`; len(policy.Statement) != 1 || policy.Statement[0].Resource != want {
		t.Errorf("policy %+v, want the resource %s", policy, want)
	}
}
