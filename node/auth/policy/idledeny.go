package policy

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
)

// This file refuses a Deny that would look like a protection, but that no request is checked against. Only new
// documents are refused: a stored one must stay readable, and the rest of it must keep applying.

// ParseNewIdentity is ParseIdentity for a document that is about to be stored.
func ParseNewIdentity(doc []byte) (Policy, error) {
	p, err := ParseIdentity(doc)
	if err != nil {
		return nil, err
	}
	if !strictjson.IsUnicode(doc) {
		return nil, errNotUnicode
	}
	_, statements, err := decode(doc, true)
	for i, written := range statements {
		if err := written.checkEnforced(); err != nil {
			return nil, inStatement(i, err)
		}
	}
	return p, err
}

func (s statement) checkEnforced() error {
	if s.Effect != "Deny" {
		return nil
	}
	isKey := func(resource text) bool {
		_, ofS3 := identityResource(resource)
		return !ofS3
	}
	isOpen := func(pattern text) bool { return strings.IndexAny(string(pattern), "*?") == 0 } // it names no service
	namesKey := slices.ContainsFunc(slices.Concat(s.Resource, s.NotResource), isKey)
	if namesKey && (s.NotAction != nil || slices.ContainsFunc(s.Action, isOpen)) {
		return errKMSDeny
	}
	for _, pattern := range s.Action {
		if err := CheckDeniedAction(string(pattern)); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(s.Condition, func(c conditionEntry) bool { return strings.EqualFold(c.key, "aws:TokenIssueTime") }) {
		return malformed("A Deny cannot test aws:TokenIssueTime, which has no value here. To end sessions, disable their key or user")
	}
	return s.Condition.checkRepeats()
}

// checkRepeats refuses a key that one operator tests twice. Both tests would have to pass, where the writer means either.
func (c conditionEntries) checkRepeats() error {
	seen := map[[2]string]bool{}
	for _, entry := range c {
		name, tag, _ := strings.Cut(entry.key, "/") // letter case matters in a tag
		tested := [2]string{entry.operator, strings.ToLower(name) + "/" + tag}
		if seen[tested] {
			return malformed("A Deny cannot test %.100q twice with %.100s. Give all values in one list", entry.key, entry.operator)
		}
		seen[tested] = true
	}
	return nil
}

var errKMSDeny = malformed("A Deny of kms: actions or KMS keys cannot be enforced. " +
	"Deny the s3: actions instead, or withhold the key with partctl kms revoke")

// CheckDeniedAction returns an *Error if a new Deny cannot have an action pattern, because it is about KMS keys.
func CheckDeniedAction(pattern string) error {
	if strings.HasPrefix(strings.ToLower(pattern), "kms:") {
		return errKMSDeny
	}
	return nil
}
