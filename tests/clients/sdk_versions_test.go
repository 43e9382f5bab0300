package clients

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/qingstor/qingstor-sdk-go/v4/request/signer"
	"github.com/qingstor/qingstor-sdk-go/v4/service"
)

// signed sends a request that the SDK has no call for, with the SDK's signature.
func (s *officialSDK) signed(method, target, body string, status int) (http.Header, []byte) {
	s.Helper()
	s.calls++
	node := s.cluster.Nodes[s.calls%len(s.cluster.Nodes)]
	r, err := http.NewRequestWithContext(s.Context(), method, node.Endpoint+target, strings.NewReader(body))
	s.ok(err)
	r.Header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	sign := signer.QingStorSigner{AccessKeyID: s.cluster.AccessKeyID, SecretAccessKey: s.cluster.SecretAccessKey}
	s.ok(sign.WriteSignature(r))
	res, err := http.DefaultClient.Do(r)
	s.ok(err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != status {
		s.Fatalf("%s %s = %d %s, %v; want %d", method, target, res.StatusCode, text, err, status)
	}
	return res.Header, text
}

// versions undoes an overwrite and a delete that the SDK made, and then empties the bucket.
func (s *officialSDK) versions() {
	const key = "a key+中"
	b, path := s.fresh("sdk-versions"), "/sdk-versions/a%20key%2B%E4%B8%AD"
	s.signed("PUT", "/sdk-versions?versioning", `{"status":"ENABLED"}`, 200)
	s.put(b(), key, []byte("first"))
	s.put(b(), key, []byte("second"))
	_, err := b().DeleteObject(key)
	s.ok(err)
	_, err = b().GetObject(key, nil)
	s.refused(err, 404, "object_not_exists")
	_, err = b().Delete()
	s.refused(err, 409, "bucket_not_empty")

	list := func() (ids []string) {
		var page struct {
			Keys []struct {
				VersionID string `json:"version_id"`
			}
		}
		_, text := s.signed("GET", "/sdk-versions?versions&prefix=a", "", 200)
		s.ok(json.Unmarshal(text, &page))
		for _, v := range page.Keys {
			ids = append(ids, v.VersionID)
		}
		return ids
	}
	ids := list()
	if len(ids) != 3 {
		s.Fatalf("listed %v, want a marker and two versions", ids)
	}
	if h, text := s.signed("GET", path+"?version_id="+ids[2], "", 200); string(text) != "first" || h.Get("X-Qs-Version-Id") != ids[2] {
		s.Errorf("the first version is %q, with %v", text, h)
	}
	s.signed("DELETE", path+"?version_id="+ids[0], "", 204)
	s.has(b(), key, []byte("second"))
	_, err = b().PutObject(key, &service.PutObjectInput{XQSCopySource: service.String(path + "?version_id=" + ids[2])})
	s.ok(err)
	s.has(b(), key, []byte("first"))

	for _, id := range list() {
		s.signed("DELETE", path+"?version_id="+id, "", 204)
	}
	_, err = b().Delete()
	s.ok(err)
}
