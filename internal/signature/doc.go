// Package signature verifies the signature of an S3 request, and reports the signer and the
// encoding of the body.
//
// A Verifier accepts Signature Versions 4 and 2 in the Authorization header, in a presigned URL and
// in a form policy. A request without a signature is anonymous.
//
// Invariants:
//
//   - Every x-amz- header must be signed, so unsigned headers cannot add to a request.
//   - Signatures are compared in constant time, and errors never reveal the expected one.
//   - A signature that covers the body authenticates the caller only after its Pending is verified.
//   - Any region is accepted: the signing key is derived from the region that the client used.
//
// The package does not depend on users or permissions. The caller provides a function that returns
// the secret of an access key. A Signer creates the signatures that a Verifier checks.
package signature
