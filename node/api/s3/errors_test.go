package s3

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// The API translates every action and error of the object service.
func TestVocabularyIsWhole(t *testing.T) {
	v := object.Vocabulary{Policies: map[string]policy.Actions{}}
	for a := range policy.NumActions {
		if a.Need().Named() {
			v.Policies["s3:*"] |= policy.Of(a)
		}
	}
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

// Whatever refuses a signature has a status.
func TestEveryCodeHasARow(t *testing.T) {
	for _, code := range []signature.Code{
		signature.AccessDenied, signature.AuthorizationHeaderMalformed, signature.AuthorizationQueryParametersError,
		signature.InvalidAccessKeyID, signature.InvalidArgument, signature.InvalidRequest, signature.InvalidToken,
		signature.NotImplemented, signature.RequestTimeTooSkewed, signature.SignatureDoesNotMatch,
	} {
		if row := rowOf(&signature.Error{Code: code}); row.code != code || row.status == internalError.status {
			t.Errorf("%s is answered %d %s", string(code), row.status, string(row.code))
		}
	}
}

// The manual and the health findings promise 507 for full drives and a full registry.
func TestFullStorageIs507(t *testing.T) {
	for _, err := range []error{layout.ErrDrivesFull, metadata.ErrFull} {
		if row := rowOf(err); row.status != 507 || row.code != "InsufficientStorage" {
			t.Errorf("%v: %d %s", err, row.status, string(row.code))
		}
	}
}
