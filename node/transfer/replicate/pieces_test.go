package replicate

import (
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

func TestSnowballArchiveIsSentAsMultipartUpload(t *testing.T) {
	for value, want := range map[string]bool{"true": true, "false": false} {
		attributes := object.Attributes{}
		attributes.SetUser("snowball-auto-extract", value)
		pieces, multipart := split(&metadata.Object{Size: 3, Headers: metadata.Headers(attributes)}, []metadata.Part{{Size: 3}})
		if multipart != want || len(pieces) != 1 || pieces[0].size != 3 {
			t.Errorf("%s: pieces %+v, multipart %t", value, pieces, multipart)
		}
	}
}
