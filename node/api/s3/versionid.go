package s3

import (
	"errors"
	"net/http"
	"slices"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// This file reads the version that a request names, and reports versions in responses.

const (
	versionHeader       = "X-Amz-Version-Id"
	sourceVersionHeader = "X-Amz-Copy-Source-Version-Id"
	markerHeader        = "X-Amz-Delete-Marker"
)

// errEmptyVersion keeps an unset variable in a script from selecting the current version.
var errEmptyVersion = object.Refuse(signature.InvalidArgument, "The version ID cannot be empty")

// takesVersion reports whether the operation can work on a version other than the current one.
func (r *route) takesVersion() bool {
	return r.params == "retention" || r.params == "legal-hold" || r.params == "restore" || slices.ContainsFunc(r.names.List(), policy.HasVersionForm)
}

// version returns the version that the operation works on, or "" for the current one.
func (c *call) version() metadata.VersionID {
	if id := c.query["versionId"]; id != "" && c.route.takesVersion() {
		return metadata.VersionID(id)
	}
	return ""
}

// checkVersion refuses a version ID that is empty, or on an operation that would ignore it, such as
// PutObject. An unversioned bucket accepts null and the empty ID, as in earlier releases.
func (c *call) checkVersion() error {
	text, given := c.query["versionId"]
	switch id := metadata.VersionID(text); {
	case !given || c.addr.level != objectLevel:
	case c.bucket.Versioning == metadata.Unversioned && (id == "" || id == metadata.NullVersion):
	case id == "":
		return errEmptyVersion
	case id != c.version():
		return object.Refuse(signature.InvalidArgument, "This operation does not accept a version ID")
	}
	return nil
}

// shownVersion returns the ID that responses give an object, or "" if its bucket was never
// versioned. The cached bucket may be a second old, so the object's own row counts too.
func shownVersion(b metadata.Bucket, o metadata.Object) metadata.VersionID {
	if o.VersionID == "" && o.Seq == 0 && b.Versioning == metadata.Unversioned {
		return ""
	}
	return o.Version()
}

func setVersion(h http.Header, name string, id metadata.VersionID) {
	if id != "" {
		h.Set(name, string(id))
	}
}

// tellVersion reports the version that a request read or changed.
func (c *call) tellVersion(o metadata.Object) {
	setVersion(c.w.Header(), versionHeader, shownVersion(c.bucket.Bucket, o))
}

// tellNewVersion reports the version that an upload created. As at AWS, null is left out.
func (c *call) tellNewVersion(o metadata.Object) {
	setVersion(c.w.Header(), versionHeader, o.VersionID)
}

// tellDeleted reports the version that a DELETE removed, or the marker that it created.
func (c *call) tellDeleted(d metadata.Deleted) {
	if d.VersionID != metadata.NullVersion || d.DeleteMarker || c.bucket.Versioning != metadata.Unversioned {
		setVersion(c.w.Header(), versionHeader, d.VersionID)
	}
	if d.DeleteMarker {
		c.w.Header().Set(markerHeader, "true")
	}
}

// explainAbsent sets the headers of a response to a request that found no object, and returns
// its error. It runs after hideKey and verifyBeforeError, so that only callers who may learn
// which keys exist see a delete marker.
func (c *call) explainAbsent(err error) error {
	if !object.IsAbsent(err) {
		return err
	}
	h := c.w.Header()
	var marker *object.MarkerError
	switch {
	case !errors.As(err, &marker):
		if c.route.action == policy.GetObject || c.route.action == policy.HeadObject {
			h.Set(markerHeader, "false")
		}
		return err
	case c.route.header == copySource && marker.ByID:
		return object.Refuse(signature.InvalidRequest, "The source of a copy cannot be a delete marker")
	case c.route.header == copySource:
		return err
	}
	h.Set(markerHeader, "true")
	setVersion(h, versionHeader, marker.VersionID)
	if marker.ByID || slices.Contains([]string{"tagging", "retention", "legal-hold"}, c.route.params) || c.route.op == "PutObjectAcl" {
		h.Set("Last-Modified", httpTime(marker.Modified))
		h.Set("Allow", http.MethodDelete)
		return object.ErrDeleteMarker
	}
	return err
}
