package signature

import (
	"errors"
	"net/http"
	"strings"
	"testing"
)

func TestHeadersThatAProxyChanged(t *testing.T) {
	for _, tc := range []struct {
		name            string
		signed, arrived map[string]string
		blames          string // "": the request is accepted
	}{
		{"Expect dropped", map[string]string{"Expect": "100-continue"}, nil, ""},
		{"Content-Length: 0 dropped", map[string]string{"Content-Length": "0"}, nil, ""},
		{"Accept-Encoding dropped", map[string]string{"Accept-Encoding": "gzip"}, nil, ""},
		{"both changed", map[string]string{"Expect": "100-continue", "Accept-Encoding": "identity"}, map[string]string{"Accept-Encoding": "gzip, br"}, ""},
		{"an unusual Accept-Encoding", map[string]string{"Accept-Encoding": "zstd"}, map[string]string{"Accept-Encoding": "gzip, br"}, "accept-encoding"},
		{"metadata dropped", map[string]string{"X-Amz-Meta-A_b": "1"}, nil, "x-amz-meta-a_b"},
		{"metadata changed too", map[string]string{"Expect": "100-continue", "X-Amz-Meta-N": "1"}, map[string]string{"X-Amz-Meta-N": "2"}, "does not match"},
	} {
		r, _ := http.NewRequest(http.MethodPut, "http://"+local+"/b/k", nil)
		for name, value := range tc.signed {
			r.Header.Set(name, value)
		}
		Signer{AccessKeyID: testKey, Secret: testSecret}.Sign(r, emptySHA256, testTime)
		for name := range tc.signed {
			r.Header.Del(name)
		}
		for name, value := range tc.arrived {
			r.Header.Set(name, value)
		}
		got, err := testVerifier(testTime).Verify(arrive(t, r), "", secretOf)
		if tc.blames == "" && (err != nil || got.AccessKeyID != testKey) ||
			tc.blames != "" && (!errors.Is(err, SignatureDoesNotMatch) || !strings.Contains(err.Error(), tc.blames)) {
			t.Errorf("%s: %+v, %v", tc.name, got, err)
		}
	}
}
