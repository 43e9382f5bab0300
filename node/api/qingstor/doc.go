// Package qingstor implements the QingStor API. It converts requests into calls of the object
// service and the registry, and their results into status codes, headers and JSON.
//
// Invariants:
//
//   - The request target is used exactly as it was sent. It is not normalized, redirected or
//     decoded twice, so a key is returned unchanged.
//   - The method and sub-resources select one operation. An unknown sub-resource, or a header of an
//     unsupported feature, is an error and never becomes a plain PUT or DELETE.
//   - Checks run in a fixed order: parse, authenticate, find the bucket, authorize, validate
//     parameters. The body is read only after them, so a client that sent "Expect: 100-continue"
//     receives a refusal first.
//   - The response is 404 only if the registry confirms the absence, and 503 if it cannot tell.
//   - The status line of a download is sent once its first stripe is available. A later failure
//     resets the connection, so a truncated body never looks complete.
//
// routes.go lists the operations and errors.go the errors. docs/reference/qingstor.md says what is
// supported. The package keeps no state between requests.
package qingstor
