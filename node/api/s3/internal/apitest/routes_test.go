package apitest

import (
	"crypto/md5"
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
)

func withMD5(body string) []string {
	sum := md5.Sum([]byte(body))
	return []string{"Content-MD5: " + base64.StdEncoding.EncodeToString(sum[:])}
}

const (
	deleteOne   = `<Delete><Object><Key>gone</Key></Object></Delete>`
	emptyTags   = `<Tagging xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><TagSet></TagSet></Tagging>`
	completeOne = `<CompleteMultipartUpload><Part><ETag>"f4c9385f1902f7334b00b9b4ecd164de"</ETag><PartNumber>1</PartNumber></Part></CompleteMultipartUpload>`
)

// samples has a good request for each route and the status it gets. UPLOAD stands for an
// open upload of /bucket/object with one part, "part"; the object exists too.
var samples = map[string]struct {
	request
	want int
}{
	"ListBuckets":          {request{target: "/"}, 200},
	"SecurityTokenService": {request{method: "POST", target: "/", body: "Action=AssumeRole"}, 400},
	"GetBucketLocation":    {request{target: "/bucket/?location"}, 200},
	"ListMultipartUploads": {request{target: "/bucket?uploads="}, 200},
	"ListObjectVersions":   {request{target: "/bucket?versions"}, 200},
	"ListReplica":          {request{target: "/bucket?partstore-replica=probe"}, 200},
	"WriteReplica":         {request{method: "POST", target: "/bucket?partstore-replica=put&source=1"}, 403},
	"ListObjectsV2":        {request{target: "/bucket?list-type=2"}, 200},
	"DeleteObjects":        {request{method: "POST", target: "/bucket?delete", body: deleteOne, header: withMD5(deleteOne)}, 200},
	"PutBucketAcl":         {request{method: "PUT", target: "/bucket?acl", header: []string{"X-Amz-Acl: private"}}, 200},

	"PutBucketVersioning":                {request{method: "PUT", target: "/bucket?versioning", body: setVersioning("Suspended").body}, 200},
	"PutObjectLockConfiguration":         {request{method: "PUT", target: "/bucket?object-lock", body: lockConfiguration(lockEnabled)}, 409},
	"PutBucketRequestPayment":            {request{method: "PUT", target: "/bucket?requestPayment", body: "<RequestPaymentConfiguration><Payer>BucketOwner</Payer></RequestPaymentConfiguration>"}, 200},
	"PutBucketAccelerateConfiguration":   {request{method: "PUT", target: "/bucket?accelerate", body: "<AccelerateConfiguration/>"}, 200},
	"PutBucketLogging":                   {request{method: "PUT", target: "/bucket?logging", body: "<BucketLoggingStatus/>"}, 200},
	"PutBucketNotificationConfiguration": {request{method: "PUT", target: "/bucket?notification", body: "<NotificationConfiguration/>"}, 200},
	"ListenBucketNotification":           {request{target: "/bucket?events=s3:ObjectCreated:*&events=s3:ObjectRemoved:*"}, 200},
	"ListenNotification":                 {request{target: "/?events="}, 200},
	"PutBucketReplication":               {request{method: "PUT", target: "/bucket?replication", body: idleReplication}, 400}, // it has no target
	"PutBucketEncryption":                {request{method: "PUT", target: "/bucket?encryption", body: encryptAll}, 200},
	"PutBucketOwnershipControls":         {request{method: "PUT", target: "/bucket?ownershipControls", body: "<OwnershipControls>\n <Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>"}, 200},

	"PutBucketPolicy":                 {request{method: "PUT", target: "/bucket?policy", body: `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::bucket/public/*"}}`}, 204},
	"PutBucketCors":                   {request{method: "PUT", target: "/bucket?cors", body: "<CORSConfiguration><CORSRule><AllowedOrigin>http://a</AllowedOrigin><AllowedMethod>PUT</AllowedMethod></CORSRule></CORSConfiguration>"}, 200},
	"PutBucketLifecycleConfiguration": {request{method: "PUT", target: "/bucket?lifecycle", body: "<LifecycleConfiguration><Rule><Prefix>logs/</Prefix><Status>Enabled</Status><Expiration><Days>3</Days></Expiration></Rule></LifecycleConfiguration>"}, 200},
	"PutBucketWebsite":                {request{method: "PUT", target: "/bucket?website", body: siteOf(siteIndex)}, 200},
	"PutBucketTagging":                {request{method: "PUT", target: "/bucket?tagging", body: "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"}, 200},
	"PutPublicAccessBlock":            {request{method: "PUT", target: "/bucket?publicAccessBlock", body: "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>"}, 200},

	"BucketAnalytics":  {request{target: "/bucket?metrics&id=1"}, 501},
	"MinIOReplication": {request{target: "/bucket?replication-metrics=2"}, 501},
	"MinIOQoS":         {request{target: "/bucket?qos"}, 501},
	"BucketMetadata":   {request{method: "POST", target: "/bucket?metadataTable"}, 501},
	"PostObject":       {request{method: "POST", target: "/bucket", header: []string{"Content-Type: multipart/form-data; boundary=x"}}, 400},
	"ListObjects":      {request{target: "/bucket"}, 200},
	"HeadBucket":       {request{method: "HEAD", target: "/bucket"}, 200},
	"CreateBucket":     {request{method: "PUT", target: "/another", body: "<CreateBucketConfiguration><LocationConstraint>eu-x</LocationConstraint></CreateBucketConfiguration>"}, 200},
	"DeleteBucket":     {request{method: "DELETE", target: "/empty"}, 204},
	"OptionsBucket":    {request{method: "OPTIONS", target: "/bucket", header: []string{"Origin: http://a", "Access-Control-Request-Method: GET"}}, 403},

	"CreateMultipartUpload":   {request{method: "POST", target: "/bucket/object?uploads"}, 200},
	"CompleteMultipartUpload": {request{method: "POST", target: "/bucket/object?uploadId=UPLOAD", body: completeOne}, 200},
	"UploadPartCopy":          {request{method: "PUT", target: "/bucket/object?partNumber=2&uploadId=UPLOAD", header: []string{"X-Amz-Copy-Source: bucket/object"}}, 200},
	"UploadPart":              {request{method: "PUT", target: "/bucket/object?partNumber=2&uploadId=UPLOAD&x-id=UploadPart", body: "more"}, 200},
	"ListParts":               {request{target: "/bucket/object?uploadId=UPLOAD"}, 200},
	"AbortMultipartUpload":    {request{method: "DELETE", target: "/bucket/object?uploadId=UPLOAD"}, 204},
	"PutObjectAcl":            {request{method: "PUT", target: "/bucket/object?acl", header: []string{"X-Amz-Acl: private"}}, 200},
	"GetObjectTagging":        {request{target: "/bucket/object?tagging"}, 200},
	"PutObjectTagging":        {request{method: "PUT", target: "/bucket/object?tagging", body: emptyTags}, 200},
	"DeleteObjectTagging":     {request{method: "DELETE", target: "/bucket/object?tagging"}, 204},
	"GetObjectAttributes":     {request{target: "/bucket/object?attributes", header: []string{"X-Amz-Object-Attributes: ETag,ObjectSize"}}, 200},
	"RestoreObject":           {request{method: "POST", target: "/bucket/object?restore"}, 403},
	"SelectObjectContent":     {request{method: "POST", target: "/bucket/object?select&select-type=2"}, 501},
	"GetObjectRetention":      {request{target: "/bucket/object?retention"}, 400},
	"PutObjectRetention":      {request{method: "PUT", target: "/bucket/object?retention", body: retentionOf(governance, date)}, 400},
	"GetObjectLegalHold":      {request{target: "/bucket/object?legal-hold"}, 400},
	"PutObjectLegalHold":      {request{method: "PUT", target: "/bucket/object?legal-hold", body: holdOf("ON")}, 400},
	"RenameObject":            {request{method: "PUT", target: "/bucket/object?renameObject", header: []string{renameFrom + "object"}}, 200},
	"ObjectSpecials":          {request{target: "/bucket/object?torrent"}, 501},
	"CopyObject":              {request{method: "PUT", target: "/bucket/copy", header: []string{"X-Amz-Copy-Source: /bucket/object"}}, 200},
	"PutObject":               {request{method: "PUT", target: "/bucket/object", body: "whole"}, 200},
	"GetObject":               {request{target: "/bucket/object"}, 200},
	"HeadObject":              {request{method: "HEAD", target: "/bucket/object"}, 200},
	"DeleteObject":            {request{method: "DELETE", target: "/bucket/object"}, 204},
	"OptionsObject":           {request{method: "OPTIONS", target: "/bucket/object"}, 400},
}

// sampleOf is the good request of a route. Those of settings differ by their names alone.
func sampleOf(t *testing.T, r route) (req request, want int) {
	t.Helper()
	if row, ok := samples[r.Op]; ok {
		return row.request, row.want
	}
	target := "/bucket"
	if r.Object {
		target = "/bucket/object"
	}
	req = request{method: r.Method, target: target + "?" + r.Params}
	switch unset := r.Method == "GET" && !strings.HasPrefix(r.Op, "GetObjectAcl") && !fixed[r.Params]; {
	case r.Params == "":
		t.Fatalf("route %s has no sample request", r.Op)
	case !r.Built:
		return req, 501
	case r.Method == "DELETE":
		return req, 204
	case unset:
		return req, 404
	}
	return req, 200
}

// fixed is what always has an answer.
var fixed = map[string]bool{"acl": true, "versioning": true, "requestPayment": true, "accelerate": true, "logging": true, "notification": true, "ownershipControls": true}

// TestEveryRoute sends each route's good request, after the same spoilt in every way that
// a signature can be.
func TestEveryRoute(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	tests := []struct {
		name   string
		spoil  func(*request)
		status int
		code   string
	}{
		{"unsigned", func(r *request) { r.spoil = unsigned }, 403, "AccessDenied"},
		{"unknown key", func(r *request) { r.signer = &signature.Signer{AccessKeyID: "NOBODY", Secret: testSecret, Region: "x"} }, 403, "InvalidAccessKeyId"},
		{"wrong secret", func(r *request) { r.signer = &signature.Signer{AccessKeyID: testKey, Secret: "wrong", Region: "x"} }, 403, "SignatureDoesNotMatch"},
		{"old", func(r *request) { r.at = time.Now().Add(-time.Hour) }, 403, "RequestTimeTooSkewed"},
		{"expired URL", func(r *request) {
			r.spoil = func(h *http.Request) { presign(h, time.Minute, time.Now().Add(-time.Hour)) }
		}, 403, "AccessDenied"},
		{"another target", func(r *request) { r.spoil = func(h *http.Request) { h.URL.RawQuery += "&x" } }, 403, "SignatureDoesNotMatch"},
		{"a header more", func(r *request) { r.spoil = func(h *http.Request) { h.Header.Set("X-Amz-Meta-A", "b") } }, 403, "AccessDenied"},
		{"a token", func(r *request) { r.header = append([]string{"X-Amz-Security-Token: t"}, r.header...) }, 400, "InvalidToken"},
	}
	for _, r := range s3Routes(t) {
		t.Run(r.Op, func(t *testing.T) {
			s.T = t
			good, want := sampleOf(t, r)
			s.must(request{method: "PUT", target: "/bucket/object", body: "payload"}, 200)
			if strings.Contains(good.target, "UPLOAD") {
				created := decode[struct{ UploadId string }](t, s.must(request{method: "POST", target: "/bucket/object?uploads"}, 200)) //nolint:revive // as it is on the wire
				good.target = strings.Replace(good.target, "UPLOAD", created.UploadId, 1)
				s.must(request{method: "PUT", target: "/bucket/object?partNumber=1&uploadId=" + created.UploadId, body: "part"}, 200)
			}
			if r.Op == "DeleteBucket" {
				s.must(request{method: "PUT", target: "/empty"}, 200)
				s.must(request{method: "POST", target: "/empty/object?uploads"}, 200)
			}
			for _, tc := range tests {
				if tc.name == "unsigned" && !r.Signed || r.Method == "OPTIONS" { // preflights are not authenticated
					continue
				}
				bad := good
				tc.spoil(&bad)
				if a := s.do(bad); a.status != tc.status || bad.method != "HEAD" && a.code() != tc.code {
					t.Errorf("%s: %s %s = %d %s, want %d %s", tc.name, bad.method, bad.target, a.status, a.body, tc.status, tc.code)
				}
			}
			if a := s.must(good, want); want == 501 && a.code() != "NotImplemented" {
				t.Errorf("%s", a.body)
			}
		})
	}
}

// A request with an unknown method, or for an unimplemented operation, changes nothing.
func TestNothingFallsThrough(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/object", body: "payload"}, 200)
	for _, tc := range []struct {
		method, target string
		header         string
		status         int
		code           string
	}{
		{"DELETE", "/bucket?uploads", "", 405, "MethodNotAllowed"},
		{"DELETE", "/bucket?acl", "", 405, "MethodNotAllowed"},
		{"DELETE", "/bucket?uploadId=1", "", 405, "MethodNotAllowed"},
		{"PUT", "/bucket/object?uploads", "", 405, "MethodNotAllowed"},
		{"PUT", "/bucket/object?policy", "", 405, "MethodNotAllowed"},
		{"PUT", "/bucket/object?retention", "", 400, "MalformedXML"},
		{"PUT", "/bucket/object?partNumber=1", "", 400, "InvalidArgument"},
		{"PUT", "/bucket/object?uploadId=1", "", 400, "InvalidArgument"},
		{"PATCH", "/bucket/object", "", 405, "MethodNotAllowed"},
		{"PUT", "/", "", 405, "MethodNotAllowed"},
		{"PUT", "/bucket/object?versionId=7", "", 400, "InvalidArgument"},
		{"DELETE", "/bucket/object?versionId=7", "", 400, "InvalidArgument"},
		{"PUT", "/bucket/object", `If-Match: "1", "2"`, 501, "NotImplemented"},
		{"PUT", "/bucket/object", "X-Amz-If-Match-Size: 1", 501, "NotImplemented"},
		{"PUT", "/bucket/object?tagging", "If-Match: *", 501, "NotImplemented"},
		{"DELETE", "/bucket/object", "If-None-Match: *", 501, "NotImplemented"},
		{"PUT", "/bucket/object", "X-Amz-Server-Side-Encryption: aws:kms:dsse", 501, "NotImplemented"},
		{"PUT", "/bucket/object", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id: a", 400, "InvalidArgument"},
		{"PUT", "/bucket/object", "X-Amz-Server-Side-Encryption: AES128", 400, "InvalidEncryptionAlgorithmError"},
		{"PUT", "/bucket/object", "X-Amz-Tagging: aws:a=b", 400, "InvalidTag"},
		{"PUT", "/bucket/object", "X-Amz-Object-Lock-Mode: GOVERNANCE", 400, "InvalidArgument"},
		{"PUT", "/bucket/object", "X-Amz-Acl: public-read", 400, "AccessControlListNotSupported"},
		{"PUT", "/bucket/object", "X-Amz-Grant-Read: id=x", 400, "AccessControlListNotSupported"},
		{"PUT", "/bucket/object", "X-Amz-Storage-Class: GLACIER", 400, "InvalidStorageClass"},
		{"PUT", "/bucket/object", "X-Amz-Copy-Source: /bucket/object", 400, "InvalidRequest"},
		{"PUT", "/bucket/object", "X-Amz-Copy-Source: /bucket/missing", 404, "NoSuchKey"},
		{"PUT", "/bucket/object", "X-Amz-Copy-Source: nothing", 400, "InvalidArgument"},
	} {
		r := request{method: tc.method, target: tc.target}
		if tc.header != "" {
			r.header = []string{tc.header}
		}
		s.refuses(r, tc.status, tc.code)
	}
	if got := s.must(request{target: "/bucket/object"}, 200).body; got != "payload" {
		t.Errorf("object is %q now", got)
	}
}
