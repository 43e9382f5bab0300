// Package object implements bucket and object operations independently of the client API.
//
// Invariants:
//
//   - The data of a write is durable before the registry (the metadata store) references it. Data whose commit has
//     definitely failed is deleted. See put.go and commit.go.
//   - The request body is read only after the upload, the encryption key and the choice of drives have been
//     checked. If one of those checks fails, a client that waits for "100 Continue" gets the error without sending
//     the body.
//   - An object that is encrypted with a customer-provided key (SSE-C) is marked as such in its attributes, and
//     its plaintext never reaches a drive, another node or a log.
//   - The object version that is served, copied or changed is the same version that the request was authorized for
//     (lookup.go).
//   - A request that writes is authorized again before its data is committed (reauthorize.go).
//   - No unencrypted data is written to a bucket that has default encryption (datakey.go).
//   - If the source of a copy changes after the request's preconditions, such as If-Match, were evaluated for it,
//     the preconditions are evaluated again.
//   - A request is denied unless a policy, an ACL or ownership allows it (authorize.go).
//
// The S3 and QingStor packages convert requests into calls of a Service, and convert its results and errors back.
// Those packages never write to the registry or look up objects in it themselves. Vocabulary lists the errors that
// they must translate. Package internal/front manages the client connections of both APIs.
package object
