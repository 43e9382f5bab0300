package store

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
)

// Encryption is the server-side encryption that a run asks for: "", "sse-s3", "sse-kms", "sse-kms:KEY" or "sse-c".
type Encryption string

const (
	sseHeader      = "X-Amz-Server-Side-Encryption"
	customerHeader = sseHeader + "-Customer-"
	// customerKey protects only generated data. It is fixed, so that a ledger needs no secret.
	customerKey = "partload-uses-this-key-for-sse-c"
)

// Check validates e.
func (e Encryption) Check() error {
	key, named := strings.CutPrefix(string(e), "sse-kms:")
	if named && key != "" || e == "" || e == "sse-s3" || e == "sse-kms" || e == "sse-c" {
		return nil
	}
	return fmt.Errorf("--encrypt %q: want sse-s3, sse-kms, sse-kms:KEY or sse-c", string(e))
}

// creating returns the headers of a request that creates an object or an upload.
func (e Encryption) creating() http.Header {
	kind, key, _ := strings.Cut(string(e), ":")
	switch {
	case kind == "sse-s3":
		return http.Header{sseHeader: {"AES256"}}
	case key != "":
		return http.Header{sseHeader: {"aws:kms"}, sseHeader + "-Aws-Kms-Key-Id": {key}}
	case kind == "sse-kms":
		return http.Header{sseHeader: {"aws:kms"}}
	}
	return e.using()
}

// using returns the headers of a request that reads an object or adds a part.
func (e Encryption) using() http.Header {
	if e != "sse-c" {
		return nil
	}
	sum := md5.Sum([]byte(customerKey))
	return http.Header{
		customerHeader + "Algorithm": {"AES256"},
		customerHeader + "Key":       {base64.StdEncoding.EncodeToString([]byte(customerKey))},
		customerHeader + "Key-Md5":   {base64.StdEncoding.EncodeToString(sum[:])},
	}
}
