package qingstor

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/frugal"
)

// What may be allocated besides for the items of the lists that a body may have,
// however small they are in it.
const (
	frugalSettings = 1 << 20
	frugalComplete = 3 << 20
	frugalDelete   = 256 << 10
)

// Lists of as many items as fit into a body are refused before anything is made
// of them.
func TestLongListsCostNothing(t *testing.T) {
	list := func(open string, size int) []byte {
		return []byte(open + strings.Repeat("{},", size/3) + "{}]}")
	}
	text := list(`{"object_parts":[`, maxCompleteBody-100)
	frugal.Check(t, len(text), frugalComplete, func() {
		if _, err := parseComplete(text); !errors.Is(err, errInvalidRequest) {
			t.Errorf("complete: %v", err)
		}
	})
	c := &call{handler: &handler{}}
	for name, open := range map[string]string{
		"acl": `{"acl":[`, "cors": `{"cors_rules":[`, "policy": `{"statement":[`, "lifecycle": `{"rule":[`, "notification": `{"notifications":[`, "replication": `{"rules":[`,
	} {
		text := list(open, maxSettingBody-100)
		frugal.Check(t, len(text), frugalSettings, func() {
			if _, err := settings[name].check(c, text); !errors.Is(err, errInvalidRequest) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// A signature is compared with every string a client may have signed, and still
// costs no more than a few times the request.
func TestSignaturesCostLittle(t *testing.T) {
	value := strings.Repeat("v", 20_000)
	s := signable{
		method: "GET", header: http.Header{"X-Qs-Meta-A": {value}, "X-Qs-Meta-B": {value}},
		addr:  address{level: bucketLevel, bucket: testBucket, path: "/my%62ucket"},
		query: query{{"uploads", "", "uploads"}, {"response-expires", " a b ", "response-expires=%20a%20b%20"}},
	}
	frugal.Check(t, 2*len(value), frugal.Base, func() {
		if s.signedBy(testSecret, nil) {
			t.Error("no signature is one")
		}
	})
}

func TestLongestList(t *testing.T) {
	for text, want := range map[string]int{
		"": 0, "[]": 0, "[1]": 0, "[1,2]": 2, `{"a":[1,2,3],"b":[{"c":4,"d":5},6]}`: 3, `["a,b\\",",\",",[[],[]]]`: 3,
		`{"a":1,"b":2}`: 0, "]],,": 0, strings.Repeat("[", 20_000) + "1,2": 0,
	} {
		if got := longestList([]byte(text)); got != want {
			t.Errorf("longestList(%.40q) = %d, want %d", text, got, want)
		}
	}
}
