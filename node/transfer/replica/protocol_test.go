package replica

import (
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

func sampleVersion() version {
	at := time.Date(2030, 1, 2, 3, 4, 5, 6000, time.UTC)
	return version{
		Object: metadata.Object{
			Seq: 1 << 50, VersionID: "id", Size: 5, ETag: "abc-2", Modified: at, Appendable: true,
			Headers: metadata.Headers{"x-qs-meta-a": "caf\xe9 &=\n", "content-type": ""},
			Optional: metadata.Optional{
				Checksum: metadata.Checksum{Algorithm: checksum.CRC32, Composite: true, Sum: []byte{0, 1, 2, 0xff}},
				Tags:     metadata.Tags{"ü": ""}, PublicRead: true,
				Lock: metadata.Lock{Retention: metadata.Retention{Mode: metadata.Compliance, Until: at}, Hold: metadata.HoldOn},
			},
		},
		Superseded: at, Versioning: metadata.VersioningSuspended, SSE: sse.Mode{Algorithm: sse.KMS, KeyID: "alias/a", Context: `{"a": "ü&"}`, BucketKey: true},
	}
}

func TestVersionsKeepEveryByte(t *testing.T) {
	for _, want := range []version{sampleVersion(), {Object: metadata.Object{DeleteMarker: true}}} {
		if got, err := parseVersion(want.encode()); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v, %v\nwant %+v", got, err, want)
		}
	}
}

func TestUnknownFieldsAreRefused(t *testing.T) {
	for _, text := range []string{"future=1", "seq=1&seq=2", "seq=x", "mode=3", "size=-1", "until=tomorrow", "marker=0", "%zz",
		"kms-key=a", "encrypt=1&kms-context=%7B%7D", "encrypt=1&kms-key=%3F"} {
		if v, err := parseVersion(text); err == nil {
			t.Errorf("%q is accepted as %+v", text, v)
		}
	}
}

// Two sites may run different releases. If their digests differed, every version would be sent again.
func TestDigestsAreStable(t *testing.T) {
	v := sampleVersion()
	v.Key = "a b"
	const want = "content=88d4f0da7607e36fe15ef14f&id=id&key=a+b&seq=1125899906842624&state=d8ba1dec77b2f71a6e7647da"
	if got := entryOf(&v.Object).encode(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, err := parseEntry(want); err != nil || got != entryOf(&v.Object) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func FuzzStatusAndPart(f *testing.F) {
	f.Add(Status{Source: 7, Writes: 3, Checkpoint: metadata.Checkpoint{Link: [16]byte{1}, Number: 2}, Complete: true}.encode())
	f.Add(encodePart(&metadata.Part{Number: 3, Size: 5, ETag: metadata.ETag{1}}))
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := parsePart(text); err == nil && p.checksum != 0 {
			p.checksum.New()
		}
		s, err := parseStatus(http.Header{statusHeader: {text}})
		if err != nil || !s.Guarded {
			return
		}
		if again, err := parseStatus(http.Header{statusHeader: {s.encode()}}); err != nil || again != s {
			t.Errorf("%+v is read as %+v: %v", s, again, err)
		}
	})
}
