package qingstor

import (
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// maxKeyBytes bounds an object key.
const maxKeyBytes = 1023

// level says what a request is about.
type level uint8

const (
	serviceLevel level = iota
	bucketLevel
	objectLevel
)

func (l level) String() string { return [...]string{"service", "bucket", "object"}[l] }

// address is where a request points.
type address struct {
	level       level
	bucket      string
	key         string // decoded once
	path        string // of the request target, as sent; "/" if that is empty
	virtualHost bool   // the bucket came from the host, not the path
	base        string // the base domain, if the host names it without a zone
}

// locate finds the bucket and the key in a normal host and a raw path. The
// bucket ends at the first literal slash; only then is anything decoded. bound
// is the bucket that the host is bound to, "" if none.
func locate(host, path string, bases []string, zone, bound string) (address, error) {
	a := address{path: path}
	if !strings.HasPrefix(path, "/") {
		return a, object.Refuse(object.ErrInvalid, "The request target is not a path")
	}
	rest := path[1:]
	if a.bucket = bound; bound == "" {
		a.bucket, a.base = hostBucket(host, front.Domains(bases).For(host), zone)
	}
	if a.virtualHost = a.bucket != ""; !a.virtualHost {
		if rest == "" {
			return a, nil
		}
		rawBucket, rawKey, _ := strings.Cut(rest, "/")
		bucket, err := url.PathUnescape(rawBucket)
		if err != nil {
			return a, object.Refuse(object.ErrInvalid, "The path has invalid percent-encoding")
		}
		a.bucket, rest = bucket, rawKey
	}
	a.level = bucketLevel
	if rest == "" {
		return a, nil
	}
	key, err := url.PathUnescape(rest)
	if err != nil {
		return a, object.Refuse(object.ErrInvalid, "The path has invalid percent-encoding")
	}
	a.level, a.key = objectLevel, key
	return a, nil
}

// hostBucket finds a bucket label in front of a base domain, bucket.zone.base or bucket.base, and the base domain of a
// host without a zone. The server has one zone, so the zone in a host is ignored. A single label is a zone if it is the
// server's zone or is too short for a bucket name, like the default zones of clients.
func hostBucket(host string, bases []string, zone string) (bucket, global string) {
	labels, base := front.Domains(bases).Split(host)
	switch first, second, two := strings.Cut(labels, "."); {
	case host == base:
		return "", base
	case two && first != "" && second != "" && !strings.Contains(second, "."):
		return first, ""
	case !two && first != strings.ToLower(zone) && validBucketName(first):
		return first, base
	}
	return "", ""
}

// validBucketName: 6 to 63 of a-z, 0-9 and dash, a dash neither first nor last.
func validBucketName(name string) bool {
	return len(name) >= 6 && !strings.Contains(name, ".") && iam.IsBucketName(name)
}

// checkKey validates an object key. Control characters, leading slashes and dots are allowed.
func checkKey(key string) error {
	switch {
	case key == "":
		return object.Refuse(errInvalidObjectName, "The object key is empty")
	case len(key) > maxKeyBytes:
		return object.Refuse(errInvalidObjectName, "The object key has %d bytes; at most %d are allowed", len(key), maxKeyBytes)
	case !utf8.ValidString(key):
		return object.Refuse(errInvalidObjectName, "The object key is not valid UTF-8")
	}
	return nil
}
