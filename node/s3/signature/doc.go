// Package signature says who signed an S3 request, and in which form its body comes.
//
// A Verifier reads every way of signing that clients use: the Authorization header,
// the presigned URL and the policy of a form, each in versions 4 and 2. A request
// with none of them is anonymous.
//
// What it keeps true:
//
//   - What is not covered by the signature cannot add to a request: each x-amz-
//     header must be signed.
//   - A signature is compared in constant time, and no refusal shows the right one.
//   - A signature that cannot be checked without the body identifies nobody until
//     its Pending is verified.
//   - Any region is right: the key is derived from the one that the client believes in.
//
// It knows nothing of users and rights. The secret of an access key comes from a
// function that the caller gives. A Signer makes what a Verifier reads.
package signature
