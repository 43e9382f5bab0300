package policy

import "testing"

func TestANewDenyMustBeEnforceable(t *testing.T) {
	const key = `"arn:aws:kms:us-east-1:1:key/billing"`
	for fields, refused := range map[string]bool{
		`"Effect":"Deny","Action":"kms:Decrypt","Resource":"*"`:                                                        true,
		`"Effect":"Deny","Action":["s3:PutObject","KMS:Generate*"],"Resource":"*"`:                                     true,
		`"Effect":"Deny","Action":"*","Resource":` + key:                                                               true,
		`"Effect":"Deny","NotAction":"s3:*","Resource":` + key:                                                         true,
		`"Effect":"Deny","Action":"*","Resource":"*","Condition":{"DateLessThan":{"aws:TokenIssueTime":"2030-01-01"}}`: true,
		`"Effect":"Allow","Action":"kms:Decrypt","Resource":` + key:                                                    false,
		`"Effect":"Deny","Action":"*","Resource":"*"`:                                                                  false,
		`"Effect":"Deny","NotAction":["s3:GetObject","kms:Decrypt"],"Resource":"*"`:                                    false,
	} {
		doc := []byte(`{"Statement":[{` + fields + `}]}`)
		if _, err := ParseNewIdentity(doc); (err != nil) != refused {
			t.Errorf("%s: %v", fields, err)
		}
		if _, err := ParseIdentity(doc); err != nil {
			t.Errorf("stored %s: %v", fields, err)
		}
	}
}
