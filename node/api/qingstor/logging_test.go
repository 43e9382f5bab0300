package qingstor

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestLoggingIsOneSettingOfBothAPIs(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/my-logs", ""))
	b.must(otherKey, byS3("PUT", "/foreign", ""))
	const path = "/mybucket?logging"
	expect := func(r apiRequest, status int, text string) {
		t.Helper()
		if w := b.send(testKey, r); w.Code != status || !strings.Contains(w.Body.String(), text) {
			t.Errorf("%s %.200s = %d %s, want %d %s", r.method, r.body, w.Code, w.Body, status, text)
		}
	}
	putXML := func(bucket, prefix, more string) apiRequest {
		return byS3("PUT", path, "<BucketLoggingStatus><LoggingEnabled><TargetBucket>"+bucket+"</TargetBucket><TargetPrefix>"+prefix+"</TargetPrefix>"+more+"</LoggingEnabled></BucketLoggingStatus>")
	}
	putJSON := func(bucket, prefix string) apiRequest {
		return byQingStor("PUT", path, `{"target_bucket":"`+bucket+`","target_prefix":"`+prefix+`"}`)
	}

	old := putJSON("anything", "")
	b.registry.check(b.registry.ChangeSetting(t.Context(), testBucket, metadata.SettingLogging, []byte(old.body)))
	expect(byQingStor("GET", path, ""), 200, old.body)
	expect(byS3("GET", path, ""), 200, `/"></BucketLoggingStatus>`)

	b.must(testKey, putJSON("my-logs", "a/"))
	expect(byS3("GET", path, ""), 200, "<LoggingEnabled><TargetBucket>my-logs</TargetBucket><TargetPrefix>a/</TargetPrefix></LoggingEnabled>")
	b.must(testKey, putXML("my-logs", "b/", "<TargetGrants/>"))

	for _, bad := range [][2]string{{"foreign", ""}, {"missing", ""}, {"", ""}, {"my-logs", strings.Repeat("a", 513)}, {"my-logs", "a\u0085"}} {
		expect(putJSON(bad[0], bad[1]), 400, "invalid_request")
		expect(putXML(bad[0], bad[1], ""), 400, "InvalidTargetBucketForLogging")
	}
	expect(putXML("my-logs", "", "<TargetGrants><Grant><Permission>READ</Permission></Grant></TargetGrants>"), 501, "NotImplemented")
	expect(putXML("my-logs", "", "<TargetObjectKeyFormat><PartitionedPrefix/></TargetObjectKeyFormat>"), 501, "NotImplemented")
	for _, body := range []string{"", "<Other/>", "<BucketLoggingStatus><LoggingEnable/></BucketLoggingStatus>"} {
		expect(byS3("PUT", path, body), 400, "")
	}
	expect(byQingStor("GET", path, ""), 200, putJSON("my-logs", "b/").body)

	b.must(testKey, byS3("PUT", path, "<BucketLoggingStatus/>"))
	expect(byQingStor("GET", path, ""), 200, putJSON("", "").body)
}
