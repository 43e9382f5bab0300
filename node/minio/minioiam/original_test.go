package minioiam

import (
	"bytes"
	"testing"

	"github.com/partstore/partstore/node/auth/policy"
)

func policyOf(statement string) []byte {
	return []byte(`{"Version": "2012-10-17", "Statement": [{` + statement + `}]}`)
}

const readsFiles = `"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/*"`

func TestOriginalTextIsNotShownAfterAnEdit(t *testing.T) {
	text := policyOf(readsFiles)
	stored, _, err := Dialect{}.Translate(text)
	if got := (Dialect{}).Original(stored); err != nil || !bytes.Equal(got, text) {
		t.Fatalf("%s, %v", got, err)
	}
	edited := bytes.Replace(stored, []byte(`"s3:GetObjectVersion"`), []byte(`"s3:PutObject"`), 1)
	if got := (Dialect{}).Original(edited); !bytes.Contains(got, []byte("s3:PutObject")) || bytes.Contains(got, []byte(policy.MinIOVersion)) {
		t.Errorf("after an edit: %s", got)
	}
}

func TestTranslateRefusesWhatItWouldChange(t *testing.T) {
	for _, statement := range []string{
		readsFiles + `, "Condition": {"StringEquals": {"aws:principaltype": "User"}}`,
		readsFiles + `, "Principal": {"AWS": "someone"}`,
		readsFiles + `, "Unless": "x"`,
		`"Effect": "Deny", "Action": "s3:DeleteObjcet", "Resource": "arn:aws:s3:::*"`,
		`"Effect": "Deny", "Action": "s3:DeleteObject"`,
		`"Effect": "Deny", "Action": "kms:Decrypt", "Resource": "arn:aws:s3:::*"`,
	} {
		if stored, _, err := (Dialect{}).Translate(policyOf(statement)); err == nil {
			t.Errorf("%s became %s", statement, stored)
		}
	}
}

func FuzzDialect(f *testing.F) {
	f.Add(policyOf(readsFiles + `, "Principal": "*"`))
	f.Fuzz(func(t *testing.T, text []byte) {
		stored, notes, err := Dialect{}.Translate(text)
		if got := (Dialect{}).Original(stored); err == nil && len(notes) == 0 && !bytes.Equal(got, text) {
			t.Errorf("%q came back as %q", text, got)
		}
	})
}
