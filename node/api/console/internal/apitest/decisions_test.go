package apitest

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// twin is one of two buckets with the same content and settings.
type twin struct {
	bucket, version string
	uploads         [2]string // one to complete, one to abort
}

type step struct {
	op string
	call
}

// steps has every operation of /api/s3, in an order in which the owner can perform them all.
func (b twin) steps(policy string) []step {
	on := func(op, method, key, query, body string, headers ...string) step {
		if body != "" {
			sum := md5.Sum([]byte(body))
			headers = append(headers, "Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
		}
		return step{op, call{method, b.bucket, key, query, body, headers}}
	}
	const tags = "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"
	source, upload := "/"+b.bucket+"/in/a", "uploadId="+b.uploads[0]
	steps := []step{
		{"ListBuckets", call{method: "GET"}},
		{"CreateBucket", call{method: "PUT", bucket: b.bucket + "-new"}},
		{"DeleteBucket", call{method: "DELETE", bucket: b.bucket + "-new"}},
		on("HeadBucket", "HEAD", "", "", ""),
		on("ListObjectsV2", "GET", "", "list-type=2", ""),
		on("ListObjectsV2", "GET", "", "list-type=2&prefix=in%2F&delimiter=%2F&encoding-type=url&max-keys=200", ""),
		on("ListObjectVersions", "GET", "", "versions=", ""),
		on("ListMultipartUploads", "GET", "", "uploads=", ""),
		on("PutObject", "PUT", "in/new", "", "data"),
		on("PutObject", "PUT", "out/new", "", "data"),
		on("HeadObject", "HEAD", "in/a", "", ""),
		on("HeadObject", "HEAD", "in/a", "versionId="+b.version, ""),
		on("HeadObject", "HEAD", "in/missing", "", ""),
		on("HeadObject", "HEAD", "out/a", "", ""),
		on("CopyObject", "PUT", "in/copy", "", "", "X-Amz-Copy-Source", source),
		on("CopyObject", "PUT", "in/copy", "", "", "X-Amz-Copy-Source", "/"+b.bucket+"/out/a"),
		on("PutObject", "PUT", "in/old", "", "data"),
		on("RenameObject", "PUT", "in/renamed", "renameObject=", "", "X-Amz-Rename-Source", "/"+b.bucket+"/in/old"),
		on("RenameObject", "PUT", "out/renamed", "renameObject=", "", "X-Amz-Rename-Source", "/"+b.bucket+"/in/renamed"),
		on("RenameObject", "PUT", "in/taken", "renameObject=", "", "X-Amz-Rename-Source", "/"+b.bucket+"/out/a"),
		on("GetObjectAttributes", "GET", "in/a", "attributes=", "", "X-Amz-Object-Attributes", "ETag"),
		on("GetObjectAcl", "GET", "in/a", "acl=", ""),
		on("CreateMultipartUpload", "POST", "in/big", "uploads=", ""),
		on("UploadPart", "PUT", "in/big", upload+"&partNumber=1", "data"),
		on("UploadPartCopy", "PUT", "in/big", upload+"&partNumber=2", "", "X-Amz-Copy-Source", source),
		on("ListParts", "GET", "in/big", upload, ""),
		on("CompleteMultipartUpload", "POST", "in/big", upload,
			fmt.Sprintf("<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%x</ETag></Part></CompleteMultipartUpload>", md5.Sum([]byte("data")))),
		on("AbortMultipartUpload", "DELETE", "in/big", "uploadId="+b.uploads[1], ""),
		on("DeleteObject", "DELETE", "in/new", "", ""),
		on("DeleteObjects", "POST", "", "delete=", "<Delete><Object><Key>in/copy</Key></Object><Object><Key>out/new</Key></Object></Delete>"),
		on("GetBucketAcl", "GET", "", "acl=", ""),
		on("GetBucketOwnershipControls", "GET", "", "ownershipControls=", ""),
		on("GetBucketPolicyStatus", "GET", "", "policyStatus=", ""),
	}
	for _, s := range []struct {
		name, key, query, body, remove string
	}{
		{"ObjectTagging", "in/a", "tagging", tags, "DELETE"},
		{"ObjectRetention", "in/a", "retention", "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>" +
			time.Now().Add(time.Hour).UTC().Format(time.RFC3339) + "</RetainUntilDate></Retention>", ""},
		{"ObjectLegalHold", "in/a", "legal-hold", "<LegalHold><Status>ON</Status></LegalHold>", ""},
		{"BucketNotificationConfiguration", "", "notification", "<NotificationConfiguration/>", ""},
		{"BucketReplication", "", "replication", replicationTo("standby", "Disabled"), "DELETE"},
		{"BucketTagging", "", "tagging", tags, "DELETE"},
		{"BucketWebsite", "", "website", "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix></IndexDocument></WebsiteConfiguration>", "DELETE"},
		{"BucketCors", "", "cors", "<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>*</AllowedOrigin></CORSRule></CORSConfiguration>", "DELETE"},
		{"BucketLifecycleConfiguration", "", "lifecycle",
			"<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>", "DELETE"},
		{"BucketEncryption", "", "encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>" +
			"</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>", "DELETE"},
		{"PublicAccessBlock", "", "publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>", "DELETE"},
		{"BucketVersioning", "", "versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>", ""},
		{"ObjectLockConfiguration", "", "object-lock", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>", ""},
		{"BucketPolicy", "", "policy", policy, "DELETE"},
	} {
		steps = append(steps, on("Put"+s.name, "PUT", s.key, s.query+"=", s.body), on("Get"+s.name, "GET", s.key, s.query+"=", ""))
		if s.remove != "" {
			steps = append(steps, on("Delete"+s.name, s.remove, s.key, s.query+"=", ""))
		}
	}
	return steps
}

// bucketPolicy lets the user "stranger" read and write below in/ from one network, and denies
// everyone access to objects without TLS.
func bucketPolicy(bucket string) string {
	return strings.ReplaceAll(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":{"AWS":"usr-stranger"},"Action":["s3:GetObject","s3:PutObject"],"Resource":"arn:aws:s3:::BUCKET/in/*",
			"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}},
		{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":"arn:aws:s3:::BUCKET/*",
			"Condition":{"Bool":{"aws:SecureTransport":"false"}}}]}`, "BUCKET", bucket)
}

func (f *fixture) newTwin(owner user, bucket string) twin {
	f.T.Helper()
	b := twin{bucket: bucket}
	f.put(owner, bucket, "", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	b.version = f.put(owner, bucket, "in/a", "data").header.Get("X-Amz-Version-Id")
	f.put(owner, bucket, "out/a", "data")
	for i := range b.uploads {
		b.uploads[i] = f.want(200, f.signed(owner, call{method: "POST", bucket: bucket, key: "in/big", query: "uploads="})).element("UploadId")
	}
	f.want(204, f.signed(owner, call{method: "PUT", bucket: bucket, query: "policy=", body: bucketPolicy(bucket)}))
	return b
}

func TestConsoleDecidesLikeSignedRequests(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1, func(cfg *node.Config) { cfg.TrustedProxies = []string{"127.0.0.1"} })
	owner, stranger := f.newUser("owner"), f.newUser("stranger")
	scoped := f.newKey(admin.KeyRequest{User: "usr-owner", Scope: `{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject","s3:DeleteObject"],"Resource":"arn:aws:s3:::*/in/*"},
		{"Effect":"Allow","Action":"s3:ListBucket","Resource":"arn:aws:s3:::*","Condition":{"StringLike":{"s3:prefix":"in/*"}}}]}`})
	f.addTarget("standby", "s3", "usr-owner")
	succeeded := map[string]bool{}
	for _, tc := range []struct {
		name, from, scheme string
		user               user
		in, out            int // the status of reading in/a and out/a
	}{
		{"owner", "192.0.2.1", "https", owner, 200, 200},
		{"owner-without-tls", "192.0.2.1", "http", owner, 403, 403},
		{"scoped", "192.0.2.1", "https", scoped, 200, 403},
		{"stranger-granted", "192.0.2.1", "https", stranger, 200, 403},
		{"stranger-elsewhere", "198.51.100.1", "https", stranger, 403, 403},
	} {
		client := []string{"X-Forwarded-For", tc.from, "X-Forwarded-Proto", tc.scheme}
		a, b := f.newTwin(owner, tc.name+"-a"), f.newTwin(owner, tc.name+"-b")
		for _, read := range []struct {
			key, version string
			status       int // 0: whatever S3 says
		}{{"in/a", "", tc.in}, {"out/a", "", tc.out}, {"in/a", a.version, 0}, {"in/missing", "", 0}} {
			get := call{method: "GET", bucket: a.bucket, key: read.key, headers: client}
			if read.version != "" {
				get.query = "versionId=" + read.version
			}
			want := f.signed(tc.user, get)
			if read.status != 0 && want.status != read.status {
				t.Errorf("%s: the signed GET of %s has status %d, want %d", tc.name, read.key, want.status, read.status)
			}
			object := fields{"bucket": a.bucket, "key": read.key, "version_id": read.version}
			for _, route := range []string{"ticket", "share"} {
				got := f.post(tc.user, route, object, client...)
				if got.status == 200 {
					address := got.field("url")
					got = f.get(address, client...)
					f.want(403, f.get(address)) // each use is authorized again, here without TLS
				}
				if got.status != want.status || got.code() != want.code() || got.status == 200 && got.body != "data" {
					t.Errorf("%s: %s for %+v: %d %s, but signed: %d %s", tc.name, route, read, got.status, got.body, want.status, want.body)
				}
				object["seconds"] = 600
			}
		}

		signedSteps := a.steps(bucketPolicy(a.bucket))
		for i, s := range b.steps(bucketPolicy(b.bucket)) {
			direct := signedSteps[i].call
			s.headers, direct.headers = append(s.headers, client...), append(direct.headers, client...)
			got, want := f.viaConsole(tc.user, s.call), f.signed(tc.user, direct)
			if got.status != want.status || got.code() != want.code() {
				t.Errorf("%s: %s %s: %d %s, but signed: %d %s", tc.name, s.op, s.key, got.status, got.body, want.status, want.body)
			}
			if got.status < 300 {
				succeeded[s.op] = true
			} else if tc.name == "owner" && s.key != "in/missing" {
				t.Errorf("the owner cannot %s: %d %s", s.op, got.status, got.body)
			}
		}
	}
	if got, want := slices.Sorted(maps.Keys(succeeded)), slices.Sorted(slices.Values(listed(t, "operations.txt"))); !slices.Equal(got, want) {
		t.Errorf("operations that succeeded:\n%v\nallowed operations:\n%v", got, want)
	}
}

func TestConsoleUsesTheClientCertificate(t *testing.T) {
	testtier.Gate(t)
	pair := testcert.New(t, time.Hour)
	certFile, keyFile := pair.Write(t, t.TempDir())
	f := start(t, 1, func(cfg *node.Config) { cfg.ClientTLSCert, cfg.ClientTLSKey = certFile, keyFile })
	if r := f.want(400, f.trySignIn("test-key", "test-secret")); !strings.Contains(r.body, "https://") {
		t.Errorf("plain HTTP: %s", r.body)
	}
	f.http.Transport.(*http.Transport).TLSClientConfig = testcert.Trusting(pair)
	f.use("https", 1)
	owner, stranger := f.root(), f.newUser("stranger")
	b := f.newTwin(owner, "tls") // its policy requires TLS
	f.want(200, f.get(f.ticket(owner, b.bucket, "in/a")))
	f.want(200, f.get(f.link(owner, b.bucket, "in/a")))
	// Without trusted_proxies, a client cannot claim another address.
	f.want(403, f.viaConsole(stranger, call{method: "HEAD", bucket: b.bucket, key: "in/a", headers: []string{"X-Forwarded-For", "192.0.2.1"}}))
}
