package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Errors of the API, the same on both ends of the wire.
var (
	// ErrNotFound reports a bucket, upload, object, user or access key that does not exist. It is
	// a fact about the cluster.
	ErrNotFound = errors.New("not found")
	// ErrUnavailable reports a missing leader or quorum, a timeout, or an unreachable node.
	ErrUnavailable = errors.New("unavailable")
	// ErrNotReady reports a node that cannot serve yet, or no longer.
	ErrNotReady = errors.New("not ready")
	// ErrUnauthorized reports a missing or wrong bearer token, or a token whose role does not allow the request.
	ErrUnauthorized = errors.New("missing or wrong token")
	// ErrInvalid reports an invalid request.
	ErrInvalid = errors.New("invalid request")
	// ErrConflict reports that the membership has changed since the caller read it. Read it again before you retry.
	ErrConflict = errors.New("conflicting change")
	// ErrRefused reports a change that would not be safe. The message says why.
	ErrRefused = errors.New("refused")
	// ErrInternal reports a failure of the node that is none of the above.
	ErrInternal = errors.New("internal error")
)

// ErrNameTaken reports a node that cannot join, because a running member has its name.
var ErrNameTaken = errors.New("give this node a different name")

// ErrForbidden reports a token whose role does not allow a request.
var ErrForbidden = errors.New("forbidden")

// CodeNameTaken is the code of ErrNameTaken.
const CodeNameTaken = "name_taken"

// errorTable is the only place where an error becomes a status and a code, and
// a code becomes an error again. The first row that matches wins; an error with
// no row is a 500 and is logged.
var errorTable = []struct {
	err    error
	status int
	code   string
	means  error // the error that the client returns for the code
}{
	{ErrUnauthorized, http.StatusUnauthorized, "unauthorized", ErrUnauthorized},
	{ErrForbidden, http.StatusForbidden, "forbidden", ErrUnauthorized},
	{ErrInvalid, http.StatusBadRequest, "invalid_request", ErrInvalid},
	{layout.ErrBadID, http.StatusBadRequest, "invalid_request", ErrInvalid},
	{metadata.ErrInvalid, http.StatusBadRequest, "invalid_request", ErrInvalid},
	{metadata.ErrMembersChanged, http.StatusConflict, "members_changed", ErrConflict},
	{metadata.ErrMembersUnsafe, http.StatusConflict, "members_unsafe", ErrMargin},
	{metadata.ErrBucketNotFound, http.StatusNotFound, "bucket_not_found", ErrNotFound},
	{metadata.ErrUploadNotFound, http.StatusNotFound, "upload_not_found", ErrNotFound},
	{metadata.ErrObjectNotFound, http.StatusNotFound, "object_not_found", ErrNotFound},
	{metadata.ErrVersionNotFound, http.StatusNotFound, "version_not_found", ErrNotFound},
	{metadata.ErrInvalidVersionID, http.StatusBadRequest, "invalid_request", ErrInvalid},
	{metadata.ErrUserNotFound, http.StatusNotFound, "user_not_found", ErrNotFound},
	{metadata.ErrKeyNotFound, http.StatusNotFound, "key_not_found", ErrNotFound},
	{metadata.ErrPolicyNotFound, http.StatusNotFound, "policy_not_found", ErrNotFound},
	{metadata.ErrUserGroupNotFound, http.StatusNotFound, "group_not_found", ErrNotFound},
	{metadata.ErrProviderNotFound, http.StatusNotFound, "provider_not_found", ErrNotFound},
	{metadata.ErrTargetNotFound, http.StatusNotFound, "target_not_found", ErrNotFound},
	{metadata.ErrTargetExists, http.StatusConflict, "target_exists", ErrRefused},
	{metadata.ErrKMSKeyNotFound, http.StatusNotFound, "kms_key_not_found", ErrNotFound},
	{metadata.ErrKMSKeyExists, http.StatusConflict, "kms_key_exists", ErrRefused},
	{ErrKMSKeyInUse, http.StatusConflict, CodeKMSKeyInUse, ErrRefused},
	{ErrKMSKeyLocked, http.StatusConflict, CodeKMSKeyLocked, ErrRefused},
	{ErrTargetFailed, http.StatusBadGateway, "target_failed", ErrRefused},
	{metadata.ErrBucketExists, http.StatusConflict, CodeBucketExists, ErrRefused},
	{metadata.ErrBucketNotEmpty, http.StatusConflict, "bucket_not_empty", ErrRefused},
	{metadata.ErrBeforeHorizon, http.StatusConflict, "before_earliest_exact", ErrRefused},
	{metadata.ErrUserExists, http.StatusConflict, "user_exists", ErrRefused},
	{metadata.ErrUserInUse, http.StatusConflict, "user_in_use", ErrRefused},
	{metadata.ErrKeyExists, http.StatusConflict, "key_exists", ErrRefused},
	{metadata.ErrUserGroupExists, http.StatusConflict, "group_exists", ErrRefused},
	{metadata.ErrPolicyInUse, http.StatusConflict, "policy_in_use", ErrRefused},
	{metadata.ErrUserGroupInUse, http.StatusConflict, "group_in_use", ErrRefused},
	{metadata.ErrProviderInUse, http.StatusConflict, "provider_in_use", ErrRefused},
	{metadata.ErrTooManyItems, http.StatusConflict, "too_many_items", ErrRefused},
	{metadata.ErrIssuerTaken, http.StatusConflict, "issuer_taken", ErrRefused},
	{ErrMargin, http.StatusConflict, "no_margin", ErrMargin},
	{metadata.ErrDriveStateChanged, http.StatusConflict, "duty_changed", ErrConflict},
	{metadata.ErrClassChanged, http.StatusConflict, "class_changed", ErrConflict},
	{metadata.ErrGroupsExist, http.StatusConflict, "groups_changed", ErrConflict},
	{metadata.ErrNotYet, http.StatusConflict, "not_yet", ErrRefused},
	{ErrRefused, http.StatusConflict, "refused", ErrRefused},
	{metadata.ErrRoleWithKeys, http.StatusConflict, "refused", ErrRefused},
	{ErrNotFound, http.StatusNotFound, "not_found", ErrNotFound},
	{ErrNameTaken, http.StatusServiceUnavailable, CodeNameTaken, ErrNotReady},
	{ErrNotReady, http.StatusServiceUnavailable, "not_ready", ErrNotReady},
	{metadata.ErrUnavailable, http.StatusServiceUnavailable, "unavailable", ErrUnavailable},
	{ErrUnavailable, http.StatusServiceUnavailable, "unavailable", ErrUnavailable},
	{context.DeadlineExceeded, http.StatusServiceUnavailable, "unavailable", ErrUnavailable},
	{context.Canceled, http.StatusServiceUnavailable, "unavailable", ErrUnavailable},
}

// StatusOf returns the HTTP status and the code with which the API reports an error.
func StatusOf(err error) (status int, code string) {
	for _, row := range errorTable {
		if errors.Is(err, row.err) {
			return row.status, row.code
		}
	}
	return http.StatusInternalServerError, "internal_error"
}

// Error is an error response, as the client received it. It wraps one of the sentinels above.
type Error struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	// Unformed is set by a starting node that does not belong to a cluster yet.
	Unformed bool `json:"unformed,omitempty"`
	status   int
}

func (e *Error) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("status %d, code %q", e.status, e.Code)
	}
	return e.Message
}

// Unwrap returns the sentinel error for the code. If this client does not know the code, the HTTP status decides.
func (e *Error) Unwrap() error {
	for _, row := range errorTable {
		if row.code == e.Code {
			return row.means
		}
	}
	switch {
	case e.status == http.StatusServiceUnavailable:
		return ErrUnavailable
	case e.status >= 400 && e.status < 500:
		return ErrInvalid
	default:
		return ErrInternal
	}
}
