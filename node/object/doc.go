// Package object implements bucket and object operations independently of the client API.
//
// Invariants:
//
//   - A payload is durable before a record references it, and a payload that can no longer be
//     referenced is deleted. See put.go and get.go.
//   - The body is read only after the upload, the encryption key and the placement have been
//     checked, so a client that waits for "100 Continue" receives a refusal first.
//   - An object with SSE-C is marked in its attributes, and its plaintext never reaches a drive,
//     another node or a log.
//   - The row that is served, copied or changed is the one that was authorized (lookup.go).
//   - A request that writes is authorized again before its data is committed (reauthorize.go).
//   - A bucket with default encryption receives no plaintext (datakey.go).
//   - If the source of a copy changes after its conditions were evaluated, they are evaluated
//     again.
//   - A request is denied unless a policy, an ACL or ownership allows it.
//
// The S3 and QingStor packages convert requests into calls of a Service, and convert its results
// and errors back. They never write to the registry or look up objects in it. Vocabulary lists the
// errors that they must map. Package node/front manages their connections.
package object
