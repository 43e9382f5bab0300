// Package notify turns the entries of a bucket's change feed into event notifications. It has the
// rules that the S3 and QingStor APIs share, the payloads of Amazon, MinIO and QingStor, and the
// streams of the listen API. Package feed decides when an entry is delivered, and package target how.
package notify
