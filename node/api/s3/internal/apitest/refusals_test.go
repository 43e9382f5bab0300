package apitest

import (
	"context"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
)

const (
	missingPart = `<CompleteMultipartUpload><Part><ETag>"f4c9385f1902f7334b00b9b4ecd164de"</ETag><PartNumber>7</PartNumber></Part></CompleteMultipartUpload>`
	otherPart   = `<CompleteMultipartUpload><Part><ETag>"00000000000000000000000000000000"</ETag><PartNumber>1</PartNumber></Part></CompleteMultipartUpload>`
	smallParts  = `<CompleteMultipartUpload><Part><ETag>"f4c9385f1902f7334b00b9b4ecd164de"</ETag><PartNumber>1</PartNumber></Part>` +
		`<Part><ETag>"321c3cf486ed509164edec1e1981fec8"</ETag><PartNumber>2</PartNumber></Part></CompleteMultipartUpload>`
)

// refusals provokes errors that both dialects know.
var refusals = []struct {
	err error
	operation
}{
	{object.ErrInvalid, operation{after: "CreateBucket",
		qingstor: exchange{request{target: "/mybucket?limit=x"}, 400, `"invalid_argument"`},
		s3:       exchange{request{target: "/mybucket?max-keys=x"}, 400, "<Code>InvalidArgument<"}}},
	{object.ErrDenied, operation{after: "PutBucketPolicy", late: true,
		qingstor: exchange{request{target: "/mybucket/denied"}, 403, `"permission_denied"`},
		s3:       exchange{request{target: "/mybucket/denied"}, 403, "<Code>AccessDenied<"}}},
	{object.ErrPrecondition, operation{after: "PutObject",
		qingstor: exchange{request{target: thePath, header: []string{`If-Match: "other"`}}, 412, `"precondition_failed"`},
		s3:       exchange{request{target: thePath, header: []string{`If-Match: "other"`}}, 412, "<Code>PreconditionFailed<"}}},
	{object.ErrRange, operation{after: "PutObject",
		qingstor: exchange{request{target: thePath, header: []string{"Range: bytes=7-"}}, 416, `"invalid_range"`},
		s3:       exchange{request{target: thePath, header: []string{"Range: bytes=7-"}}, 416, "<Code>InvalidRange<"}}},
	{object.ErrBadDigest, operation{after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: thePath, body: "payload", header: withMD5("other")}, 400, `"bad_digest"`},
		s3:       exchange{request{method: "PUT", target: thePath, body: "payload", header: withMD5("other")}, 400, "<Code>BadDigest<"}}},
	{object.ErrBadSHA256, operation{after: "CreateBucket",
		s3: exchange{request{method: "PUT", target: thePath, body: "payload", content: strings.Repeat("0", 64)}, 400, "<Code>XAmzContentSHA256Mismatch<"}}},
	{metadata.ErrBucketNotFound, operation{
		qingstor: exchange{request{target: "/mybucket"}, 404, `"bucket_not_exists"`},
		s3:       exchange{request{target: "/mybucket"}, 404, "<Code>NoSuchBucket<"}}},
	{metadata.ErrBucketExists, operation{after: "CreateBucket",
		qingstor: exchange{request{method: "PUT", target: "/mybucket"}, 409, `"bucket_already_exists"`},
		s3:       exchange{request{method: "PUT", target: "/mybucket"}, 409, "<Code>BucketAlreadyOwnedByYou<"}}},
	{metadata.ErrBucketNotEmpty, operation{after: "PutObject",
		qingstor: exchange{request{method: "DELETE", target: "/mybucket"}, 409, `"bucket_not_empty"`},
		s3:       exchange{request{method: "DELETE", target: "/mybucket"}, 409, "<Code>BucketNotEmpty<"}}},
	{metadata.ErrObjectNotFound, operation{after: "CreateBucket",
		qingstor: exchange{request{target: thePath}, 404, `"object_not_exists"`},
		s3:       exchange{request{target: thePath}, 404, "<Code>NoSuchKey<"}}},
	{metadata.ErrNotAppendable, operation{after: "PutObject",
		qingstor: exchange{request{method: "POST", target: thePath + "?append&position=7", body: "line"}, 400, `"invalid_object_state"`}}},
	{metadata.ErrPosition, operation{after: "append_object",
		qingstor: exchange{request{method: "POST", target: thePath + "?append&position=7", body: "line"}, 400, "The position is not the end"}}},
	{metadata.ErrUploadNotFound, operation{after: "AbortMultipartUpload",
		qingstor: exchange{request{target: thePath + "?upload_id=UPLOAD"}, 404, `"upload_not_exists"`},
		s3:       exchange{request{target: thePath + "?uploadId=UPLOAD"}, 404, "<Code>NoSuchUpload<"}}},
	{metadata.ErrPartNotFound, operation{after: "CreateMultipartUpload",
		qingstor: exchange{request{method: "POST", target: thePath + "?upload_id=UPLOAD", body: `{"object_parts":[{"part_number":7}]}`}, 400, "A listed part was never uploaded"},
		s3:       exchange{request{method: "POST", target: thePath + "?uploadId=UPLOAD", body: missingPart}, 400, "<Code>InvalidPart<"}}},
	{metadata.ErrPartMismatch, operation{after: "CreateMultipartUpload UploadPart",
		qingstor: exchange{request{method: "POST", target: thePath + "?upload_id=UPLOAD", body: `{"object_parts":[{"part_number":1,"etag":"00000000000000000000000000000000"}]}`}, 400, "The ETag of a listed part does not match the uploaded part"},
		s3:       exchange{request{method: "POST", target: thePath + "?uploadId=UPLOAD", body: otherPart}, 400, "<Code>InvalidPart<"}}},
	{metadata.ErrPartTooSmall, operation{after: "CreateMultipartUpload UploadPart UploadPartCopy",
		qingstor: exchange{request{method: "POST", target: thePath + "?upload_id=UPLOAD", body: `{"object_parts":[{"part_number":1},{"part_number":2}]}`}, 400, `"entity_too_small"`},
		s3:       exchange{request{method: "POST", target: thePath + "?uploadId=UPLOAD", body: smallParts}, 400, "<Code>EntityTooSmall<"}}},
	{metadata.ErrInvalidVersionID, operation{after: "PutObject",
		qingstor: exchange{request{target: thePath + "?version_id=7"}, 400, `"invalid_argument"`},
		s3:       exchange{request{target: thePath + "?versionId=7"}, 400, "<Code>InvalidArgument<"}}},
	{metadata.ErrVersionNotFound, operation{after: "PutBucketVersioning",
		qingstor: exchange{request{target: thePath + "?version_id=" + unknownID}, 404, `"object_not_exists"`},
		s3:       exchange{request{target: thePath + "?versionId=" + unknownID}, 404, "<Code>NoSuchVersion<"}}},
	{object.ErrDeleteMarker, operation{after: "PutBucketVersioning DeleteObject",
		s3: exchange{request{target: thePath + "?tagging"}, 405, "<Code>MethodNotAllowed<"}}},
	{metadata.ErrVersioned, operation{after: "PutBucketVersioning",
		qingstor: exchange{request{method: "POST", target: thePath + "?append&position=0", body: "line"}, 400, `"invalid_object_state"`}}},
	{metadata.ErrBucketState, operation{after: "PutObjectLockConfiguration",
		qingstor: exchange{call("PUT", "?versioning", `{"status":"SUSPENDED"}`), 409, "lock"},
		s3:       exchange{setVersioning("Suspended"), 409, "<Code>InvalidBucketState<"}}},
	{metadata.ErrLockNotEnabled, operation{after: "PutObject",
		s3: exchange{request{target: thePath + "?retention"}, 400, "<Code>InvalidRequest<"}}},
	{metadata.ErrRetentionPast, operation{after: "PutObjectRetention",
		s3: exchange{request{method: "PUT", target: thePath + "?retention", body: retentionOf(governance, past)}, 400, "<Code>InvalidArgument<"}}},
	{metadata.ErrObjectLocked, operation{after: "PutObjectRetention",
		qingstor: exchange{request{method: "DELETE", target: thePath + "?version_id=null"}, 403, " left)"},
		s3:       exchange{request{method: "DELETE", target: thePath + "?versionId=null"}, 403, " left)"}}},
}

// unprovoked needs a cluster in trouble, a limit, terabytes or a broken connection. That each
// dialect has an answer is for its TestVocabularyIsWhole.
var unprovoked = []error{
	object.ErrTooCostly, object.ErrMayExist, object.ErrOtherChecksum, object.ErrTooManyParts, object.ErrTooManyBuckets,
	object.ErrTooManyUploads, object.ErrNoSealingKey, front.ErrIncompleteBody, front.ErrBodyTooLarge,
	metadata.ErrObjectTooLarge, metadata.ErrObjectChanged, metadata.ErrUnavailable, metadata.ErrOneCopy, metadata.ErrFull,
	metadata.ErrBucketReplaced,                                                                // see held_test.go
	metadata.ErrKMSKeyNotFound, metadata.ErrKMSKeyDisabled, kms.ErrDenied, kms.ErrUnavailable, // see kms_test.go
	metadata.ErrNotYet, metadata.ErrFeedFull, metadata.ErrQuotaExceeded, metadata.ErrBucketRestoring, metadata.ErrRegistryHold,
	metadata.ErrBucketIndexing, metadata.ErrStub, metadata.ErrReplicaBucket,
	metadata.ErrSlotsMoved, metadata.ErrAttemptFenced, layout.ErrDrivesFull, layout.ErrTooFewDrives, erasure.ErrWriteQuorum,
	erasure.ErrTooFewShards, shares.ErrBusy, context.DeadlineExceeded, context.Canceled,
	iam.ErrImplicitKey, // see cmd/partd/implicitkey_test.go
}
