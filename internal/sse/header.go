package sse

import (
	"encoding/base64"
	"net/http"
	"strings"
)

// The headers of the S3 API.
const (
	AlgorithmHeader = "X-Amz-Server-Side-Encryption"
	KeyIDHeader     = AlgorithmHeader + "-Aws-Kms-Key-Id"
	ContextHeader   = AlgorithmHeader + "-Context"
	BucketKeyHeader = AlgorithmHeader + "-Bucket-Key-Enabled"
)

// FromHeader reads and validates the encryption headers of a request or response. With an error, it still returns
// what it could read.
func FromHeader(h http.Header) (Mode, error) {
	m := Mode{Algorithm: Algorithm(h.Get(AlgorithmHeader)), KeyID: h.Get(KeyIDHeader)}
	m.BucketKey = m.IsKMS() && strings.EqualFold(h.Get(BucketKeyHeader), "true")
	context, err := base64.StdEncoding.DecodeString(h.Get(ContextHeader))
	if err != nil {
		return m, errContext
	}
	m.Context = string(context)
	return m, m.Validate()
}

// ReportsKMS reports whether the response of another store describes SSE-KMS, including aws:kms:dsse.
func ReportsKMS(h http.Header) bool { return strings.HasPrefix(h.Get(AlgorithmHeader), string(KMS)) }

// SetHeader sets the headers that describe m.
func (m Mode) SetHeader(h http.Header) {
	if m.Encrypts() {
		h.Set(AlgorithmHeader, string(m.Algorithm))
	}
	if m.KeyID != "" {
		h.Set(KeyIDHeader, m.KeyID)
	}
	if m.Context != "" {
		h.Set(ContextHeader, base64.StdEncoding.EncodeToString([]byte(m.Context)))
	}
	if m.BucketKey {
		h.Set(BucketKeyHeader, "true")
	}
}
