package sts

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/oidc"
)

// code is an error code of the API, with its HTTP status.
type code struct {
	name   string
	status int
}

var (
	expiredIdentityToken    = code{"ExpiredTokenException", http.StatusBadRequest}
	idpCommunicationError   = code{"IDPCommunicationError", http.StatusBadRequest}
	incompleteSignature     = code{"IncompleteSignature", http.StatusBadRequest}
	invalidAction           = code{"InvalidAction", http.StatusBadRequest}
	invalidIdentityToken    = code{"InvalidIdentityToken", http.StatusBadRequest}
	malformedPolicyDocument = code{"MalformedPolicyDocument", http.StatusBadRequest}
	packedPolicyTooLarge    = code{"PackedPolicyTooLarge", http.StatusBadRequest}
	requestTimeout          = code{"RequestTimeout", http.StatusBadRequest}
	validationError         = code{"ValidationError", http.StatusBadRequest}
	accessDenied            = code{"AccessDenied", http.StatusForbidden}
	expiredToken            = code{"ExpiredToken", http.StatusForbidden}
	invalidClientTokenID    = code{"InvalidClientTokenId", http.StatusForbidden}
	missingAuthentication   = code{"MissingAuthenticationToken", http.StatusForbidden}
	signatureDoesNotMatch   = code{"SignatureDoesNotMatch", http.StatusForbidden}
	internalFailure         = code{"InternalFailure", http.StatusInternalServerError}
	notImplemented          = code{"NotImplemented", http.StatusNotImplemented}
	serviceUnavailable      = code{"ServiceUnavailable", http.StatusServiceUnavailable}
)

// refusal is an error as the client sees it.
type refusal struct {
	code    code
	message string
}

func (r *refusal) Error() string { return r.code.name + ": " + r.message }

func refuse(c code, format string, args ...any) *refusal {
	return &refusal{c, fmt.Sprintf(format, args...)}
}

// errorTable translates the errors of other packages. The first match wins. Without a message,
// the error's own text is sent.
var errorTable = []struct {
	err     error
	code    code
	message string
}{
	{oidc.ErrInvalidIdentityToken, invalidIdentityToken, ""},
	{oidc.ErrExpiredIdentityToken, expiredIdentityToken, ""},
	{oidc.ErrProviderUnreachable, idpCommunicationError, ""},
	{oidc.ErrAccessDenied, accessDenied, ""},
	{iam.ErrImplicitKey, accessDenied, iam.ImplicitKeyMessage},
	{front.ErrLongDocument, validationError, fmt.Sprintf("The request body may have at most %d bytes.", maxBody)},
	{front.ErrSlowDocument, requestTimeout, "The request body was sent too slowly."},
	{front.ErrIncompleteBody, validationError, "The request body is shorter than its Content-Length."},
	{metadata.ErrNotYet, serviceUnavailable, "Temporary credentials are not available until every node is upgraded."},
	{metadata.ErrUnavailable, serviceUnavailable, "The service is temporarily unavailable."},
	{shares.ErrBusy, serviceUnavailable, "Please reduce your request rate."},
	{context.DeadlineExceeded, serviceUnavailable, "The request took too long."},
	{context.Canceled, serviceUnavailable, "The request was canceled."},
}

// refusalOf returns what the client is told about an error.
func refusalOf(err error) *refusal {
	if own := new(refusal); errors.As(err, &own) {
		return own
	}
	if own := new(signature.Error); errors.As(err, &own) {
		return &refusal{signatureCode(own), own.Message}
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
	return refuse(internalFailure, "We encountered an internal error. Please try again.")
}

// signatureCode translates an authentication error from the codes of S3.
func signatureCode(err *signature.Error) code {
	switch {
	case err.Code == signature.InvalidAccessKeyID, err.Code == signature.InvalidToken:
		return invalidClientTokenID
	case err.Code == signature.ExpiredToken:
		return expiredToken
	case err.Code == signature.SignatureDoesNotMatch, err.Clock:
		return signatureDoesNotMatch
	}
	return incompleteSignature
}
