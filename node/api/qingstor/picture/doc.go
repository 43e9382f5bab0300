// Package picture implements QingStor's image processing. Parse reads the action of a request, and
// Process applies it to an image.
//
// Invariants:
//
//   - An image is decoded only after its dimensions and the whole action have been checked against
//     Limits, so a malicious file cannot increase memory use.
//   - An action is applied completely or refused. An unknown part of it is an error.
//   - A canceled context stops the work at the next row, or at the next read or write of a codec.
//
// The package does not depend on objects, permissions or HTTP. The operations and their parameters
// follow the "image_process" pages of the public QingStor documentation. Where those are unclear,
// the function that decides has a comment.
package picture
