package apitest

import (
	"strings"
	"testing"
)

func TestNoncurrentRulesAreShownByBothAPIs(t *testing.T) {
	s := newBucket(t)
	const (
		start = "<ID>r</ID><Filter><Prefix>a</Prefix></Filter><Status>Enabled</Status><NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays>"
		end   = "</NoncurrentVersionExpiration>"
		json  = `"noncurrent_version_expiration":{"days":3}`
	)
	for rule, want := range map[string]string{
		start + end: json,
		start + "<NewerNoncurrentVersions>1</NewerNoncurrentVersions>" + end:                                                "not_implemented",
		start + end + "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>":                "not_implemented",
		start + end + "<NoncurrentVersionTransition><StorageClass>STANDARD_IA</StorageClass></NoncurrentVersionTransition>": "not_implemented",
	} {
		s.must(lifecycleOf(rule), 200)
		if shown := s.getByQingStor("mybucket", "lifecycle").body; !strings.Contains(shown, want) {
			t.Errorf("%s: QingStor shows %s", rule, shown)
		}
	}
	s.setByQingStor("mybucket", "lifecycle", `{"rule":[{"id":"r","status":"enabled","filter":{"prefix":"a"},`+json+`}]}`)
	if shown := s.must(request{target: "/mybucket?lifecycle"}, 200).body; !strings.Contains(shown, "<Rule>"+start+end+"</Rule>") {
		t.Errorf("S3 shows %s", shown)
	}
}
