package signature

import (
	"fmt"
	"time"
)

// Code is a code of S3's errors. As an error it matches every Error that has it.
type Code string

// The codes that this package refuses with.
const (
	AccessDenied                      Code = "AccessDenied"
	AuthorizationHeaderMalformed      Code = "AuthorizationHeaderMalformed"
	AuthorizationQueryParametersError Code = "AuthorizationQueryParametersError"
	ExpiredToken                      Code = "ExpiredToken"
	InvalidAccessKeyID                Code = "InvalidAccessKeyId"
	InvalidArgument                   Code = "InvalidArgument"
	InvalidRequest                    Code = "InvalidRequest"
	InvalidToken                      Code = "InvalidToken"
	NotImplemented                    Code = "NotImplemented"
	RequestTimeTooSkewed              Code = "RequestTimeTooSkewed"
	SignatureDoesNotMatch             Code = "SignatureDoesNotMatch"
)

func (c Code) Error() string { return string(c) }

// Error is a refusal, as S3 words it.
type Error struct {
	Code    Code
	Message string
	Details []Detail // additional elements of the response, in order
	Clock   bool     // the refusal depends on the Verifier's clock
}

// Detail is an element of an error's answer, such as StringToSign.
type Detail struct{ Name, Value string }

func (e *Error) Error() string { return fmt.Sprintf("%s: %s", string(e.Code), e.Message) }

// Unwrap returns the code.
func (e *Error) Unwrap() error { return e.Code }

// ErrExpires reports a presigned URL whose lifetime is out of range. Its status is 403, while other errors with the
// same code have 400.
var ErrExpires = &Error{
	Code:    AuthorizationQueryParametersError,
	Message: "X-Amz-Expires must be from 1 to 604800 seconds",
}

func refuse(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// untimely refuses what is too early or too late by our clock.
func untimely(code Code, message string, now time.Time, details ...Detail) *Error {
	details = append(details, Detail{"ServerTime", now.UTC().Format(time.RFC3339)})
	return &Error{Code: code, Message: message, Details: details, Clock: true}
}
