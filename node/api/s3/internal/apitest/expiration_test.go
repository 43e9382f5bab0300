package apitest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testwait"
)

func lifecycleOf(rules ...string) request {
	return setting("lifecycle", "<LifecycleConfiguration><Rule>"+strings.Join(rules, "</Rule><Rule>")+"</Rule></LifecycleConfiguration>")
}

func TestLifecycleIsReadBackAsWritten(t *testing.T) {
	s := newBucket(t)
	const header, on = "X-Amz-Transition-Default-Minimum-Object-Size", "<Status>Enabled</Status>"
	put := lifecycleOf(
		"<ID>1</ID><Filter></Filter>"+on+"<Expiration><Date>2030-01-01T00:00:00Z</Date></Expiration>",
		"<ID>2</ID><Prefix></Prefix>"+on+"<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>",
		"<ID>3</ID><Filter><And><Prefix></Prefix><Tag><Key>z</Key><Value></Value></Tag><Tag><Key>a</Key><Value>1</Value></Tag>"+
			"<ObjectSizeGreaterThan>0</ObjectSizeGreaterThan></And></Filter>"+on+"<Expiration><Days>3</Days><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>",
		"<ID>4</ID><Filter></Filter>"+on+"<Transition><Days>0</Days><StorageClass>INTELLIGENT_TIERING</StorageClass></Transition>"+
			"<Transition><Days>60</Days><StorageClass>ONEZONE_IA</StorageClass></Transition>",
		"<ID>5</ID><Filter></Filter>"+on+"<NoncurrentVersionExpiration><NoncurrentDays>9</NoncurrentDays><NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionExpiration>"+
			"<NoncurrentVersionTransition><NoncurrentDays>0</NoncurrentDays><StorageClass>STANDARD_IA</StorageClass></NoncurrentVersionTransition>",
		"<ID>6</ID><Filter></Filter>"+on+"<Expiration><Days>3</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration><DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>",
	)
	for sent, want := range map[string]string{"": "all_storage_classes_128K", "varies_by_storage_class": "varies_by_storage_class"} {
		if put.header = nil; sent != "" {
			put.header = []string{header + ": " + sent}
		}
		written, got := s.must(put, 200), s.must(request{target: "/mybucket?lifecycle"}, 200)
		if !strings.HasSuffix(got.body, `/">`+strings.TrimPrefix(put.body, "<LifecycleConfiguration>")) {
			t.Errorf("read back as %s", got.body)
		}
		if written.header.Get(header) != want || got.header.Get(header) != want {
			t.Errorf("PUT returns %q and GET %q, want %q", written.header.Get(header), got.header.Get(header), want)
		}
	}
	put.header = []string{header + ": other"}
	s.refuses(put, 400, "InvalidArgument")
}

func TestExpirationHeader(t *testing.T) {
	s := newBucket(t)
	const header, on = "X-Amz-Expiration", "<Status>Enabled</Status>"
	s.must(lifecycleOf(
		"<ID>late</ID><Prefix>tmp/</Prefix>"+on+"<Expiration><Date>2200-01-01T00:00:00Z</Date></Expiration>",
		`<ID>a "tag"</ID><Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>`+on+"<Expiration><Days>3</Days></Expiration>",
		"<ID>off</ID><Filter/><Status>Disabled</Status><Expiration><Days>1</Days></Expiration>",
		"<ID>old</ID><Filter/>"+on+"<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>",
	), 200)
	const late = `expiry-date="Wed, 01 Jan 2200 00:00:00 GMT", rule-id="late"`
	put := request{method: "PUT", target: "/mybucket/tmp/a", body: "x"}
	testwait.Until(s.T, "the node knows the rules", func() bool { return s.must(put, 200).header.Get(header) == late })

	upload := "/mybucket/tmp/b?uploadId=" + decode[struct {
		ID string `xml:"UploadId"`
	}](t, s.must(request{method: "POST", target: "/mybucket/tmp/b?uploads"}, 200)).ID
	etag := s.must(request{method: "PUT", target: upload + "&partNumber=1", body: "x"}, 200).header.Get("ETag")
	for _, r := range []request{
		{target: "/mybucket/tmp/a"},
		{method: "HEAD", target: "/mybucket/tmp/a"},
		{method: "POST", target: upload, body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"},
	} {
		if got := s.must(r, 200).header.Get(header); got != late {
			t.Errorf("%s %s: %q", r.method, r.target, got)
		}
	}
	if got := s.must(request{target: "/mybucket/object"}, 200).header[header]; got != nil {
		t.Errorf("an object that no rule expires: %q", got)
	}

	put.header = []string{"X-Amz-Tagging: k=v&other=1"}
	got := s.must(put, 200).header.Get(header)
	modified, err := http.ParseTime(s.must(request{target: put.target}, 200).header.Get("Last-Modified"))
	s.Must(err)
	date, found := strings.CutSuffix(strings.TrimPrefix(got, `expiry-date="`), `", rule-id="a%20%22tag%22"`)
	at, err := http.ParseTime(date)
	if days := at.Sub(modified).Hours() / 24; !found || err != nil || days < 3 || days > 4 || !strings.HasSuffix(date, "00:00:00 GMT") {
		t.Errorf("a tagged object modified at %v: %q", modified, got)
	}
}

func TestMinIOsRuleWithoutFilterCoversTheBucket(t *testing.T) {
	s := newBucket(t)
	const exported = "<Rule><ID>all</ID><Status>Enabled</Status><Expiration><Days>3</Days></Expiration></Rule>"
	s.must(setting("lifecycle", "<LifecycleConfiguration>"+exported+"<ExpiryUpdatedAt>2026-01-02T03:04:05.678Z</ExpiryUpdatedAt></LifecycleConfiguration>"), 200)
	if shown := s.must(call("GET", "?lifecycle", ""), 200).body; !strings.HasSuffix(shown, exported+"</LifecycleConfiguration>") {
		t.Errorf("the rule is shown as %s", shown)
	}
	testwait.Until(s.T, "the rule applies to any key", func() bool {
		return strings.Contains(s.must(call("PUT", "/any/key", "x"), 200).header.Get("X-Amz-Expiration"), `rule-id="all"`)
	})
}
