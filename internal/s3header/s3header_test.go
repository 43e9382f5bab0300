package s3header_test

import (
	"net/http"
	"testing"

	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/node/object"
)

func TestStoredCoversTheAttributesOfObjects(t *testing.T) {
	for _, name := range append([]string{"content-language", object.WebsiteRedirect}, object.HTTPAttributes...) {
		if !s3header.IsStored(name) || !s3header.IsStored(http.CanonicalHeaderKey(name)) {
			t.Errorf("%s is not stored in every letter case", name)
		}
	}
	if s3header.IsStored("Content-Length") {
		t.Error("Content-Length is stored")
	}
}
