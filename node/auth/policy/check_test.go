package policy_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/auth/policy"
)

func TestPolicyErrorsNameThePositionOrField(t *testing.T) {
	const good = `{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/*"}`
	const whole = `{"Statement":[` + good + `]}`
	second := func(old, changed string) string {
		return `{"Statement":[` + good + "," + strings.Replace(good, old, changed, 1) + `]}`
	}
	for document, want := range map[string]string{
		"{\n  \"Statement\": [,]}":             "line 2, column 17",
		"":                                     "line 1, column 1",
		"\ufeff" + whole:                       "byte-order mark",
		whole + "\n" + whole:                   "line 2, column 1",
		`{"Statements":[]}`:                    `unknown field "Statements"`,
		`{"Version":2012}`:                     `"Version" has the wrong type`,
		`{"Statement":[],` + whole[1:]:         `"Statement" appears twice`,
		second(`{`, `{"effect":"Deny",`):       `"Effect" appears twice`,
		second(`"Action"`, `"Actions"`):        `unknown field "Actions" (statement 2)`,
		second(`"Allow"`, `"allow"`):           `Effect "allow": use Allow or Deny (statement 2)`,
		second(`"Principal":"*",`, ``):         "Principal and NotPrincipal is required (statement 2)",
		second(`s3:GetObject`, `s3:GetObjekt`): `"s3:GetObjekt" is not supported (statement 2)`,
	} {
		if err := policy.Check([]byte(document), "b"); !errors.As(err, new(*policy.Error)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", document, err, want)
		}
	}
	if _, err := policy.Decode(inOldFormat([]byte(`{"Statement":[],` + whole[1:] + "x"))); err != nil {
		t.Errorf("a policy that an earlier release stored: %v", err)
	}
}

func TestActionsMustApplyToAResource(t *testing.T) {
	const bucket, objects = `"arn:aws:s3:::b"`, `"arn:aws:s3:::b/*"`
	for _, tc := range []struct {
		actions, resources string
		valid              bool
	}{
		{`"Action":"s3:GetObject"`, bucket, false},
		{`"Action":"s3:ListBucket"`, objects, false},
		{`"Action":["s3:ListBucket","s3:GetObject"]`, bucket, false},
		{`"Action":"s3:GetObject*"`, bucket, false},
		{`"Action":["s3:ListBucket","s3:GetObject"]`, bucket + "," + objects, true},
		{`"Action":["s3:ListBucket","s3:GetObject"]`, `"arn:aws:s3:::b*"`, true},
		{`"Action":["s3:*","s3:Get*","s3:ReplicateObject"]`, bucket, true},
		{`"NotAction":"s3:DeleteObject"`, objects, true},
	} {
		document := []byte(`{"Statement":{"Effect":"Allow","Principal":"*",` + tc.actions + `,"Resource":[` + tc.resources + `]}}`)
		if err := policy.CheckNew(document, "b"); (err == nil) != tc.valid || err != nil && !strings.Contains(err.Error(), "Action does not apply to any resource(s)") {
			t.Errorf("%s: %v", document, err)
		}
		if _, err := policy.Decode(policy.Encode(document)); errors.Join(err, policy.Check(document, "b")) != nil {
			t.Errorf("%s is refused although it is in use", document)
		}
	}
}

func TestANewPolicyMustBeUnicode(t *testing.T) {
	for folder, valid := range map[string]bool{"büro": true, `b\u00fcro`: true, `\ud83d\ude00`: true, "b\xfcro": false, `b\ud800`: false} {
		rest := `"Effect":"Deny","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/` + folder + `/*"}]}`
		ofBucket, ofUser := []byte(`{"Statement":[{"Principal":"*",`+rest), []byte(`{"Statement":[{`+rest)
		if err := policy.CheckNew(ofBucket, "b"); (err == nil) != valid {
			t.Errorf("bucket policy with %q: %v", folder, err)
		}
		if _, err := policy.ParseNewIdentity(ofUser); (err == nil) != valid {
			t.Errorf("identity policy with %q: %v", folder, err)
		}
		_, bucketErr := policy.Decode(policy.Encode(ofBucket))
		_, userErr := policy.ParseIdentity(ofUser)
		if err := errors.Join(bucketErr, userErr); err != nil {
			t.Errorf("stored policy with %q: %v", folder, err)
		}
	}
}

func TestANewDenyTestsAKeyOncePerOperator(t *testing.T) {
	for condition, valid := range map[string]bool{
		`"StringEquals":{"aws:Referer":["a","b"]}`:                                   true,
		`"StringLike":{"aws:Referer":"a*"},"StringNotEquals":{"aws:Referer":"ab"}`:   true,
		`"StringEquals":{"s3:ExistingObjectTag/a":"1","s3:ExistingObjectTag/A":"2"}`: true,
		`"StringEquals":{"aws:Referer":"a","aws:Referer":"b"}`:                       false,
		`"StringEquals":{"aws:Referer":"a"},"StringEquals":{"aws:referer":"b"}`:      false,
	} {
		rest := `"Effect":"Deny","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/*","Condition":{` + condition + `}}]}`
		ofBucket := []byte(`{"Statement":[{"Principal":"*",` + rest)
		if err := policy.CheckNew(ofBucket, "b"); (err == nil) != valid {
			t.Errorf("bucket policy with %s: %v", condition, err)
		}
		if _, err := policy.ParseNewIdentity([]byte(`{"Statement":[{` + rest)); (err == nil) != valid {
			t.Errorf("identity policy with %s: %v", condition, err)
		}
		if _, err := policy.Decode(policy.Encode(ofBucket)); err != nil {
			t.Errorf("stored policy with %s: %v", condition, err)
		}
	}
}
