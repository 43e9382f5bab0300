package metadata

import (
	"errors"
	"reflect"
	"testing"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
)

func crc32Of(text string) Checksum {
	h := checksum.CRC32.New()
	h.Write([]byte(text))
	return Checksum{Algorithm: checksum.CRC32, Sum: h.Sum(nil)}
}

// Until the cluster version supports optional fields, informational fields such as checksums are dropped. Writes
// with fields that the client depends on, such as tags or an encryption key, are refused.
func TestOptionalFieldsWaitForTheirVersion(t *testing.T) {
	t.Parallel()
	r := newCluster(t, 1, nil).nodes[0]
	inc := setUpRegistry(t, r)
	put := func(optional Optional) (Object, error) {
		part := testPart(0, 5, layout.NewAttemptID(inc, r.Now(), 1))
		return r.PutObject(t.Context(), PutObject{Bucket: "b", Key: "k", ID: layout.NewUploadID(), Part: part, Optional: optional})
	}
	o, err := put(Optional{Checksum: crc32Of("hello"), Owner: "me"})
	if err != nil || !reflect.DeepEqual(o.Optional, Optional{}) {
		t.Errorf("checksum and owner: %+v, %v", o.Optional, err)
	}
	for _, optional := range []Optional{{Tags: Tags{"a": "1"}}, {DataKey: []byte{1}}} {
		if _, err := put(optional); !errors.Is(err, ErrNotYet) {
			t.Errorf("%+v: %v, want ErrNotYet", optional, err)
		}
	}
	ref := newUpload(t, r, "b", "k")
	part := testPart(1, 5, layout.NewAttemptID(inc, r.Now(), 2))
	part.Checksum = crc32Of("hello")
	if err := r.CommitPart(t.Context(), ref, part); err != nil {
		t.Error(err)
	}
	if page, err := r.Parts(t.Context(), ref, -1, 10); err != nil || page.Parts[0].Checksum.Algorithm != 0 {
		t.Errorf("parts %+v, %v", page, err)
	}
}
