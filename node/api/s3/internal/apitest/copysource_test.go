package apitest

import "testing"

func TestCopySourceIsDecodedOnce(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	for _, key := range []string{"a%2520b", "c%20d", "e%2Bf", "100%25"} {
		s.must(request{method: "PUT", target: "/bucket/" + key, body: key}, 200)
	}
	upload := "/bucket/parts?uploadId=" + decode[struct {
		ID string `xml:"UploadId"`
	}](t, s.must(request{method: "POST", target: "/bucket/parts?uploads"}, 200)).ID
	for source, want := range map[string]string{
		"a%2520b": "a%2520b", "c%20d": "c%20d", "e+f": "e%2Bf", "e%2Bf": "e%2Bf", "100%": "100%25",
		"a%20b": "", "c+d": "",
	} {
		for _, target := range []string{"/bucket/copy", upload + "&partNumber=1"} {
			r := request{method: "PUT", target: target, header: []string{"X-Amz-Copy-Source: /bucket/" + source}}
			if want == "" {
				s.refuses(r, 404, "NoSuchKey")
				continue
			}
			s.must(r, 200)
			if got := s.must(request{target: "/bucket/copy"}, 200).body; got != want {
				t.Errorf("%s copied %s, want %s", source, got, want)
			}
		}
	}
	s.must(request{method: "DELETE", target: upload}, 204)
}
