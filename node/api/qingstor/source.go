package qingstor

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// The headers that name the source of an operation. Headers with such a prefix and a suffix such as "-If-Match" also
// apply to the source.
const (
	copySource  = "X-Qs-Copy-Source"
	moveSource  = "X-Qs-Move-Source"
	fetchSource = "X-Qs-Fetch-Source"
)

// checkSources refuses a source header that the operation would ignore, because the client did not intend a plain
// upload.
func (c *call) checkSources() error {
	for _, name := range []string{copySource, moveSource, fetchSource} {
		if _, given := c.r.Header[name]; given && c.route.header != name {
			return object.Refuse(errInvalidRequest, "The header %s is not supported for this request", strings.ToLower(name))
		}
	}
	return nil
}

// cutVersion splits a source into its name and version ID. Clients send keys without encoding
// them, so anything but a well-formed ID is part of the key.
func cutVersion(header string) (name string, id metadata.VersionID) {
	if name, id := splitVersion(header); id.Valid() {
		return name, id
	}
	return header, ""
}

func splitVersion(header string) (name string, id metadata.VersionID) {
	name, version, _ := strings.CutLast(header, "?version_id=")
	return name, metadata.VersionID(version)
}

// sources is sourceNames, but also knows the version IDs that a bucket has from another store.
func (c *call) sources(header string) ([]object.Target, error) {
	if name, id := splitVersion(header); id.Importable() && !id.Valid() {
		if names, err := readingsOf(name, id); err == nil {
			if b, err := c.Objects.BucketPermissions(c.r.Context(), names[0].Bucket); err == nil && b.Imported {
				return names, nil
			}
		}
	}
	return sourceNames(header)
}

// sourceVersion is the ID that the source of a copy or move names, or "".
func (c *call) sourceVersion() metadata.VersionID {
	names, err := c.sources(c.r.Header.Get(c.route.header))
	if err != nil {
		return ""
	}
	return names[0].VersionID
}

// sourceNames reads the name of a source. It should be percent-encoded, but
// clients send it raw too, or as a form would; so there are several readings,
// the likeliest first.
func sourceNames(header string) ([]object.Target, error) { return readingsOf(cutVersion(header)) }

func readingsOf(header string, version metadata.VersionID) ([]object.Target, error) {
	var names []object.Target
	for _, text := range []string{
		decodeLeniently(header),
		header,
		decodeLeniently(strings.ReplaceAll(header, "+", " ")),
	} {
		bucket, key, _ := strings.Cut(strings.TrimPrefix(text, "/"), "/")
		name := object.Target{Bucket: bucket, Key: key, VersionID: version}
		if iam.IsBucketName(bucket) && checkKey(key) == nil && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, object.Refuse(object.ErrInvalid, "The source is not of the form /bucket/key")
	}
	return names, nil
}

// decodeLeniently decodes percent-encoding where it is well-formed and leaves
// everything else as it is.
func decodeLeniently(s string) string {
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '%' && i+2 < len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+3], 16, 8); err == nil {
				b = append(b, byte(n))
				i += 2
				continue
			}
		}
		b = append(b, s[i])
	}
	return string(b)
}

// findSource opens the object that a header names, if the caller may read it.
func findSource[T any](ctx context.Context, c *call, header string, open func(context.Context, object.Target) (T, error)) (found T, err error) {
	names, err := c.sources(c.r.Header.Get(header))
	if err != nil {
		return found, err
	}
	found, err = object.FirstSource(names, func(name object.Target) (found T, err error) {
		if err := c.authoriseSource(ctx, name); err != nil {
			return found, err
		}
		name.Judge = c.authorizer
		return open(ctx, name)
	})
	if errors.Is(err, object.ErrDeleteMarker) {
		err = object.Refuse(errInvalidRequest, "The source is a delete marker")
	}
	return found, err
}

// sourceHolds evaluates the conditions on a source object. Every failure is a 412, including those for which a GET
// would return 304.
func sourceHolds(h http.Header, prefix string, o metadata.Object) error {
	if object.ReadConditions(h, prefix+"-").Judge(o) != object.Hold {
		return object.ErrPrecondition
	}
	return nil
}

// noBody refuses a body in a request that takes its data from a source.
func (c *call) noBody() error {
	if c.body.Announced() != 0 {
		return object.Refuse(errInvalidRequest, "The request has a source and must have no body")
	}
	return nil
}
