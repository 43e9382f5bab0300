package minioiam

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

// originalPrefix starts the Id of a translated policy that carries its original text there.
const originalPrefix = "translated from "

// PolicyName returns the name under which one of MinIO's policies is stored.
func PolicyName(name string) string { return policyName(name) }

// GroupName returns the name under which one of MinIO's groups is stored.
func GroupName(name string) string { return validName(name) }

// Dialect translates single policies for MinIO's admin API. Its zero value is for named policies.
type Dialect struct {
	Inline bool   // the policy limits a key
	Root   string // the name of the root user, if the policy limits one of its keys
}

// Translate returns the document to store for one of MinIO's policies, and notes on actions that it
// left out. Unlike an import, it refuses a statement that it would have to drop or rewrite. The
// document includes the original text if both fit the size limit.
func (l Dialect) Translate(text []byte) (stored []byte, notes []string, err error) {
	statements, notes, err := l.translator().exactly(text)
	if err == nil {
		err = checkDenies(text)
	}
	if err != nil {
		return nil, nil, iam.InvalidError(err.Error())
	}
	stored, err = json.Marshal(document{Version: policy.MinIOVersion, ID: originalPrefix + string(text), Statement: statements})
	if len(stored) > metadata.MaxPolicySize {
		return encode(statements...), append(notes, "the policy is too large to keep its original text"), nil
	}
	return stored, notes, err
}

// checkDenies refuses a valid policy with a Deny that the translation would leave out, although a request can use a KMS key.
func checkDenies(text []byte) error {
	d, err := decode(withoutPublicPrincipals(text))
	for i, s := range d.Statement {
		for _, action := range s.Action {
			if err := policy.CheckDeniedAction(action); err != nil && !s.allows() {
				return fmt.Errorf("statement %d is not supported: %w", i+1, err)
			}
		}
	}
	return err
}

func (l Dialect) translator() translator { return translator{inline: l.Inline, root: l.Root} }

// exactly translates a policy, unless a statement would change its meaning.
func (t translator) exactly(text []byte) (statements []statement, notes []string, err error) {
	if !json.Valid(text) || !utf8.Valid(text) {
		return nil, nil, errors.New("the policy is not valid JSON")
	}
	d, err := decode(withoutPublicPrincipals(text))
	switch {
	case err != nil:
		return nil, nil, err
	case d.Version != "2012-10-17" && d.Version != "":
		return nil, nil, fmt.Errorf("invalid policy Version %.100q: use 2012-10-17", d.Version)
	case len(d.Statement) == 0 && !t.inline:
		return nil, nil, errors.New("the policy has no statements")
	}
	for i, s := range d.Statement {
		if err := t.check(s); err != nil {
			return nil, nil, fmt.Errorf("statement %d is not supported: %w", i+1, err)
		}
	}
	statements, notes = t.policy(d)
	complete, err := decodeStored(encode(statements...)) // an empty policy gains a statement
	return complete.Statement, notes, err
}

// check refuses a statement that has no exact translation, or that names an action that neither store knows.
func (t translator) check(s statement) error {
	if _, err := t.statement(s); err != nil && !s.needsLDAP() {
		return err
	}
	if foreign := s.foreignActions(); len(foreign) > 0 {
		if _, err := policy.ParseIdentity(encode(statement{Effect: s.Effect, Action: foreign, Resource: list{arn + "*"}})); err != nil {
			return withoutPosition(err)
		}
	}
	isS3 := func(action string) bool { return strings.HasPrefix(action, "s3:") }
	if len(s.Resource)+len(s.NotResource) == 0 && slices.ContainsFunc(s.Action, isS3) {
		return errors.New("it has no Resource")
	}
	return nil
}

// Original returns a stored policy for a MinIO client: the text that it was translated from, or else
// the policy itself. The text does not count once somebody has edited the statements.
func (l Dialect) Original(stored []byte) []byte {
	if d, err := decodeStored(stored); err == nil {
		if text, ok := strings.CutPrefix(d.ID, originalPrefix); ok {
			for _, t := range []translator{l.translator(), l.translator().of05()} {
				if statements, _, err := t.exactly([]byte(text)); err == nil && bytes.Equal(encode(statements...), encode(d.Statement...)) {
					return []byte(text)
				}
			}
		}
	}
	return bytes.Replace(stored, []byte(`"`+policy.MinIOVersion+`"`), []byte(`"2012-10-17"`), 1)
}

func decodeStored(stored []byte) (d document, err error) {
	if len(stored) > metadata.MaxPolicySize {
		return d, fmt.Errorf("the translated policy has %d bytes; at most %d are allowed", len(stored), metadata.MaxPolicySize)
	}
	return decode(stored)
}

// withoutPublicPrincipals removes each Principal that names everyone. People copy it from bucket
// policies, and MinIO ignores it. Any other Principal stays, and makes the policy invalid.
func withoutPublicPrincipals(text []byte) []byte {
	var d map[string]json.RawMessage
	var statements []map[string]json.RawMessage
	if !bytes.Contains(text, []byte(`"Principal"`)) || json.Unmarshal(text, &d) != nil || json.Unmarshal(d["Statement"], &statements) != nil {
		return text
	}
	for _, s := range statements {
		if principal, _ := json.Marshal(s["Principal"]); slices.Contains([]string{`"*"`, `{"AWS":"*"}`, `{"AWS":["*"]}`}, string(principal)) {
			delete(s, "Principal")
		}
	}
	d["Statement"], _ = json.Marshal(statements) // it was valid JSON
	text, _ = json.Marshal(d)
	return text
}
