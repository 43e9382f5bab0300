package apitest

import (
	"encoding/base64"
	"strings"
)

// effect is what a successful request does to the state of the node.
type effect uint8

const (
	reads   effect = iota // changes nothing
	writes                // changes something that permissionLab.state shows
	accepts               // a write that has nothing to change, or is not implemented
)

// permissionRow is a valid request for one route, and the policy actions that it needs. The
// request works on the bucket that permissionLab.reset creates.
//
// Actions are separated by blanks. "GetObject:key" is s3:GetObject on that key, and an action
// without a key is on the bucket.
type permissionRow struct {
	op        string // the route; QingStor routes have lower-case names
	request   request
	status    int
	effect    effect
	needs     string // each must be allowed
	notDenied string // these need no Allow, but a Deny refuses the request
}

func (r permissionRow) byQingStor() bool { return r.op == strings.ToLower(r.op) }

// outsideBucket reports whether the request is not about an existing bucket, so that no bucket
// policy applies to it.
func (r permissionRow) outsideBucket() bool {
	return r.needs == "ListAllMyBuckets" || r.needs == "ListenNotification" || r.needs == "CreateBucket"
}

// call is a request to a path below /mybucket.
func call(method, target, body string, header ...string) request {
	return request{method: method, target: "/mybucket" + target, body: body, header: header}
}

func batchDelete(body string) request { return call("POST", "?delete", body, withMD5(body)...) }

const (
	oneTag       = "<Tagging><TagSet><Tag><Key>k</Key><Value>new</Value></Tag></TagSet></Tagging>"
	s3Part       = "/upload?uploadId=UPLOAD&partNumber=2"
	qingStorPart = "/upload?upload_id=UPLOAD&part_number=2"
	completeJSON = `{"object_parts":[{"part_number":1}]}`
	s3Source     = "X-Amz-Copy-Source: /mybucket/"
	qsSource     = "X-Qs-Copy-Source: /mybucket/"
	qsMove       = "X-Qs-Move-Source: /mybucket/"
	wantsETag    = "X-Amz-Object-Attributes: ETag"

	qsFetch = "X-Qs-Fetch-Source: http://SOURCE/"
	logHere = "<BucketLoggingStatus><LoggingEnabled><TargetBucket>mybucket</TargetBucket><TargetPrefix>logs/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>"
)

var watermark = "watermark_image:u_" + base64.RawURLEncoding.EncodeToString([]byte("http://127.0.0.1/mybucket/stamp"))

// permissionRows has at least one row for each route of both APIs.
var permissionRows = []permissionRow{
	{"ListBuckets", request{method: "GET", target: "/"}, 200, reads, "ListAllMyBuckets", ""},
	{"SecurityTokenService", request{method: "POST", target: "/"}, 400, accepts, "", ""},
	{"CreateBucket", request{method: "PUT", target: "/created-by-s3"}, 200, writes, "CreateBucket", ""},
	{"DeleteBucket", request{method: "DELETE", target: "/emptybucket"}, 204, writes, "DeleteBucket", ""},
	{"HeadBucket", call("HEAD", "", ""), 200, reads, "ListBucket", ""},
	{"GetBucketLocation", call("GET", "?location", ""), 200, reads, "GetBucketLocation", ""},
	{"ListObjects", call("GET", "", ""), 200, reads, "ListBucket", ""},
	{"ListObjectsV2", call("GET", "?list-type=2", ""), 200, reads, "ListBucket", ""},
	{"ListObjectVersions", call("GET", "?versions", ""), 200, reads, "ListBucketVersions", ""},
	{"ListMultipartUploads", call("GET", "?uploads", ""), 200, reads, "ListBucketMultipartUploads", ""},
	{"OptionsBucket", call("OPTIONS", "", "", "Origin: http://a", preflight), 200, reads, "", ""},
	{"OptionsObject", call("OPTIONS", "/object", "", "Origin: http://a", preflight), 200, reads, "", ""},

	{"GetBucketAcl", call("GET", "?acl", ""), 200, reads, "GetBucketAcl", ""},
	{"PutBucketAcl", call("PUT", "?acl", "", "X-Amz-Acl: private"), 200, writes, "PutBucketAcl", ""},
	{"PutBucketAcl", call("PUT", "?acl", "", publicACL), 200, writes, "PutBucketAcl", ""},
	{"GetBucketVersioning", call("GET", "?versioning", ""), 200, reads, "GetBucketVersioning", ""},
	{"PutBucketVersioning", call("PUT", "?versioning", "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"), 200, writes, "PutBucketVersioning", ""},
	{"GetBucketRequestPayment", call("GET", "?requestPayment", ""), 200, reads, "GetBucketRequestPayment", ""},
	{"PutBucketRequestPayment", call("PUT", "?requestPayment", samples["PutBucketRequestPayment"].body), 200, accepts, "PutBucketRequestPayment", ""},
	{"GetBucketAccelerateConfiguration", call("GET", "?accelerate", ""), 200, reads, "GetAccelerateConfiguration", ""},
	{"PutBucketAccelerateConfiguration", call("PUT", "?accelerate", "<AccelerateConfiguration/>"), 200, accepts, "PutAccelerateConfiguration", ""},
	{"GetBucketLogging", call("GET", "?logging", ""), 200, reads, "GetBucketLogging", ""},
	{"PutBucketLogging", call("PUT", "?logging", logHere), 200, writes, "PutBucketLogging PutObject:logs/*", ""},
	{"PutBucketLogging", call("PUT", "?logging", "<BucketLoggingStatus/>"), 200, writes, "PutBucketLogging", ""},
	{"GetBucketNotificationConfiguration", call("GET", "?notification", ""), 200, reads, "GetBucketNotification", ""},
	{"PutBucketNotificationConfiguration", call("PUT", "?notification", "<NotificationConfiguration/>"), 200, writes, "PutBucketNotification", ""},
	{"ListenBucketNotification", call("GET", "?events=", ""), 200, reads, "ListenBucketNotification", ""},
	{"ListenNotification", request{method: "GET", target: "/?events="}, 200, reads, "ListenNotification", ""},
	{"GetBucketOwnershipControls", call("GET", "?ownershipControls", ""), 200, reads, "GetBucketOwnershipControls", ""},
	{"PutBucketOwnershipControls", call("PUT", "?ownershipControls", ownership("BucketOwnerPreferred")), 200, writes, "PutBucketOwnershipControls", ""},
	{"DeleteBucketOwnershipControls", call("DELETE", "?ownershipControls", ""), 204, writes, "PutBucketOwnershipControls", ""},
	{"GetBucketPolicy", call("GET", "?policy", ""), 200, reads, "GetBucketPolicy", ""},
	{"PutBucketPolicy", call("PUT", "?policy", bucketPolicy("mybucket", rule("Allow", "usr-nobody", "GetObject:x", ""))), 204, writes, "PutBucketPolicy", ""},
	{"DeleteBucketPolicy", call("DELETE", "?policy", ""), 204, writes, "DeleteBucketPolicy", ""},
	{"GetBucketPolicyStatus", call("GET", "?policyStatus", ""), 200, reads, "GetBucketPolicyStatus", ""},
	{"GetBucketCors", call("GET", "?cors", ""), 200, reads, "GetBucketCORS", ""},
	{"PutBucketCors", call("PUT", "?cors", samples["PutBucketCors"].body), 200, writes, "PutBucketCORS", ""},
	{"DeleteBucketCors", call("DELETE", "?cors", ""), 204, writes, "PutBucketCORS", ""},
	{"GetBucketLifecycleConfiguration", call("GET", "?lifecycle", ""), 200, reads, "GetLifecycleConfiguration", ""},
	{"PutBucketLifecycleConfiguration", call("PUT", "?lifecycle", samples["PutBucketLifecycleConfiguration"].body), 200, writes, "PutLifecycleConfiguration", ""},
	{"DeleteBucketLifecycleConfiguration", call("DELETE", "?lifecycle", ""), 204, writes, "PutLifecycleConfiguration", ""},
	{"GetBucketTagging", call("GET", "?tagging", ""), 200, reads, "GetBucketTagging", ""},
	{"PutBucketTagging", call("PUT", "?tagging", oneTag), 200, writes, "PutBucketTagging", ""},
	{"DeleteBucketTagging", call("DELETE", "?tagging", ""), 204, writes, "PutBucketTagging", ""},
	{"GetBucketEncryption", call("GET", "?encryption", ""), 200, reads, "GetEncryptionConfiguration", ""},
	{"PutBucketEncryption", call("PUT", "?encryption", strings.Replace(encryptAll, "true", "false", 1)), 200, writes, "PutEncryptionConfiguration", ""},
	{"DeleteBucketEncryption", call("DELETE", "?encryption", ""), 204, writes, "PutEncryptionConfiguration", ""},
	{"GetPublicAccessBlock", call("GET", "?publicAccessBlock", ""), 200, reads, "GetBucketPublicAccessBlock", ""},
	{"PutPublicAccessBlock", call("PUT", "?publicAccessBlock", samples["PutPublicAccessBlock"].body), 200, writes, "PutBucketPublicAccessBlock", ""},
	{"DeletePublicAccessBlock", call("DELETE", "?publicAccessBlock", ""), 204, writes, "PutBucketPublicAccessBlock", ""},
	{"GetBucketReplication", call("GET", "?replication", ""), 200, reads, "GetReplicationConfiguration", ""},
	{"PutBucketReplication", call("PUT", "?replication", idleReplication), 200, writes, "PutReplicationConfiguration", ""},
	{"DeleteBucketReplication", call("DELETE", "?replication", ""), 204, writes, "PutReplicationConfiguration", ""},
	{"GetBucketWebsite", call("GET", "?website", ""), 200, reads, "GetBucketWebsite", ""},
	{"PutBucketWebsite", call("PUT", "?website", siteOf(siteIndex)), 200, writes, "PutBucketWebsite", ""},
	{"DeleteBucketWebsite", call("DELETE", "?website", ""), 204, writes, "DeleteBucketWebsite", ""},
	{"ListReplica", call("GET", "?partstore-replica=probe&key=object", ""), 200, reads, "ReplicateObject:object", ""},
	{"WriteReplica", call("POST", "?partstore-replica=probe&key=object", ""), 200, accepts, "ReplicateObject:object", ""},
	{"GetObjectLockConfiguration", call("GET", "?object-lock", ""), 200, reads, "GetBucketObjectLockConfiguration", ""},
	{"PutObjectLockConfiguration", call("PUT", "?object-lock", defaultRetention("<Mode>GOVERNANCE</Mode><Days>1</Days>")), 200, writes, "PutBucketObjectLockConfiguration", ""},
	{"CreateSession", call("GET", "?session", ""), 501, accepts, "ManageBucket", ""},
	{"BucketAnalytics", call("PUT", "?metrics", ""), 501, accepts, "ManageBucket", ""},
	{"MinIOReplication", call("PUT", "?replication-reset", ""), 501, accepts, "ManageBucket", ""},
	{"MinIOInventory", call("DELETE", "?minio-inventory", ""), 501, accepts, "ManageBucket", ""},
	{"MinIOQoS", call("PUT", "?qos", ""), 501, accepts, "ManageBucket", ""},
	{"BucketMetadata", call("POST", "?metadataTable", ""), 501, accepts, "ManageBucket", ""},
	{"RenameObject", renameTo("new", "object"), 200, writes, "PutObject:new GetObject:object DeleteObject:object", ""},
	{"RenameObject", renameTo("new", "tagged"), 200, writes, "PutObject:new GetObject:tagged DeleteObject:tagged", "PutObjectTagging:new GetObjectTagging:tagged"},
	{"PutObject", appendAt("new", 0, "x"), 200, writes, "PutObject:new", ""},
	{"ObjectSpecials", call("PUT", "/object?encryption", ""), 501, accepts, "ManageBucket", ""},

	{"GetObject", call("GET", "/object", ""), 200, reads, "GetObject:object", ""},
	{"GetObject", call("GET", "/object?versionId=null", ""), 200, reads, "GetObjectVersion:object", ""},
	{"GetObject", call("GET", "/object?versionId=null&response-expires=0", ""), 200, reads, "GetObjectVersion:object", ""},
	{"HeadObject", call("HEAD", "/object", ""), 200, reads, "GetObject:object", ""},
	{"HeadObject", call("HEAD", "/object?versionId=null", ""), 200, reads, "GetObjectVersion:object", ""},
	{"GetObjectAttributes", call("GET", "/object?attributes", "", wantsETag), 200, reads, "GetObjectAttributes:object GetObject:object", ""},
	{"GetObjectAttributes", call("GET", "/object?attributes&versionId=null", "", wantsETag), 200, reads, "GetObjectVersionAttributes:object GetObjectVersion:object", ""},
	{"MinIOLambda", call("GET", "/object?lambdaArn=a", ""), 501, reads, "GetObject:object", ""},
	{"SelectObjectContent", call("POST", "/object?select&select-type=2", ""), 501, reads, "GetObject:object", ""},
	{"RestoreObject", call("POST", "/object?restore", ""), 403, accepts, "RestoreObject:object", ""}, // InvalidObjectState
	{"GetObjectAcl", call("GET", "/object?acl", ""), 200, reads, "GetObjectAcl:object", ""},
	{"GetObjectAcl", call("GET", "/object?acl&versionId=null", ""), 200, reads, "GetObjectVersionAcl:object", ""},
	{"PutObjectAcl", call("PUT", "/object?acl", "", "X-Amz-Acl: private"), 200, accepts, "PutObjectAcl:object", ""},
	{"PutObjectAcl", call("PUT", "/object?acl", "", publicACL), 200, writes, "PutObjectAcl:object", ""},
	{"PutObjectAcl", call("PUT", "/object?acl&versionId=null", "", "X-Amz-Acl: bucket-owner-read"), 200, accepts, "PutObjectVersionAcl:object", ""},
	{"GetObjectTagging", call("GET", "/tagged?tagging", ""), 200, reads, "GetObjectTagging:tagged", ""},
	{"GetObjectTagging", call("GET", "/tagged?tagging&versionId=null", ""), 200, reads, "GetObjectVersionTagging:tagged", ""},
	{"PutObjectTagging", call("PUT", "/tagged?tagging", oneTag), 200, writes, "PutObjectTagging:tagged", ""},
	{"PutObjectTagging", call("PUT", "/tagged?tagging&versionId=null", oneTag), 200, writes, "PutObjectVersionTagging:tagged", ""},
	{"DeleteObjectTagging", call("DELETE", "/tagged?tagging", ""), 204, writes, "DeleteObjectTagging:tagged", ""},
	{"DeleteObjectTagging", call("DELETE", "/tagged?tagging&versionId=null", ""), 204, writes, "DeleteObjectVersionTagging:tagged", ""},
	{"GetObjectRetention", call("GET", "/locked?retention", ""), 200, reads, "GetObjectRetention:locked", ""},
	{"GetObjectRetention", call("GET", "/locked?retention&versionId=null", ""), 200, reads, "GetObjectRetention:locked", ""},
	{"PutObjectRetention", call("PUT", "/locked?retention", retentionOf(governance, later)), 200, writes, "PutObjectRetention:locked", ""},
	{"PutObjectRetention", call("PUT", "/locked?retention&versionId=null", "<Retention/>", bypass), 200, writes, "PutObjectRetention:locked BypassGovernanceRetention:locked", ""},
	{"GetObjectLegalHold", call("GET", "/locked?legal-hold", ""), 200, reads, "GetObjectLegalHold:locked", ""},
	{"PutObjectLegalHold", call("PUT", "/locked?legal-hold", holdOf("ON")), 200, writes, "PutObjectLegalHold:locked", ""},
	{"DeleteObject", call("DELETE", "/locked?versionId=null", "", bypass), 204, writes, "DeleteObjectVersion:locked BypassGovernanceRetention:locked", ""},
	{"PutObject", call("PUT", "/locked", "x", lockMode+governance, lockUntil+date), 200, writes, "PutObject:locked PutObjectRetention:locked", ""},
	{"CopyObject", call("PUT", "/locked", "", s3Source+"object", lockHold+"ON"), 200, writes, "PutObject:locked PutObjectLegalHold:locked GetObject:object", ""},
	{"CreateMultipartUpload", call("POST", "/locked?uploads", "", lockHold+"ON"), 200, writes, "PutObject:locked PutObjectLegalHold:locked", ""},
	{"DeleteObject", call("DELETE", "/object", ""), 204, writes, "DeleteObject:object", ""},
	{"DeleteObject", call("DELETE", "/object?versionId=null", ""), 204, writes, "DeleteObjectVersion:object", ""},
	{"DeleteObjects", batchDelete("<Delete><Object><Key>object</Key></Object></Delete>"), 200, writes, "DeleteObject:object", ""},
	{"DeleteObjects", batchDelete("<Delete><Object><Key>object</Key><VersionId>null</VersionId></Object></Delete>"), 200, writes, "DeleteObjectVersion:object", ""},

	{"PutObject", call("PUT", "/new", "x"), 200, writes, "PutObject:new", ""},
	{"PutObject", call("PUT", "/new?versionId=null", "x", "X-Amz-Acl: private", "X-Amz-Tagging: "), 200, writes, "PutObject:new", ""},
	{"PutObject", call("PUT", "/new", "x", "X-Amz-Tagging: a=b"), 200, writes, "PutObject:new", "PutObjectTagging:new"},
	{"PutObject", call("PUT", "/new", "x", "X-Amz-Acl: bucket-owner-full-control"), 200, writes, "PutObject:new", "PutObjectAcl:new"},
	{"PostObject", formOf("key", "new"), 204, writes, "PutObject:new", ""},
	{"PutObject", call("PUT", "/new", "x", publicACL), 200, writes, "PutObject:new PutObjectAcl:new", ""},
	{"PutObject", call("PUT", "/new", "x", publicGrant), 200, writes, "PutObject:new PutObjectAcl:new", ""},
	{"CopyObject", call("PUT", "/new", "", s3Source+"object", publicACL), 200, writes, "PutObject:new PutObjectAcl:new GetObject:object", ""},
	{"CreateMultipartUpload", call("POST", "/new?uploads", "", publicACL), 200, writes, "PutObject:new PutObjectAcl:new", ""},
	{"PostObject", formOf("key", "new", "acl", "public-read"), 204, writes, "PutObject:new PutObjectAcl:new", ""},
	{"PostObject", formOf("key", "new", "tagging", oneTag, "acl", "bucket-owner-read"), 204, writes, "PutObject:new", "PutObjectTagging:new PutObjectAcl:new"},
	{"CopyObject", call("PUT", "/new", "", s3Source+"object"), 200, writes, "PutObject:new GetObject:object", ""},
	{"CopyObject", call("PUT", "/new", "", s3Source+"object?versionId=null"), 200, writes, "PutObject:new GetObjectVersion:object", ""},
	{"CopyObject", call("PUT", "/new?versionId=null", "", s3Source+"object"), 200, writes, "PutObject:new GetObject:object", ""},
	{"CopyObject", call("PUT", "/new", "", s3Source+"tagged"), 200, writes, "PutObject:new GetObject:tagged", "PutObjectTagging:new GetObjectTagging:tagged"},
	{"CopyObject", call("PUT", "/new", "", s3Source+"tagged", "X-Amz-Tagging-Directive: REPLACE"), 200, writes, "PutObject:new GetObject:tagged", ""},
	{"CopyObject", call("PUT", "/new", "", s3Source+"object", "X-Amz-Tagging-Directive: REPLACE", "X-Amz-Tagging: a=b"), 200, writes, "PutObject:new GetObject:object", "PutObjectTagging:new"},
	{"CopyObject", call("PUT", "/tagged", "", s3Source+"tagged", "X-Amz-Storage-Class: STANDARD_IA"), 200, writes, "PutObject:tagged GetObject:tagged", ""},
	{"CreateMultipartUpload", call("POST", "/new?uploads", ""), 200, writes, "PutObject:new", ""},
	{"CreateMultipartUpload", call("POST", "/new?uploads", "", "X-Amz-Tagging: a=b", "X-Amz-Acl: bucket-owner-read"), 200, writes, "PutObject:new", "PutObjectTagging:new PutObjectAcl:new"},
	{"UploadPart", call("PUT", s3Part, "x"), 200, writes, "PutObject:upload", ""},
	{"UploadPartCopy", call("PUT", s3Part, "", s3Source+"tagged"), 200, writes, "PutObject:upload GetObject:tagged", ""},
	{"UploadPartCopy", call("PUT", s3Part, "", s3Source+"object?versionId=null"), 200, writes, "PutObject:upload GetObjectVersion:object", ""},
	{"CompleteMultipartUpload", call("POST", "/upload?uploadId=UPLOAD", completeOne), 200, writes, "PutObject:upload", ""},
	{"ListParts", call("GET", "/upload?uploadId=UPLOAD", ""), 200, reads, "ListMultipartUploadParts:upload", ""},
	{"AbortMultipartUpload", call("DELETE", "/upload?uploadId=UPLOAD", ""), 204, writes, "AbortMultipartUpload:upload", ""},

	{"list_locations", request{method: "GET", target: "/?location"}, 200, reads, "", ""},
	{"list_buckets", request{method: "GET", target: "/"}, 200, reads, "ListAllMyBuckets", ""},
	{"put_bucket", request{method: "PUT", target: "/created-by-qingstor"}, 201, writes, "CreateBucket", ""},
	{"delete_bucket", request{method: "DELETE", target: "/emptybucket"}, 204, writes, "DeleteBucket", ""},
	{"head_bucket", call("HEAD", "", ""), 200, reads, "ListBucket", ""},
	{"get_bucket_stats", call("GET", "?stats", ""), 200, reads, "GetBucketStats", ""},
	{"list_objects", call("GET", "", ""), 200, reads, "ListBucket", ""},
	{"list_object_versions", call("GET", "?versions", ""), 200, reads, "ListBucketVersions", ""},
	{"list_multipart_uploads", call("GET", "?uploads", ""), 200, reads, "ListBucketMultipartUploads", ""},
	{"options_bucket", call("OPTIONS", "", "", "Origin: http://a", preflight), 200, reads, "", ""},
	{"options_object", call("OPTIONS", "/object", "", "Origin: http://a", preflight), 200, reads, "", ""},

	{"get_bucket_acl", call("GET", "?acl", ""), 200, reads, "GetBucketAcl", ""},
	{"put_bucket_acl", call("PUT", "?acl", `{"acl":[]}`), 200, writes, "PutBucketAcl", ""},
	{"get_bucket_cors", call("GET", "?cors", ""), 200, reads, "GetBucketCORS", ""},
	{"put_bucket_cors", call("PUT", "?cors", `{"cors_rules":[{"allowed_origin":"*","allowed_methods":["PUT"]}]}`), 200, writes, "PutBucketCORS", ""},
	{"delete_bucket_cors", call("DELETE", "?cors", ""), 204, writes, "PutBucketCORS", ""},
	{"get_bucket_policy", call("GET", "?policy", ""), 501, reads, "GetBucketPolicy", ""}, // it cannot show an S3 policy
	{"put_bucket_policy", call("PUT", "?policy", `{"statement":[{"id":"1","user":"usr-nobody","action":"get_object","effect":"allow","resource":"mybucket/*"}]}`), 200, writes, "PutBucketPolicy", ""},
	{"delete_bucket_policy", call("DELETE", "?policy", ""), 204, writes, "DeleteBucketPolicy", ""},
	{"get_bucket_lifecycle", call("GET", "?lifecycle", ""), 200, reads, "GetLifecycleConfiguration", ""},
	{"put_bucket_lifecycle", call("PUT", "?lifecycle", `{"rule":[{"id":"2","status":"enabled","expiration":{"days":9}}]}`), 200, writes, "PutLifecycleConfiguration", ""},
	{"delete_bucket_lifecycle", call("DELETE", "?lifecycle", ""), 204, writes, "PutLifecycleConfiguration", ""},
	{"get_bucket_notification", call("GET", "?notification", ""), 200, reads, "GetBucketNotification", ""},
	{"put_bucket_notification", call("PUT", "?notification", qingStorNotification("2")), 200, writes, "PutBucketNotification", ""},
	{"delete_bucket_notification", call("DELETE", "?notification", ""), 204, writes, "PutBucketNotification", ""},
	{"get_bucket_logging", call("GET", "?logging", ""), 200, reads, "GetBucketLogging", ""},
	{"put_bucket_logging", call("PUT", "?logging", `{"target_bucket":"mybucket","target_prefix":"logs/"}`), 200, writes, "PutBucketLogging PutObject:logs/*", ""},
	{"delete_bucket_logging", call("DELETE", "?logging", ""), 204, writes, "PutBucketLogging", ""},
	{"get_bucket_replication", call("GET", "?replication", ""), 200, reads, "GetReplicationConfiguration", ""},
	{"put_bucket_replication", call("PUT", "?replication", `{"rules":[{"id":"2","status":"disabled","destination":{"bucket":"copies"}}]}`), 200, writes, "PutReplicationConfiguration", ""},
	{"delete_bucket_replication", call("DELETE", "?replication", ""), 204, writes, "PutReplicationConfiguration", ""},
	{"get_bucket_versioning", call("GET", "?versioning", ""), 200, reads, "GetBucketVersioning", ""},
	{"put_bucket_versioning", call("PUT", "?versioning", `{"status":"SUSPENDED"}`), 200, writes, "PutBucketVersioning", ""},
	{"get_bucket_mirror", call("GET", "?mirror", ""), 200, reads, "ManageBucket", ""},
	{"put_bucket_mirror", call("PUT", "?mirror", `{"source_site":"http://SOURCE/new"}`), 200, writes, "ManageBucket PutObject:*", ""},
	{"delete_bucket_mirror", call("DELETE", "?mirror", ""), 204, writes, "ManageBucket", ""},
	{"get_bucket_cname", call("GET", "?cname", ""), 200, reads, "ManageBucket", ""},
	{"put_bucket_cname", call("PUT", "?cname", `{"domain":"new.sites.test"}`), 200, writes, "ManageBucket", ""},
	{"delete_bucket_cname", call("DELETE", "?cname", `{"domain":"mybucket.sites.test"}`), 204, writes, "ManageBucket", ""},

	{"get_object", call("GET", "/object", ""), 200, reads, "GetObject:object", ""},
	{"head_object", call("HEAD", "/object", ""), 200, reads, "GetObject:object", ""},
	{"delete_object", call("DELETE", "/object", ""), 204, writes, "DeleteObject:object", ""},
	{"get_object_version", call("GET", "/object?version_id=null", ""), 200, reads, "GetObjectVersion:object", ""},
	{"head_object_version", call("HEAD", "/object?version_id=null", ""), 200, reads, "GetObjectVersion:object", ""},
	{"delete_object_version", call("DELETE", "/object?version_id=null", ""), 204, writes, "DeleteObjectVersion:object", ""},
	{"delete_multiple_objects", batchDelete(`{"objects":[{"key":"object"}]}`), 200, writes, "DeleteObject:object", ""},
	{"process_image", call("GET", "/picture?image&action=info", ""), 200, reads, "GetObject:picture", ""},
	{"process_image", call("GET", "/picture?image&action="+watermark, ""), 200, reads, "GetObject:picture GetObject:stamp", ""},
	{"process_image", call("GET", "/picture?image&action=resize:w_2|save:b_mybucket,k_new", ""), 200, writes, "GetObject:picture PutObject:new", ""},

	{"put_object", call("PUT", "/new", "x"), 201, writes, "PutObject:new", ""},
	{"post_object", formOf("key", "new"), 201, writes, "PutObject:new", ""},
	{"append_object", call("POST", "/new?append&position=0", "x"), 200, writes, "PutObject:new", ""},
	{"fetch_object", call("PUT", "/new", "", qsFetch), 201, writes, "PutObject:new", ""},
	{"copy_object", call("PUT", "/new", "", qsSource+"object"), 201, writes, "PutObject:new GetObject:object", ""},
	{"copy_object", call("PUT", "/new", "", qsSource+"tagged"), 201, writes, "PutObject:new GetObject:tagged", "PutObjectTagging:new GetObjectTagging:tagged"},
	{"move_object", call("PUT", "/new", "", qsMove+"object"), 201, writes, "PutObject:new GetObject:object DeleteObject:object", ""},
	{"move_object", call("PUT", "/new", "", qsMove+"tagged"), 201, writes, "PutObject:new GetObject:tagged DeleteObject:tagged", "PutObjectTagging:new GetObjectTagging:tagged"},
	{"initiate_multipart_upload", call("POST", "/new?uploads", ""), 200, writes, "PutObject:new", ""},
	{"upload_part", call("PUT", qingStorPart, "x"), 201, writes, "PutObject:upload", ""},
	{"copy_part", call("PUT", qingStorPart, "", qsSource+"tagged"), 201, writes, "PutObject:upload GetObject:tagged", ""},
	{"complete_multipart_upload", call("POST", "/upload?upload_id=UPLOAD", completeJSON), 201, writes, "PutObject:upload", ""},
	{"list_parts", call("GET", "/upload?upload_id=UPLOAD", ""), 200, reads, "ListMultipartUploadParts:upload", ""},
	{"abort_multipart_upload", call("DELETE", "/upload?upload_id=UPLOAD", ""), 204, writes, "AbortMultipartUpload:upload", ""},
}
