// Package publish builds the settings that publish a bucket: the website configuration, and the
// policy statements that allow anonymous downloads.
//
// It never changes the meaning of any other statement.
package publish

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// grantSid identifies the statement. The console uses it too.
const grantSid = "PartstoreWebsite"

// CheckPublicAccess returns an error if a stored Block Public Access setting would refuse or ignore the statement.
func CheckPublicAccess(stored []byte) error {
	if block := object.ReadPublicAccess(stored); block.BlockPolicies || block.RestrictPolicies {
		return errors.New("the bucket has Block Public Access enabled; to publish it, turn off BlockPublicPolicy and RestrictPublicBuckets")
	}
	return nil
}

// Grant returns a stored policy, which may be empty, with the statement. If the policy has it
// already, it stays as it is: the owner may have narrowed it.
func Grant(stored []byte, bucket string) ([]byte, error) {
	d, err := readPolicy(stored)
	if err != nil || slices.ContainsFunc(d.Statement, isGrant) {
		return stored, err
	}
	d.Statement = append(d.Statement, fmt.Appendf(nil,
		`{"Sid":%q,"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"}`, grantSid, bucket))
	if stored, err = d.encode(); err != nil {
		return nil, err
	}
	_, err = s3.StoredPolicy(bucket, stored[1:])
	return stored, err
}

// Granted reports whether a stored policy has the statement.
func Granted(stored []byte) bool {
	d, err := readPolicy(stored)
	return err == nil && slices.ContainsFunc(d.Statement, isGrant)
}

// Revoke returns a stored policy without the statement, or nil if it has no other.
func Revoke(stored []byte) ([]byte, error) {
	if !s3.Wrote(stored) || !bytes.Contains(stored, []byte(grantSid)) {
		return stored, nil
	}
	d, err := readPolicy(stored)
	if err != nil {
		return nil, err
	}
	if d.Statement = slices.DeleteFunc(d.Statement, isGrant); len(d.Statement) == 0 {
		return nil, nil
	}
	return d.encode()
}

func isGrant(statement json.RawMessage) bool {
	var s struct{ Sid, Effect string }
	return json.Unmarshal(statement, &s) == nil && s.Sid == grantSid && s.Effect == "Allow"
}

type policyDocument struct {
	Version   string `json:",omitempty"`
	ID        string `json:"Id,omitempty"`
	Statement statements

	format byte // is kept, because wildcards cover more actions in the current format
}

// statements is a list, or a single statement.
type statements []json.RawMessage

func (s *statements) UnmarshalJSON(b []byte) error {
	if b[0] == '[' {
		return json.Unmarshal(b, (*[]json.RawMessage)(s))
	}
	*s = statements{bytes.Clone(b)}
	return nil
}

func readPolicy(stored []byte) (d policyDocument, err error) {
	if len(stored) == 0 {
		stored = policy.Encode([]byte(`{"Version":"2012-10-17","Statement":[]}`))
	}
	if !s3.Wrote(stored) {
		return d, errors.New("the bucket policy was set with the QingStor API; replace it with an S3 policy, or delete it")
	}
	d.format = stored[0]
	if err := json.Unmarshal(stored[1:], &d); err != nil {
		return d, fmt.Errorf("read the bucket policy: %w", err)
	}
	if name := strictjson.RepeatedField(stored[1:], 1); name != "" {
		return d, fmt.Errorf("the bucket policy has the field %.100q twice; correct the policy first", name)
	}
	return d, nil
}

func (d policyDocument) encode() ([]byte, error) {
	out := bytes.NewBuffer([]byte{d.format})
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(d)
	return bytes.TrimSuffix(out.Bytes(), []byte{'\n'}), err
}
