package policy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// listingActions are the bucket actions that CompleteListing adds.
var listingActions = S3(S3ListBucket, S3ListBucketVersions, S3ListBucketMultipartUploads, S3GetBucketLocation)

// CompleteListing appends statements to an identity policy that spells out a listing action on
// "b/*" only. MinIO applies that to the bucket, and it can have no other meaning. The notes
// describe the additions; without any, the document is returned unchanged.
//
// Changing new documents, and not the evaluator, keeps the meaning of stored ones. A wildcard such
// as s3:* does not count, because AWS users write it to give access to objects only.
func CompleteListing(doc []byte) (completed []byte, notes []string) {
	var d struct {
		Version   string `json:",omitempty"`
		ID        string `json:"Id,omitempty"`
		Statement list[json.RawMessage]
	}
	p, err := ParseIdentity(doc)
	if err != nil || json.Unmarshal(doc, &d) != nil {
		return doc, nil
	}
	e := NewEffort()
	var allowed S3Actions
	for _, allow := range []bool{true, false} { // a Deny must cover what was added for an Allow
		for _, s := range p {
			var written struct {
				Effect    string
				Action    list[text]
				Resource  list[text]
				Condition json.RawMessage `json:",omitempty"`
			}
			if s.Allow != allow || json.Unmarshal(d.Statement[s.Index], &written) != nil {
				continue
			}
			actions, others := spelledListing(written.Action), p
			if !allow {
				actions, others = actions.union(allowed.without(allowed.without(s.names))), Policy{s}
			}
			for _, action := range actions.List() {
				written.Action, written.Resource = list[text]{text(action.String())}, nil
				for _, bucket := range others.uncovered(e, s, S3(action)) {
					written.Resource = append(written.Resource, text(bucketARN+bucket))
				}
				added := marshal(written)
				if written.Resource == nil || slices.ContainsFunc(d.Statement, func(other json.RawMessage) bool { return bytes.Equal(marshal(other), added) }) {
					continue
				}
				if d.Statement = append(d.Statement, added); allow {
					allowed = allowed.With(action)
				}
				notes = append(notes, fmt.Sprintf("statement %d: BUCKET/* matches objects only, so statement %d was added to %s %s on %q, as MinIO does",
					s.Index+1, len(d.Statement), strings.ToLower(written.Effect), action, written.Resource))
			}
		}
	}
	if notes == nil || e.Err() != nil {
		return doc, nil
	}
	return marshal(d), notes
}

// spelledListing returns the listingActions that are named without wildcards.
func spelledListing(patterns []text) (actions S3Actions) {
	for _, pattern := range patterns {
		if named := actionsByName[strings.ToLower(string(pattern))]; named.overlaps(listingActions) {
			actions = actions.union(named)
		}
	}
	return actions
}

// marshal returns compact JSON without HTML escapes. v holds only strings and valid JSON.
func marshal(v any) []byte {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	encoder.Encode(v)
	return bytes.TrimSpace(b.Bytes())
}
