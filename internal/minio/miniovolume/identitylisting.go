package miniovolume

import (
	"encoding/json"
	"path"
	"slices"
	"strings"
)

// hideByLocation keeps s3:GetBucketLocation from showing a bucket in ListBuckets. ListBuckets evaluates
// that action with the delimiter "/", which a GetBucketLocation request does not have.
const hideByLocation = `{"Sid":"LocationDoesNotListBuckets","Effect":"Deny","Action":["s3:GetBucketLocation"],` +
	`"Resource":["arn:aws:s3:::*"],"Condition":{"StringEquals":{"s3:delimiter":["/"]}}}`

// keepOldBucketListing adapts the policies of a volume in FS mode. The importer follows current releases of
// MinIO, which list a bucket for a user who has only s3:GetBucketLocation on it. Those of 2021 did not.
func (s *identitySet) keepOldBucketListing() {
	for name, document := range s.policies.good {
		s.policies.good[name] = withOldBucketListing(document)
	}
	for name, account := range s.accounts.good {
		account.SessionPolicy = withOldBucketListing(account.SessionPolicy)
		s.accounts.good[name] = account
	}
}

// withOldBucketListing adds hideByLocation to a policy that may leave s3:GetBucketLocation allowed where
// s3:ListBucket is not. It returns other documents unchanged; the importer reports malformed ones.
func withOldBucketListing(document json.RawMessage) json.RawMessage {
	var fields map[string]json.RawMessage
	if decodeIdentity(document, &fields) != nil {
		return document
	}
	for name, value := range fields {
		if statements := oneOrMany[json.RawMessage](value); strings.EqualFold(name, "Statement") && slices.ContainsFunc(statements, favorsLocation) {
			fields[name], _ = json.Marshal(append(statements, json.RawMessage(hideByLocation))) // all are valid JSON
			changed, _ := json.Marshal(fields)
			return changed
		}
	}
	return document
}

// favorsLocation reports whether a statement allows s3:GetBucketLocation but not s3:ListBucket, or denies only the latter.
func favorsLocation(statement json.RawMessage) bool {
	var s struct {
		Effect            string
		Action, NotAction json.RawMessage
	}
	if json.Unmarshal(statement, &s) != nil {
		return false
	}
	actions, notActions := oneOrMany[string](s.Action), oneOrMany[string](s.NotAction)
	applies := func(action string) bool {
		matches := func(pattern string) bool {
			ok, _ := path.Match(strings.ToLower(pattern), action) // a malformed pattern names no action
			return ok
		}
		return slices.ContainsFunc(actions, matches) || len(notActions) > 0 && !slices.ContainsFunc(notActions, matches)
	}
	location, list := applies("s3:getbucketlocation"), applies("s3:listbucket")
	return location != list && location == strings.EqualFold(s.Effect, "Allow")
}

// oneOrMany decodes a list, or a single value as a list of one. It returns nil for anything else.
func oneOrMany[T any](text json.RawMessage) []T {
	var many []T
	if json.Unmarshal(text, &many) == nil {
		return many
	}
	var one T
	if json.Unmarshal(text, &one) == nil {
		return []T{one}
	}
	return nil
}
