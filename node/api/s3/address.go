package s3

import (
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/object"
)

// maxKeyBytes bounds an object key.
const maxKeyBytes = 1024

// level says what a request is about.
type level uint8

const (
	serviceLevel level = iota
	bucketLevel
	objectLevel
)

// address is where a request points.
type address struct {
	level       level
	bucket      string
	key         string // decoded once
	path        string // of the request target, as sent
	virtualHost bool   // the bucket came from the host, not the path
}

// locate finds the bucket and the key, given a raw path and the bucket in the host name, which may be "". In a path,
// the bucket ends at the first literal slash. Decoding happens after that split.
func locate(ofHost, path string) (address, error) {
	a := address{path: path, bucket: ofHost, virtualHost: ofHost != ""}
	rest, ok := strings.CutPrefix(path, "/")
	if !ok {
		return a, errInvalidURI
	}
	if !a.virtualHost {
		if rest == "" {
			return a, nil
		}
		rawBucket, rawKey, _ := strings.Cut(rest, "/")
		bucket, err := url.PathUnescape(rawBucket)
		if err != nil {
			return a, errInvalidURI
		}
		a.bucket, rest = bucket, rawKey
	}
	a.level = bucketLevel
	if rest == "" {
		return a, nil
	}
	key, err := url.PathUnescape(rest)
	if err != nil {
		return a, errInvalidURI
	}
	a.level, a.key = objectLevel, key
	return a, nil
}

// hostBucket returns the part of the host before a base domain, or "". It uses the longest base domain, because a
// bucket name may contain dots.
func hostBucket(host string, bases []string) (bucket string) {
	bucket, _ = front.Domains(bases).Split(host)
	return bucket
}

// checkKey validates an object key. Control characters, leading slashes and dots are allowed.
func checkKey(key string) error {
	switch {
	case key == "":
		return object.Refuse(signature.InvalidArgument, "The object key is empty")
	case len(key) > maxKeyBytes:
		return errKeyTooLong
	case !utf8.ValidString(key):
		return object.Refuse(errInvalidURI, "The object key is not valid UTF-8")
	}
	return nil
}
