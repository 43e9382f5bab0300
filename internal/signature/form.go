package signature

import (
	"crypto/hmac"
	"encoding/hex"
	"time"
)

// VerifyForm checks the signature of a POST form's policy, and returns the signer's access key ID, or "" for an
// unsigned form. It reads the fields by their lower-case names. It does not check the policy's conditions or expiry.
func (v *Verifier) VerifyForm(field func(name string) string, secret Secret) (accessKeyID string, err error) {
	policy := field("policy")
	version4 := field("x-amz-signature") != "" || field("x-amz-credential") != ""
	version2 := field("signature") != "" || field("awsaccesskeyid") != ""
	switch {
	case version4 && version2:
		return "", refuse(InvalidArgument, "Only one auth mechanism allowed")
	case !version4 && !version2:
		return "", nil
	case version2 && v.RefuseVersion2:
		return "", errVersion2
	case policy == "":
		return "", refuse(InvalidArgument, "Bucket POST must contain a field named 'policy'.")
	case !v.AllowSessionToken && field("x-amz-security-token") != "":
		return "", refuse(InvalidToken, "The provided token is malformed or otherwise invalid.")
	case version4:
		return v.form4(field, policy, secret)
	}
	id := field("awsaccesskeyid")
	word, err := lookUp(secret, id)
	if err != nil {
		return "", err
	}
	if !signedBy2(word, field("signature"), policy) {
		return "", formMismatch(field)
	}
	return id, nil
}

func (v *Verifier) form4(field func(name string) string, policy string, secret Secret) (accessKeyID string, err error) {
	if field("x-amz-algorithm") != algorithm {
		return "", refuse(InvalidArgument, "X-Amz-Algorithm only supports AWS4-HMAC-SHA256")
	}
	c, ok := parseCredential(field("x-amz-credential"), serviceS3)
	if !ok {
		return "", refuse(InvalidArgument, "X-Amz-Credential is not of the form ID/date/region/s3/aws4_request")
	}
	if t, err := time.Parse(timeForm, field("x-amz-date")); err != nil || t.Format(dateForm) != c.date {
		return "", refuse(InvalidArgument, "X-Amz-Date must have the form 20060102T150405Z and match the date of the credential")
	}
	word, err := lookUp(secret, c.accessKeyID)
	if err != nil {
		return "", err
	}
	want := v.keys.get(word, c.date, c.region, c.service).sign([]byte(policy))
	if !hmac.Equal([]byte(hex.EncodeToString(want[:])), []byte(field("x-amz-signature"))) {
		return "", formMismatch(field)
	}
	return c.accessKeyID, nil
}

// formMismatch refuses the signature of a form. It does not echo the policy of a form with a
// session token, because that policy contains the token.
func formMismatch(field func(name string) string) *Error {
	if field("x-amz-security-token") != "" {
		return mismatch("...")
	}
	return mismatch(field("policy"))
}
