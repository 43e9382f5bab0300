package miniovolume

import (
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
)

// s3Error is an error response of the S3 view.
type s3Error struct {
	status        int
	code, message string
	header        http.Header
}

func (e *s3Error) Error() string { return e.code + ": " + e.message }

func invalidArgument(message string) error {
	return &s3Error{status: http.StatusBadRequest, code: "InvalidArgument", message: message}
}

func notImplemented(what string) error {
	return &s3Error{status: http.StatusNotImplemented, code: "NotImplemented", message: "A MinIO volume does not support " + what + "."}
}

func notFound(code, message string) *s3Error {
	return &s3Error{status: http.StatusNotFound, code: code, message: message}
}

// unreadable has a status below 500, because a migration takes a higher one for a fault of the whole source.
func unreadable(e *UnreadableError) *s3Error {
	if e.Reason == ReasonSSEC { // clients know this status and code from MinIO
		return &s3Error{status: http.StatusBadRequest, code: "InvalidRequest",
			message: "the object is encrypted with SSE-C (Server Side Encryption with a customer key); download it from MinIO with its key, and upload it again"}
	}
	return &s3Error{status: http.StatusUnprocessableEntity, code: CodeUnreadable, message: fmt.Sprintf("%s: %v", e.Reason, e.Err)}
}

func toS3Error(err error) *s3Error {
	if e, ok := errors.AsType[*s3Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*UnreadableError](err); ok {
		return unreadable(e)
	}
	switch {
	case errors.Is(err, ErrNoBucket):
		return notFound("NoSuchBucket", "The specified bucket does not exist")
	case errors.Is(err, ErrNotFound):
		return notFound("NoSuchKey", "The specified key does not exist.")
	}
	return &s3Error{status: http.StatusInternalServerError, code: "InternalError", message: err.Error()}
}

func errorResponse(err error) *http.Response {
	e := toS3Error(err)
	var message strings.Builder
	_ = xml.EscapeText(&message, []byte(e.message)) // a Builder does not fail
	resp := documentResponse("application/xml", fmt.Appendf(nil, "%s<Error><Code>%s</Code><Message>%s</Message></Error>", xml.Header, e.code, message.String()))
	resp.StatusCode = e.status
	maps.Copy(resp.Header, e.header)
	return resp
}
