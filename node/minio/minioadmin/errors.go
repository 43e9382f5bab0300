package minioadmin

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
)

// code is an error code of MinIO, with its HTTP status. Clients compare these names.
type code struct {
	name   string
	status int
}

var (
	invalidArgument = code{"XMinioAdminInvalidArgument", http.StatusBadRequest}
	badJSON         = code{"XMinioAdminConfigBadJSON", http.StatusBadRequest}
	malformedPolicy = code{"XMinioMalformedIAMPolicy", http.StatusBadRequest}
	alreadyApplied  = code{"XMinioAdminPolicyChangeAlreadyApplied", http.StatusBadRequest}
	policyInUse     = code{"XMinioIAMPolicyInUse", http.StatusBadRequest}
	groupNotEmpty   = code{"XMinioAdminGroupNotEmpty", http.StatusBadRequest}
	keyNotAllowed   = code{"XMinioIAMServiceAccountNotAllowed", http.StatusBadRequest}
	invalidName     = code{"XMinioAdminInvalidAccessKey", http.StatusBadRequest}
	nameTaken       = code{"XMinioInvalidIAMCredentials", http.StatusForbidden}
	invalidSecret   = code{"XMinioAdminInvalidSecretKey", http.StatusBadRequest}
	wrongHash       = code{"XAmzContentSHA256Mismatch", http.StatusBadRequest}
	tooLarge        = code{"EntityTooLarge", http.StatusBadRequest}
	incompleteBody  = code{"IncompleteBody", http.StatusBadRequest}
	accessDenied    = code{"AccessDenied", http.StatusForbidden}
	noSuchUser      = code{"XMinioAdminNoSuchUser", http.StatusNotFound}
	noSuchGroup     = code{"XMinioAdminNoSuchGroup", http.StatusNotFound}
	noSuchPolicy    = code{"XMinioAdminNoSuchPolicy", http.StatusNotFound}
	noSuchKey       = code{"XMinioInvalidIAMCredentials", http.StatusNotFound}
	noSuchBucket    = code{"NoSuchBucket", http.StatusNotFound}
	internalError   = code{"InternalError", http.StatusInternalServerError}
	notImplemented  = code{"NotImplemented", http.StatusNotImplemented}
	unavailable     = code{"ServiceUnavailable", http.StatusServiceUnavailable}
)

// refusal is an error as the client sees it.
type refusal struct {
	code    code
	message string
}

func (r *refusal) Error() string { return r.code.name + ": " + r.message }

func refuse(c code, format string, args ...any) error {
	return &refusal{c, fmt.Sprintf(format, args...)}
}

const changedMeanwhile = "Another request changed the same item. Try again."

// errorTable translates the errors of other packages. The first match wins. Without a message, the
// error's own text is sent. The Terraform provider looks for MinIO's words in a "not found" message.
var errorTable = []struct {
	err     error
	code    code
	message string
}{
	{iam.ErrImplicitKey, accessDenied, iam.ImplicitKeyMessage},
	{metadata.ErrUserNotFound, noSuchUser, "The specified user does not exist. (Specified user does not exist)"},
	{metadata.ErrUserGroupNotFound, noSuchGroup, "The specified group does not exist. (Specified group does not exist)"},
	{metadata.ErrPolicyNotFound, noSuchPolicy, "The canned policy does not exist. (Specified canned policy does not exist)"},
	{metadata.ErrKeyNotFound, noSuchKey, "The specified service account is not found (Specified service account does not exist)"},
	{metadata.ErrBucketNotFound, noSuchBucket, "The specified bucket does not exist"},
	{metadata.ErrTooManyItems, invalidArgument, "The cluster has reached its limit of items of this kind. Remove some first."},
	{metadata.ErrKeyExists, keyNotAllowed, "The access key is already taken."},
	{metadata.ErrPolicyInUse, policyInUse, "The policy cannot be removed, as it is in use. Detach it first."},
	{metadata.ErrUserGroupInUse, groupNotEmpty, "The specified group is not empty. Remove its members first."},
	{metadata.ErrUserInUse, invalidArgument, "The user is now disabled, but cannot be removed while it has access keys or owns buckets."},
	{metadata.ErrUserExists, unavailable, changedMeanwhile},
	{metadata.ErrPolicyExists, unavailable, changedMeanwhile},
	{metadata.ErrAccessChanged, unavailable, changedMeanwhile},
	{metadata.ErrKeyChanged, unavailable, changedMeanwhile},
	{admin.ErrInvalid, invalidArgument, ""},
	{front.ErrLongDocument, tooLarge, fmt.Sprintf("The request body may have at most %d bytes.", maxBody)},
	{front.ErrSlowDocument, incompleteBody, "The request body was sent too slowly."},
	{front.ErrIncompleteBody, incompleteBody, "The request body is shorter than its Content-Length."},
	{metadata.ErrNotYet, unavailable, "This is not available until every node is upgraded."},
	{metadata.ErrUnavailable, unavailable, "The service is temporarily unavailable."},
	{shares.ErrBusy, unavailable, "Please reduce your request rate."},
	{context.DeadlineExceeded, unavailable, "The request took too long."},
	{context.Canceled, unavailable, "The request was canceled."},
}

// refusalOf returns what the client is told about an error.
func refusalOf(err error) *refusal {
	if own, ok := errors.AsType[*refusal](err); ok {
		return own
	}
	if own, ok := errors.AsType[*signature.Error](err); ok {
		return &refusal{code{string(own.Code), http.StatusForbidden}, own.Message}
	}
	if errors.As(err, new(iam.InvalidError)) || errors.As(err, new(iam.RefusedError)) || errors.As(err, new(metadata.InvalidAccessError)) {
		return &refusal{invalidArgument, err.Error()}
	}
	for _, row := range errorTable {
		if !errors.Is(err, row.err) {
			continue
		}
		if row.message == "" {
			return &refusal{row.code, err.Error()}
		}
		return &refusal{row.code, row.message}
	}
	return &refusal{internalError, "We encountered an internal error. Please try again."}
}
