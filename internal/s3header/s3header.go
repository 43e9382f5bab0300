// Package s3header lists the headers that S3 stores with an object under their own names. The S3 API and everything
// that copies or compares objects use this list, so that a copy loses none of them.
package s3header

import (
	"slices"
	"strings"
)

// Stored has the names in lower case, in the order in which listings show them. It must not be modified.
var Stored = []string{
	"cache-control",
	"content-disposition",
	"content-encoding",
	"content-type",
	"expires",
	"content-language",
	"x-amz-website-redirect-location",
}

// IsStored reports whether Stored has a name, in any letter case.
func IsStored(name string) bool { return slices.Contains(Stored, strings.ToLower(name)) }
