package s3_test

// theKey is odd, as keys are that get lost between dialects; thePath leads to it.
const (
	theKey  = "a//b c+d%é"
	thePath = "/mybucket/a//b%20c+d%25%C3%A9"
	copied  = "/mybucket/copy"
)

const (
	deleteKey  = `<Delete><Object><Key>` + theKey + `</Key></Object></Delete>`
	deleteJSON = `{"objects":[{"key":"` + theKey + `"}]}`
	preflight  = "Access-Control-Request-Method: GET"
	shownCORS  = "Access-Control-Allow-Origin:[http://a]"
)

// operations is what the dialects have in common, and what only one has if the other sees
// what it did. Mybucket stands for the bucket of the dialogue, UPLOAD for its last upload.
var operations = []operation{
	{names: "put_bucket CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket"}, 201, ""},
		s3:       exchange{request{method: "PUT", target: "/mybucket"}, 200, ""}},
	{names: "head_bucket HeadBucket", after: "CreateBucket",
		qingstor: exchange{request{method: "HEAD", target: "/mybucket"}, 200, ""},
		s3:       exchange{request{method: "HEAD", target: "/mybucket"}, 200, ""}},
	{names: "list_buckets ListBuckets", after: "CreateBucket",
		qingstor: exchange{request{target: "/?limit=1000"}, 200, `"name":"mybucket"`},
		s3:       exchange{request{target: "/"}, 200, "<Name>mybucket</Name>"}},
	{names: "delete_bucket DeleteBucket", after: "CreateBucket",
		qingstor: exchange{request{method: "DELETE", target: "/mybucket"}, 204, ""},
		s3:       exchange{request{method: "DELETE", target: "/mybucket"}, 204, ""}},
	{names: "head_bucket HeadBucket", after: "DeleteBucket",
		qingstor: exchange{request{method: "HEAD", target: "/mybucket"}, 404, ""},
		s3:       exchange{request{method: "HEAD", target: "/mybucket"}, 404, ""}},

	{names: "put_object PutObject", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: thePath, body: "payload", header: []string{"X-Qs-Meta-K: v", "Cache-Control: no-store"}}, 201, ""},
		s3:       exchange{request{method: "PUT", target: thePath, body: "payload", header: []string{"X-Amz-Meta-K: v", "Cache-Control: no-store"}}, 200, ""}},
	{names: "get_object GetObject", after: "PutObject",
		qingstor: exchange{request{target: thePath}, 200, "payload"},
		s3:       exchange{request{target: thePath}, 200, "payload"}},
	{names: "get_object GetObject", after: "PutObject",
		qingstor: exchange{request{target: thePath, header: []string{"Range: bytes=3-5"}}, 206, "Content-Range:[bytes 3-5/7]"},
		s3:       exchange{request{target: thePath, header: []string{"Range: bytes=3-5"}}, 206, "Content-Range:[bytes 3-5/7]"}},
	{names: "head_object HeadObject", after: "PutObject",
		qingstor: exchange{request{method: "HEAD", target: thePath}, 200, "X-Qs-Meta-K:[v]"},
		s3:       exchange{request{method: "HEAD", target: thePath}, 200, "X-Amz-Meta-K:[v]"}},
	{names: "head_object HeadObject", after: "PutObject",
		qingstor: exchange{request{method: "HEAD", target: thePath}, 200, "Cache-Control:[no-store]"},
		s3:       exchange{request{method: "HEAD", target: thePath}, 200, "Cache-Control:[no-store]"}},
	{names: "GetObjectAttributes", after: "put_object",
		s3: exchange{request{target: thePath + "?attributes", header: []string{"X-Amz-Object-Attributes: ObjectSize"}}, 200, "<ObjectSize>7<"}},
	{names: "get_bucket_stats", after: "PutObject",
		qingstor: exchange{request{target: "/mybucket?stats"}, 200, `"count":1,"size":7`}},
	{names: "list_objects ListObjects", after: "PutObject",
		qingstor: exchange{request{target: "/mybucket"}, 200, `"key":"` + theKey + `"`},
		s3:       exchange{request{target: "/mybucket"}, 200, "<Key>" + theKey + "</Key>"}},
	{names: "ListObjectsV2", after: "put_object",
		s3: exchange{request{target: "/mybucket?list-type=2"}, 200, "<Key>" + theKey + "</Key>"}},
	{names: "ListObjectVersions", after: "put_object",
		s3: exchange{request{target: "/mybucket?versions"}, 200, "<Key>" + theKey + "</Key>"}},
	{names: "copy_object CopyObject", after: "PutObject",
		qingstor: exchange{request{method: "PUT", target: copied, header: []string{"X-Qs-Copy-Source: " + thePath}}, 201, ""},
		s3:       exchange{request{method: "PUT", target: copied, header: []string{"X-Amz-Copy-Source: " + thePath}}, 200, ""}},
	{names: "get_object GetObject", after: "CopyObject",
		qingstor: exchange{request{target: copied}, 200, "payload"},
		s3:       exchange{request{target: copied}, 200, "payload"}},
	{names: "move_object", after: "PutObject",
		qingstor: exchange{request{method: "PUT", target: copied, header: []string{"X-Qs-Move-Source: " + thePath}}, 201, ""}},
	{names: "get_object GetObject", after: "move_object",
		qingstor: exchange{request{target: copied}, 200, "payload"},
		s3:       exchange{request{target: copied}, 200, "payload"}},
	{names: "get_object GetObject", after: "move_object",
		qingstor: exchange{request{target: thePath}, 404, "object_not_exists"},
		s3:       exchange{request{target: thePath}, 404, "NoSuchKey"}},
	{names: "append_object", after: "CreateBucket",
		qingstor: exchange{request{method: "POST", target: thePath + "?append&position=0", body: "line"}, 200, ""}},
	{names: "get_object GetObject", after: "append_object",
		qingstor: exchange{request{target: thePath}, 200, "line"},
		s3:       exchange{request{target: thePath}, 200, "line"}},
	{names: "post_object PostObject", after: "CreateBucket",
		qingstor: exchange{form(map[string]string{"key": theKey}), 201, ""},
		s3:       exchange{form(formOfVersion2(theKey)), 204, ""}},
	{names: "get_object GetObject", after: "PostObject",
		qingstor: exchange{request{target: thePath}, 200, "payload"},
		s3:       exchange{request{target: thePath}, 200, "payload"}},
	{names: "delete_object DeleteObject", after: "PutObject",
		qingstor: exchange{request{method: "DELETE", target: thePath}, 204, ""},
		s3:       exchange{request{method: "DELETE", target: thePath}, 204, ""}},
	{names: "get_object GetObject", after: "DeleteObject",
		qingstor: exchange{request{target: thePath}, 404, "object_not_exists"},
		s3:       exchange{request{target: thePath}, 404, "NoSuchKey"}},
	{names: "delete_multiple_objects DeleteObjects", after: "PutObject",
		qingstor: exchange{request{method: "POST", target: "/mybucket?delete", body: deleteJSON, header: withMD5(deleteJSON)}, 200, `"deleted":[{"key":"` + theKey + `"}]`},
		s3:       exchange{request{method: "POST", target: "/mybucket?delete", body: deleteKey, header: withMD5(deleteKey)}, 200, "<Deleted><Key>" + theKey + "</Key></Deleted>"}},
	{names: "get_object GetObject", after: "DeleteObjects",
		qingstor: exchange{request{target: thePath}, 404, "object_not_exists"},
		s3:       exchange{request{target: thePath}, 404, "NoSuchKey"}},

	{names: "initiate_multipart_upload CreateMultipartUpload", after: "CreateBucket",
		qingstor: exchange{request{method: "POST", target: thePath + "?uploads"}, 200, `"upload_id":"`},
		s3:       exchange{request{method: "POST", target: thePath + "?uploads"}, 200, "<UploadId>"}},
	{names: "list_multipart_uploads ListMultipartUploads", after: "CreateMultipartUpload",
		qingstor: exchange{request{target: "/mybucket?uploads"}, 200, `"upload_id":"UPLOAD"`},
		s3:       exchange{request{target: "/mybucket?uploads"}, 200, "<UploadId>UPLOAD<"}},
	{names: "upload_part UploadPart", after: "CreateMultipartUpload",
		qingstor: exchange{request{method: "PUT", target: thePath + "?upload_id=UPLOAD&part_number=1", body: "part"}, 201, ""},
		s3:       exchange{request{method: "PUT", target: thePath + "?uploadId=UPLOAD&partNumber=1", body: "part"}, 200, ""}},
	{names: "list_parts ListParts", after: "UploadPart",
		qingstor: exchange{request{target: thePath + "?upload_id=UPLOAD"}, 200, `"part_number":1,"size":4`},
		s3:       exchange{request{target: thePath + "?uploadId=UPLOAD"}, 200, "<PartNumber>1<"}},
	{names: "copy_part UploadPartCopy", after: "PutObject CreateMultipartUpload",
		qingstor: exchange{request{method: "PUT", target: thePath + "?upload_id=UPLOAD&part_number=2", header: []string{"X-Qs-Copy-Source: " + thePath}}, 201, ""},
		s3:       exchange{request{method: "PUT", target: thePath + "?uploadId=UPLOAD&partNumber=2", header: []string{"X-Amz-Copy-Source: " + thePath}}, 200, ""}},
	{names: "list_parts ListParts", after: "UploadPartCopy",
		qingstor: exchange{request{target: thePath + "?upload_id=UPLOAD"}, 200, `"part_number":2,"size":7`},
		s3:       exchange{request{target: thePath + "?uploadId=UPLOAD"}, 200, "<PartNumber>2<"}},
	{names: "complete_multipart_upload CompleteMultipartUpload", after: "PutObject CreateMultipartUpload UploadPart",
		qingstor: exchange{request{method: "POST", target: thePath + "?upload_id=UPLOAD", body: `{"object_parts":[{"part_number":1}]}`}, 201, ""},
		s3:       exchange{request{method: "POST", target: thePath + "?uploadId=UPLOAD", body: completeOne}, 200, ""}},
	{names: "get_object GetObject", after: "CompleteMultipartUpload",
		qingstor: exchange{request{target: thePath}, 200, "]part"},
		s3:       exchange{request{target: thePath}, 200, "]part"}},
	{names: "abort_multipart_upload AbortMultipartUpload", after: "CreateMultipartUpload",
		qingstor: exchange{request{method: "DELETE", target: thePath + "?upload_id=UPLOAD"}, 204, ""},
		s3:       exchange{request{method: "DELETE", target: thePath + "?uploadId=UPLOAD"}, 204, ""}},
	{names: "list_multipart_uploads ListMultipartUploads", after: "AbortMultipartUpload",
		qingstor: exchange{request{target: "/mybucket?uploads"}, 200, `"uploads":[]`},
		s3:       exchange{request{target: "/mybucket?uploads"}, 200, "<IsTruncated>false</IsTruncated></ListMultipartUploadsResult>"}},

	// QingStor gives rights by an ACL, which S3 shows and ends.
	{names: "put_bucket_acl", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket?acl", body: `{"acl":[{"grantee":{"type":"user","id":"usr-other"},"permission":"READ"}]}`}, 200, ""}},
	{names: "get_bucket_acl GetBucketAcl", after: "put_bucket_acl",
		qingstor: exchange{request{target: "/mybucket?acl"}, 200, `"permission":"READ"`},
		s3:       exchange{request{target: "/mybucket?acl"}, 200, "<Permission>READ<"}},
	{names: "PutBucketAcl", after: "put_bucket_acl",
		s3: exchange{request{method: "PUT", target: "/mybucket?acl", header: []string{"X-Amz-Acl: private"}}, 200, ""}},
	{names: "get_bucket_acl GetBucketAcl", after: "PutBucketAcl",
		qingstor: exchange{request{target: "/mybucket?acl"}, 200, `"acl":[{"grantee":{"type":"user","id":"usr-root","name":"usr-root"},"permission":"FULL_CONTROL"}]`},
		s3:       exchange{request{target: "/mybucket?acl"}, 200, "<Permission>FULL_CONTROL</Permission></Grant></AccessControlList>"}},

	// There is one policy, of either dialect. It holds for both, and only its own shows it.
	{names: "put_bucket_policy PutBucketPolicy", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket?policy", body: `{"statement":[{"id":"1","user":"*","action":"get_object","effect":"deny","resource":"mybucket/denied"}]}`}, 200, ""},
		s3:       exchange{request{method: "PUT", target: "/mybucket?policy", body: `{"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::mybucket/denied"}}`}, 204, ""}},
	{names: "get_bucket_policy GetBucketPolicy", after: "PutBucketPolicy",
		qingstor: exchange{request{target: "/mybucket?policy"}, 501, "not_implemented"},
		s3:       exchange{request{target: "/mybucket?policy"}, 501, "NotImplemented"}},
	{names: "delete_bucket_policy DeleteBucketPolicy", after: "PutBucketPolicy",
		qingstor: exchange{request{method: "DELETE", target: "/mybucket?policy"}, 204, ""},
		s3:       exchange{request{method: "DELETE", target: "/mybucket?policy"}, 204, ""}},
	{names: "get_bucket_policy GetBucketPolicy", after: "DeleteBucketPolicy",
		qingstor: exchange{request{target: "/mybucket?policy"}, 200, `{"statement":[]}`},
		s3:       exchange{request{target: "/mybucket?policy"}, 404, "NoSuchBucketPolicy"}},

	{names: "put_bucket_cors PutBucketCors", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket?cors", body: `{"cors_rules":[{"allowed_origin":"http://a","allowed_methods":["GET"]}]}`}, 200, ""},
		s3:       exchange{request{method: "PUT", target: "/mybucket?cors", body: "<CORSConfiguration><CORSRule><AllowedOrigin>http://a</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>"}, 200, ""}},
	{names: "get_bucket_cors GetBucketCors", after: "PutBucketCors",
		qingstor: exchange{request{target: "/mybucket?cors"}, 200, `"allowed_origin":"http://a"`},
		s3:       exchange{request{target: "/mybucket?cors"}, 200, "<AllowedOrigin>http://a<"}},
	{names: "options_bucket OptionsBucket", after: "PutBucketCors", late: true,
		qingstor: exchange{request{method: "OPTIONS", target: "/mybucket", header: []string{"Origin: http://a", preflight}}, 200, shownCORS},
		s3:       exchange{request{method: "OPTIONS", target: "/mybucket", header: []string{"Origin: http://a", preflight}}, 200, shownCORS}},
	{names: "options_object OptionsObject", after: "PutBucketCors", late: true,
		qingstor: exchange{request{method: "OPTIONS", target: thePath, header: []string{"Origin: http://a", preflight}}, 200, shownCORS},
		s3:       exchange{request{method: "OPTIONS", target: thePath, header: []string{"Origin: http://a", preflight}}, 200, shownCORS}},
	{names: "delete_bucket_cors DeleteBucketCors", after: "PutBucketCors",
		qingstor: exchange{request{method: "DELETE", target: "/mybucket?cors"}, 204, ""},
		s3:       exchange{request{method: "DELETE", target: "/mybucket?cors"}, 204, ""}},
	{names: "get_bucket_cors GetBucketCors", after: "DeleteBucketCors",
		qingstor: exchange{request{target: "/mybucket?cors"}, 200, `{"cors_rules":[]}`},
		s3:       exchange{request{target: "/mybucket?cors"}, 404, "NoSuchCORSConfiguration"}},

	{names: "put_bucket_lifecycle PutBucketLifecycleConfiguration", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket?lifecycle", body: `{"rule":[{"id":"1","status":"enabled","filter":{"prefix":"logs/"},"expiration":{"days":3}}]}`}, 200, ""},
		s3:       exchange{request{method: "PUT", target: "/mybucket?lifecycle", body: "<LifecycleConfiguration><Rule><Prefix>logs/</Prefix><Status>Enabled</Status><Expiration><Days>3</Days></Expiration></Rule></LifecycleConfiguration>"}, 200, ""}},
	{names: "get_bucket_lifecycle GetBucketLifecycleConfiguration", after: "PutBucketLifecycleConfiguration",
		qingstor: exchange{request{target: "/mybucket?lifecycle"}, 200, `"filter":{"prefix":"logs/"},"expiration":{"days":3}`},
		s3:       exchange{request{target: "/mybucket?lifecycle"}, 200, "<Prefix>logs/</Prefix></Filter><Status>Enabled</Status><Expiration><Days>3<"}},
	{names: "delete_bucket_lifecycle DeleteBucketLifecycleConfiguration", after: "PutBucketLifecycleConfiguration",
		qingstor: exchange{request{method: "DELETE", target: "/mybucket?lifecycle"}, 204, ""},
		s3:       exchange{request{method: "DELETE", target: "/mybucket?lifecycle"}, 204, ""}},
	{names: "get_bucket_lifecycle GetBucketLifecycleConfiguration", after: "DeleteBucketLifecycleConfiguration",
		qingstor: exchange{request{target: "/mybucket?lifecycle"}, 200, `{"rule":[]}`},
		s3:       exchange{request{target: "/mybucket?lifecycle"}, 404, "NoSuchLifecycleConfiguration"}},

	// QingStor keeps what it is told of these; S3 takes what is so anyway.
	{names: "put_bucket_versioning PutBucketVersioning", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket?versioning", body: `{"status":"SUSPENDED"}`}, 200, ""},
		s3:       exchange{request{method: "PUT", target: "/mybucket?versioning", body: "<VersioningConfiguration/>"}, 200, ""}},
	{names: "get_bucket_versioning GetBucketVersioning", after: "PutBucketVersioning",
		qingstor: exchange{request{target: "/mybucket?versioning"}, 200, `{"status":"DISABLED"}`},
		s3:       exchange{request{target: "/mybucket?versioning"}, 200, "></VersioningConfiguration>"}},

	// Of these QingStor keeps what S3 cannot say, and S3 ends it.
	{names: "put_bucket_logging", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket?logging", body: `{"target_bucket":"logs-bucket","target_prefix":""}`}, 200, ""}},
	{names: "PutBucketLogging", after: "put_bucket_logging",
		s3: exchange{request{method: "PUT", target: "/mybucket?logging", body: "<BucketLoggingStatus/>"}, 200, ""}},
	{names: "get_bucket_logging GetBucketLogging", after: "PutBucketLogging",
		qingstor: exchange{request{target: "/mybucket?logging"}, 200, `{"target_bucket":"",`},
		s3:       exchange{request{target: "/mybucket?logging"}, 200, "></BucketLoggingStatus>"}},
	{names: "put_bucket_notification", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket?notification", body: `{"notifications":[{"id":"1","event_types":["create_object"],"cloudfunc":"notifier"}]}`}, 200, ""}},
	{names: "PutBucketNotificationConfiguration", after: "put_bucket_notification",
		s3: exchange{request{method: "PUT", target: "/mybucket?notification", body: "<NotificationConfiguration/>"}, 200, ""}},
	{names: "get_bucket_notification GetBucketNotificationConfiguration", after: "PutBucketNotificationConfiguration",
		qingstor: exchange{request{target: "/mybucket?notification"}, 200, `{"notifications":[]}`},
		s3:       exchange{request{target: "/mybucket?notification"}, 200, "></NotificationConfiguration>"}},
	{names: "put_bucket_replication", after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket?replication", body: `{"rules":[{"id":"1","destination":{"bucket":"copies"}}]}`}, 200, ""}},
	{names: "delete_bucket_replication DeleteBucketReplication", after: "put_bucket_replication",
		qingstor: exchange{request{method: "DELETE", target: "/mybucket?replication"}, 204, ""},
		s3:       exchange{request{method: "DELETE", target: "/mybucket?replication"}, 204, ""}},
	{names: "get_bucket_replication GetBucketReplication", after: "DeleteBucketReplication",
		qingstor: exchange{request{target: "/mybucket?replication"}, 200, `{"rules":[]}`},
		s3:       exchange{request{target: "/mybucket?replication"}, 404, "ReplicationConfigurationNotFoundError"}},
}

// alone is what one dialect has and the other neither has nor sees. Tests of the dialects
// try it.
const alone = `list_locations process_image fetch_object
	get_bucket_cname put_bucket_cname delete_bucket_cname
	get_bucket_mirror put_bucket_mirror delete_bucket_mirror
	delete_bucket_logging delete_bucket_notification
	SecurityTokenService GetBucketLocation GetBucketPolicyStatus
	GetObjectLockConfiguration PutObjectLockConfiguration GetObjectRetention PutObjectRetention GetObjectLegalHold PutObjectLegalHold
	GetBucketRequestPayment PutBucketRequestPayment
	GetBucketAccelerateConfiguration PutBucketAccelerateConfiguration
	GetBucketOwnershipControls PutBucketOwnershipControls DeleteBucketOwnershipControls
	GetBucketTagging PutBucketTagging DeleteBucketTagging
	GetBucketEncryption PutBucketEncryption DeleteBucketEncryption
	GetPublicAccessBlock PutPublicAccessBlock DeletePublicAccessBlock
	GetBucketWebsite DeleteBucketWebsite
	GetObjectAcl PutObjectAcl GetObjectTagging PutObjectTagging DeleteObjectTagging RestoreObject`
