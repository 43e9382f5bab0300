package object

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/metadata"
)

// Payload.sum computes the requested checksum, unless the client has already sent one.
func TestPayloadIsSummed(t *testing.T) {
	sent := &metadata.Checksum{Algorithm: checksum.CRC32, Sum: []byte("sent")}
	for _, tc := range []struct {
		name    string
		payload string
		sent    *metadata.Checksum
		by      checksum.Algorithm
		want    string // in base64; "" for none
		err     error
	}{
		{"none is wanted", "hello", nil, 0, "", nil},
		{"sent but not requested", "hello", sent, 0, "c2VudA==", nil},
		{"computed", "hello", nil, checksum.CRC32, "NhCmhg==", nil},
		{"of nothing", "", nil, checksum.CRC32, "AAAAAA==", nil},
		{"sent", "hello", sent, checksum.CRC32, "c2VudA==", nil},
		{"another is sent", "hello", sent, checksum.SHA1, "c2VudA==", ErrOtherChecksum},
	} {
		p := Payload{Body: strings.NewReader(tc.payload), Checksum: tc.sent}
		if err := p.sum(tc.by); !errors.Is(err, tc.err) {
			t.Errorf("%s: %v, want %v", tc.name, err, tc.err)
		}
		if tc.payload != "" { // the Service never reads an empty body
			if got, err := io.ReadAll(p.Body); err != nil || string(got) != tc.payload {
				t.Errorf("%s: read %q, %v", tc.name, got, err)
			}
		}
		got := ""
		if p.Checksum != nil {
			got = checksum.Encode(p.Checksum.Sum)
		}
		if got != tc.want {
			t.Errorf("%s: checksum %q, want %q", tc.name, got, tc.want)
		}
	}
}
