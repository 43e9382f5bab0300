package s3

import (
	"context"
	"encoding/xml"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

var versioningStates = enum[metadata.VersioningState]{metadata.VersioningEnabled: "Enabled", metadata.VersioningSuspended: "Suspended"}

// enum has the S3 names of the values of a type. The zero value has the empty name.
type enum[T comparable] map[T]string

// parse returns the value with a name, or the zero value.
func (e enum[T]) parse(name string) (value T, ok bool) {
	for v, known := range e {
		if name == known {
			return v, true
		}
	}
	return value, false
}

type versioning struct {
	XMLName   xml.Name `xml:"VersioningConfiguration"`
	Space     string   `xml:"xmlns,attr,omitempty"`
	Status    string   `xml:",omitempty"`
	MFADelete string   `xml:"MfaDelete,omitempty"`

	// MinIO's extensions, which are read only to refuse them by name.
	ExcludedPrefixes []commonPrefix `xml:",omitempty"`
	ExcludeFolders   bool           `xml:",omitempty"`
}

func (c *call) getVersioning(ctx context.Context) error {
	state, err := c.Objects.Versioning(ctx, c.bucket.Name)
	if err != nil {
		return err
	}
	return c.xml(versioning{Space: namespace, Status: versioningStates[state]})
}

func (c *call) putVersioning(ctx context.Context) error {
	var d versioning
	if err := c.readXML(&d); err != nil {
		return err
	}
	state, known := versioningStates.parse(d.Status)
	switch {
	case d.MFADelete == "Enabled":
		return object.Refuse(signature.NotImplemented, "MFA delete is not supported. Use object lock to protect versions.")
	case len(d.ExcludedPrefixes) > 0 || d.ExcludeFolders:
		return object.Refuse(signature.NotImplemented, "ExcludedPrefixes and ExcludeFolders are not supported: versioning applies to the whole bucket. Use a lifecycle rule to delete the old versions under a prefix.")
	case d.Status != "" && !known, d.MFADelete != "" && d.MFADelete != "Disabled":
		return object.Refuse(errMalformedXML, "Status must be Enabled or Suspended, and MfaDelete must be Enabled or Disabled")
	case d.Status == "":
		return errIllegalVersioning
	}
	return api.Empty(c.w, http.StatusOK, c.Objects.SetVersioning(ctx, c.bucket.Name, state))
}
