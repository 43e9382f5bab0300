package qingstor

import (
	"maps"
	"testing"

	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// The API translates every action and error of the object service.
func TestVocabularyIsWhole(t *testing.T) {
	v := object.Vocabulary{Policies: maps.Clone(policyActions)}
	v.Policies["not in policies"] = policy.Of(policy.ListUploads)
	for _, r := range routes {
		v.Operations |= policy.Of(r.action)
	}
	for _, row := range errorTable {
		v.Errors = append(v.Errors, row.err)
	}
	for _, what := range v.Missing() {
		t.Errorf("there is no word for %s", what)
	}
}
