// Package partstoretest runs a Partstore node or cluster inside a Go test. It needs neither Docker nor
// a partd binary.
//
//	func TestUpload(t *testing.T) {
//		store := partstoretest.Start(t, partstoretest.Buckets("photos"))
//		// Give store.Endpoint, store.Region, store.AccessKeyID and store.SecretAccessKey to an S3 client.
//	}
//
// The nodes are the real server, with files in a temporary directory and free ports on 127.0.0.1.
// Each cluster has its own data and access key, so tests can run in parallel. The package works on
// Linux, and builds for macOS.
//
// This package is meant for use in other modules. See docs/reference/go-api.md.
package partstoretest
