// Package sts issues temporary credentials through the AWS Security Token Service API, and checks
// them when S3 requests use them.
//
// Sessions are not stored. The session token is the encrypted session, so any node with the
// cluster's key-encryption keys can read it. Each request compares it with the current user and
// parent key, which is how sessions are revoked.
package sts
