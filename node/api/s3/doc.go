// Package s3 implements the Amazon S3 API. It shares the object service with the QingStor API, so
// both see the same buckets, objects and uploads.
//
// Invariants:
//
//   - The request target is used exactly as it was sent. It is not normalized, redirected or
//     decoded twice, so a key is returned unchanged.
//   - The method and sub-resources select one operation. An unsupported sub-resource or header
//     returns 501 NotImplemented, and never becomes a plain PUT or a silent success.
//   - Checks run in a fixed order: parse, verify the signature, find the bucket, authorize,
//     validate parameters. The body is read only after them, so a client that sent "Expect:
//     100-continue" receives a refusal first.
//   - The declared length, digests and chunk signatures of a body are verified before it is
//     committed.
//   - The response is 404 only if the registry confirms the absence, and 503 if it cannot tell.
//
// routes.go lists the operations and errors.go the errors. docs/reference/s3.md says what is
// supported. The package keeps no state between requests except cached signing keys.
package s3
