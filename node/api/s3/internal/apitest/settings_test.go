package apitest

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/api/s3"
)

// setting is a request to change a setting of /mybucket.
func setting(name, body string) request {
	return request{method: "PUT", target: "/mybucket?" + name, body: body}
}

func anonymous(r request) request {
	r.spoil = unsigned
	return r
}

// answers waits until nodes have heard of a setting.
func (s *server) answers(what string, r request, status int) {
	s.T.Helper()
	testwait.Until(s.T, what, func() bool { return s.do(r).status == status })
}

// applySetting stores a setting of mybucket and reads it back. Without that read, the node may authorize requests
// with the old setting for up to metadata.PermissionsAge.
func (s *server) applySetting(name string, status int, body string) {
	s.T.Helper()
	s.must(setting(name, body), status)
	s.must(request{target: "/mybucket?" + name}, 200)
}

func newBucket(t *testing.T) *server {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	s.must(request{method: "PUT", target: "/mybucket/object", body: "payload"}, 200)
	return s
}

const publicPolicy = `{"Version":"2012-10-17", "Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::mybucket/*"}]}`

func TestBucketPolicy(t *testing.T) {
	s := newBucket(t)
	get := anonymous(request{target: "/mybucket/object"})
	s.refuses(request{target: "/mybucket?policy"}, 404, "NoSuchBucketPolicy")
	s.refuses(setting("policy", strings.Replace(publicPolicy, "mybucket", "other", 1)), 400, "MalformedPolicy")
	s.refuses(setting("policy", strings.Repeat(" ", 20<<10)+publicPolicy), 400, "MalformedPolicy")
	s.refuses(get, 403, "AccessDenied")

	s.must(setting("policy", publicPolicy), 204)
	if a := s.must(request{target: "/mybucket?policy"}, 200); a.body != publicPolicy || a.header.Get("Content-Type") != "application/json" {
		t.Errorf("policy is %q, %v", a.body, a.header)
	}
	if status := s.must(request{target: "/mybucket?policyStatus"}, 200).body; !strings.Contains(status, "<IsPublic>true<") {
		t.Error(status)
	}
	s.answers("everybody reads", get, 200)
	s.refuses(anonymous(request{target: "/mybucket/missing"}), 403, "AccessDenied") // he may not list
	if status := s.getByQingStor("mybucket", "policy").status; status != 501 {
		t.Errorf("QingStor shows it with %d", status)
	}

	// It holds for the other dialect too.
	s.must(setting("policy", strings.Replace(publicPolicy, "Allow", "Deny", 1)), 204)
	testwait.Until(s.T, "QingStor's clients are denied", func() bool {
		body, err := s.qingstor.GetObject(t.Context(), "mybucket", "object", "")
		if err == nil {
			body.Close()
		}
		return qsclient.StatusOf(err) == 403
	})

	// The other dialect replaces it, and is replaced.
	s.setByQingStor("mybucket", "policy", `{"statement":[{"id":"1","user":"*","action":"get_object","effect":"deny","resource":"mybucket/*"}]}`)
	s.refuses(request{target: "/mybucket?policy"}, 501, "NotImplemented")
	s.answers("nobody reads", request{target: "/mybucket/object"}, 403)
	s.must(request{method: "DELETE", target: "/mybucket?policy"}, 204)
	s.answers("the owner reads", request{target: "/mybucket/object"}, 200)
	s.refuses(get, 403, "AccessDenied")
}

func TestPublicAccessBlock(t *testing.T) {
	s := newBucket(t)
	get := anonymous(request{target: "/mybucket/object"})
	block := func(what string) request {
		return setting("publicAccessBlock", "<PublicAccessBlockConfiguration><"+what+">true</"+what+"></PublicAccessBlockConfiguration>")
	}
	s.must(block("BlockPublicPolicy"), 200)
	s.refuses(setting("policy", publicPolicy), 403, "AccessDenied")
	s.must(setting("policy", strings.Replace(publicPolicy, `"*"`, `{"AWS":"usr-henry"}`, 1)), 204)
	s.must(block("RestrictPublicBuckets"), 200)
	if shown := s.must(request{target: "/mybucket?publicAccessBlock"}, 200).body; !strings.Contains(shown, "<BlockPublicPolicy>false</BlockPublicPolicy><RestrictPublicBuckets>true<") {
		t.Error(shown)
	}
	s.must(setting("policy", publicPolicy), 204)
	s.refuses(get, 403, "AccessDenied")
	s.must(request{method: "DELETE", target: "/mybucket?publicAccessBlock"}, 204)
	s.refuses(request{target: "/mybucket?publicAccessBlock"}, 404, "NoSuchPublicAccessBlockConfiguration")
	s.answers("everybody reads", get, 200)

	s.must(request{method: "DELETE", target: "/mybucket?policy"}, 204)
	const readACL = `{"acl":[{"grantee":{"type":"group","name":"QS_ALL_USERS"},"permission":"READ"}]}`
	s.setByQingStor("mybucket", "acl", readACL)
	s.must(block("IgnorePublicAcls"), 200)
	s.answers("the ACL is ignored", get, 403)
	s.must(block("BlockPublicAcls"), 200)
	s.answers("the ACL counts", get, 200)
	if status := s.askQingStor(setting("acl", readACL)).status; status != 403 {
		t.Errorf("another such ACL: %d", status)
	}
}

func TestCORS(t *testing.T) {
	s := newBucket(t)
	rules := func(rules string) request {
		return setting("cors", "<CORSConfiguration><CORSRule>"+rules+"</CORSRule></CORSConfiguration>")
	}
	const methods = "<AllowedMethod>GET</AllowedMethod><AllowedMethod>PUT</AllowedMethod>"
	for body, code := range map[string]string{
		"<AllowedOrigin>*</AllowedOrigin><AllowedMethod>PATCH</AllowedMethod>": "InvalidRequest",
		"<AllowedOrigin>*.*</AllowedOrigin>" + methods:                         "InvalidRequest",
		methods: "InvalidRequest",
	} {
		s.refuses(rules(body), 400, code)
	}
	s.refuses(setting("cors", "<CORSConfiguration/>"), 400, "MalformedXML")
	s.refuses(setting("cors", "<Tagging/>"), 400, "MalformedXML")

	s.must(rules("<ID>one</ID><AllowedOrigin>http://*.a</AllowedOrigin><AllowedOrigin>http://b</AllowedOrigin>"+methods+
		"<AllowedHeader>x-amz-*</AllowedHeader><ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>60</MaxAgeSeconds>"), 200)
	if shown := s.must(request{target: "/mybucket?cors"}, 200).body; !strings.Contains(shown, "<ID>one</ID><AllowedHeader>x-amz-*</AllowedHeader>"+methods+"<AllowedOrigin>http://*.a</AllowedOrigin><AllowedOrigin>http://b<") {
		t.Error(shown)
	}
	ask := func(origin, method, headers string) request {
		return anonymous(request{method: "OPTIONS", target: "/mybucket/object", header: []string{
			"Origin: " + origin, "Access-Control-Request-Method: " + method, "Access-Control-Request-Headers: " + headers,
		}})
	}
	s.answers("browsers may write", ask("http://x.a", "PUT", "X-Amz-Date"), 200)
	h := s.must(ask("http://x.a", "PUT", "X-Amz-Date"), 200).header
	for name, want := range map[string]string{
		"Access-Control-Allow-Origin": "http://x.a", "Access-Control-Allow-Methods": "GET, PUT", "Access-Control-Allow-Headers": "x-amz-date",
		"Access-Control-Expose-Headers": "ETag", "Access-Control-Max-Age": "60", "Access-Control-Allow-Credentials": "true",
		"Vary": "Origin, Access-Control-Request-Headers, Access-Control-Request-Method",
	} {
		if got := h.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	s.refuses(ask("http://x.a", "DELETE", ""), 403, "AccessForbidden")
	s.refuses(ask("http://c", "PUT", ""), 403, "AccessForbidden")
	s.refuses(ask("http://x.a", "PUT", "Range"), 403, "AccessForbidden")
	// Answers have the headers, errors too.
	if got := s.must(request{target: "/mybucket/missing", header: []string{"Origin: http://b"}}, 404).header.Get("Access-Control-Allow-Origin"); got != "http://b" {
		t.Errorf("an error is for %q", got)
	}
	if a := s.getByQingStor("mybucket", "cors"); !strings.Contains(a.body, `{"allowed_origin":"http://b","allowed_methods":["GET","PUT"],"allowed_headers":["x-amz-*"],"expose_headers":["ETag"],"max_age_seconds":60}`) {
		t.Errorf("QingStor shows %s", a.body)
	}
	s.setByQingStor("mybucket", "cors", `{"cors_rules":[{"allowed_origin":"*","allowed_methods":["*"]}]}`)
	if shown := s.must(request{target: "/mybucket?cors"}, 200).body; strings.Count(shown, "<AllowedMethod>") != 5 || !strings.Contains(shown, "<AllowedOrigin>*<") {
		t.Error(shown)
	}
	s.must(request{method: "DELETE", target: "/mybucket?cors"}, 204)
	s.refuses(request{target: "/mybucket?cors"}, 404, "NoSuchCORSConfiguration")
}

func TestBucketTags(t *testing.T) {
	s := newBucket(t)
	tags := func(tags string) string { return "<Tagging><TagSet>" + tags + "</TagSet></Tagging>" }
	const one = "<Tag><Key>k</Key><Value>v @1</Value></Tag>"
	s.refuses(setting("tagging", tags(one+one)), 400, "InvalidTag")
	s.refuses(setting("tagging", tags("<Tag><Key>AWS:k</Key></Tag>")), 400, "InvalidTag")
	s.must(setting("tagging", tags(one)), 200)
	if shown := s.must(request{target: "/mybucket?tagging"}, 200).body; !strings.Contains(shown, tags(one)[9:]) {
		t.Error(shown)
	}
	s.must(request{method: "DELETE", target: "/mybucket?tagging"}, 204)
	s.refuses(request{target: "/mybucket?tagging"}, 404, "NoSuchTagSet")
	s.must(request{method: "PUT", target: "/tagged", body: "<CreateBucketConfiguration><Tags>" + one + "</Tags></CreateBucketConfiguration>"}, 200)
	if shown := s.must(request{target: "/tagged?tagging"}, 200).body; !strings.Contains(shown, one) {
		t.Error(shown)
	}
}

// Lifecycle rules are shown as they were set, by the other dialect if it has words for them.
func TestLifecycleSetting(t *testing.T) {
	s := newBucket(t)
	rule := func(rules string) request {
		return setting("lifecycle", `<LifecycleConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Rule><ID>one</ID>`+rules+"</Rule></LifecycleConfiguration>")
	}
	const (
		on     = "<Status>Enabled</Status>"
		logs   = "<Filter><Prefix>logs/</Prefix></Filter>" + on
		days   = "<Expiration><Days>3</Days></Expiration>"
		abort  = "<AbortIncompleteMultipartUpload><DaysAfterInitiation>7</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
		sizes  = "<Filter><And><Prefix>a</Prefix><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan><ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter>" + on
		tagged = "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>" + on
	)
	for _, tc := range []struct {
		rule   string
		status int
		code   string
	}{
		{logs, 400, "MalformedXML"},
		{"<filter><Prefix>logs/</Prefix></filter>" + on + days, 400, "MalformedXML"},
		{"<Prefix/>" + logs + days, 400, "MalformedXML"},
		{"<Prefix/><Status>on</Status>" + days, 400, "MalformedXML"},
		{logs + "<Expiration><Days>0</Days></Expiration>", 400, "InvalidArgument"},
		{logs + "<Expiration><Date>2030-01-01T01:00:00Z</Date></Expiration>", 400, "InvalidArgument"},
		{logs + "<Transition><Days>3</Days><StorageClass>GLACIER</StorageClass></Transition>", 400, "InvalidStorageClass"},
		{sizes + abort, 400, "InvalidRequest"},
		{tagged + abort, 400, "InvalidRequest"},
		{"<Filter><ObjectSizeLessThan>0</ObjectSizeLessThan></Filter>" + on + days, 400, "InvalidArgument"},
		{"<Filter><And/></Filter>" + on + days, 400, "MalformedXML"},
		{"<Filter><Tag><Key>a</Key></Tag><Tag><Key>b</Key></Tag></Filter>" + on + days, 400, "MalformedXML"},
		{"<Filter><And><Tag><Key>a</Key></Tag><Tag><Key>a</Key></Tag></And></Filter>" + on + days, 400, "InvalidTag"},
		{"<Filter><Tag/></Filter>" + on + days, 400, "InvalidTag"},
		{logs + "<Transition><Days>-1</Days><StorageClass>STANDARD_IA</StorageClass></Transition>", 400, "InvalidArgument"},
		{logs + "<NoncurrentVersionExpiration/>", 400, "InvalidArgument"},
		{logs + "<Expiration><Days>3</Days><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>", 400, "MalformedXML"},
		{logs + days + "</Rule><Rule><ID>one</ID>" + logs + days, 400, "InvalidArgument"},
	} {
		s.refuses(rule(tc.rule), tc.status, tc.code)
	}
	for _, tc := range []struct{ rule, shown, qingstor string }{
		{logs + days, logs + days, `"expiration":{"days":3},"state":"unchecked"`},
		{"<Prefix>logs/</Prefix>" + on + abort, "<Prefix>logs/</Prefix>" + on + abort, `"abort_incomplete_multipart_upload":{"days_after_initiation":7}`},
		{"<Filter><Prefix/></Filter><Prefix>logs/</Prefix>" + on + days, "<Prefix>logs/</Prefix>" + on + days, `"prefix":"logs/"`}, // minio-go
		{on + days, on + days, `"prefix":""`},
		{tagged + days, tagged + days, "not_implemented"},
		{logs + days + abort, logs + days + abort, "not_implemented"},
		{sizes + days, sizes + days, "not_implemented"},
		{logs + "<Expiration><Date>2030-01-01</Date></Expiration>", logs + "<Expiration><Date>2030-01-01T00:00:00.000Z</Date></Expiration>", "not_implemented"},
	} {
		s.must(rule(tc.rule), 200)
		if shown := s.must(request{target: "/mybucket?lifecycle"}, 200).body; !strings.Contains(shown, "<Rule><ID>one</ID>"+tc.shown+"</Rule>") {
			t.Errorf("%s is shown as %s", tc.rule, shown)
		}
		if a := s.getByQingStor("mybucket", "lifecycle"); !strings.Contains(a.body, tc.qingstor) {
			t.Errorf("%s: QingStor shows %d %s", tc.rule, a.status, a.body)
		}
	}
	s.setByQingStor("mybucket", "lifecycle", `{"rule":[{"id":"one","status":"disabled","filter":{"prefix":"a"},"transition":{"days":30,"storage_class":"STANDARD_IA"}}]}`)
	if shown := s.must(request{target: "/mybucket?lifecycle"}, 200).body; !strings.Contains(shown, "<Prefix>a</Prefix></Filter><Status>Disabled</Status><Transition><Days>30</Days><StorageClass>STANDARD_IA<") {
		t.Error(shown)
	}
	s.must(request{method: "DELETE", target: "/mybucket?lifecycle"}, 204)
	s.refuses(request{target: "/mybucket?lifecycle"}, 404, "NoSuchLifecycleConfiguration")
}

func TestSettingFormatHeader(t *testing.T) {
	s := newBucket(t)
	for name, op := range map[string]string{"policy": "PutBucketPolicy", "cors": "PutBucketCors", "lifecycle": "PutBucketLifecycleConfiguration"} {
		put := operationNamed(t, op)
		check := func(want string) {
			t.Helper()
			if got := s.do(request{target: "/mybucket?" + name}).header.Get(s3.FormatHeader); got != want {
				t.Errorf("the format of %s is %q, want %q", name, got, want)
			}
		}
		check("")
		s.askQingStor(put.qingstor.request)
		check("qingstor")
		s.must(put.s3.request, put.s3.want)
		check("")
	}
}
