package qingstor

import (
	"context"
	"errors"
	"net/http"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/bucketlog"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/transfer/notify"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// The errors that this package detects.
var (
	errInvalidRequest      = errors.New("invalid request")
	errInvalidJSON         = errors.New("invalid JSON")
	errInvalidBucketName   = errors.New("invalid bucket name")
	errInvalidObjectName   = errors.New("invalid object name")
	errTooManyObjects      = errors.New("too many objects")
	errFormPolicyViolated  = errors.New("form policy violated")
	errMetadataTooLarge    = errors.New("metadata too large")
	errInvalidAccessKeyID  = errors.New("unknown access key")
	errSignatureNotMatched = errors.New("signature differs")
	errRequestExpired      = errors.New("request expired")
	errOwnClock            = errors.New("the clock of this node is wrong")
	errMethodNotAllowed    = errors.New("method not allowed")
	errNotImplemented      = errors.New("not implemented")
	errCNAME               = errors.New("bad domain")
)

// errorRow says how an error looks on the wire.
type errorRow struct {
	err     error
	status  int
	code    string
	message string
}

// errorTable is the only place where an error becomes a status. The first row
// that matches wins; an error without a row is a bug of ours, internalError.
var errorTable = []errorRow{
	{object.ErrInvalid, 400, "invalid_argument", "A parameter of the request is not valid"},
	{errInvalidRequest, 400, "invalid_request", "The request is not valid"},
	{notify.ErrInvalid, 400, "invalid_request", "The notification configuration is not valid"},
	{replicate.ErrInvalid, 400, "invalid_request", "The replication setting is not valid"},
	{fetch.ErrInvalidSite, 400, "invalid_request", "The mirror source is not valid"},
	{bucketlog.ErrInvalidTarget, 400, "invalid_request", "The target for logging is not valid"},
	{errInvalidJSON, 400, "invalid_json", "The request body is not valid JSON"},
	{errInvalidBucketName, 400, "invalid_bucket_name", "The bucket name is not valid"},
	{errInvalidObjectName, 400, "invalid_object_name", "The object key is not valid"},
	{errTooManyObjects, 400, "too_many_objects", "The request lists more than 1000 objects"},
	{errFormPolicyViolated, 400, "form_policy_violated", "The form does not match its policy"},
	{errMetadataTooLarge, 400, "metadata_too_large", "The user metadata is too large"},
	{errCNAME, 400, "cname_error", "The domain is not valid"},
	{metadata.ErrTooManyDomains, 400, "cname_error", "The bucket has too many domains"},
	{metadata.ErrDomainTaken, 400, "domain_occupied", "The domain is bound to another bucket"},
	{object.ErrTooCostly, 400, "invalid_request", "The bucket's settings have too many patterns to evaluate for a request of this size"},
	{object.ErrBadDigest, 400, "bad_digest", "Content-MD5 differs from the MD5 of the received body"},
	{front.ErrSlowDocument, 400, "request_timeout", "The body was sent too slowly"},
	{front.ErrIncompleteBody, 400, "incomplete_body", "The body is shorter than its Content-Length"},
	{front.ErrBodyTooLarge, 400, "entity_too_large", "The body is larger than 5 GiB"},
	{metadata.ErrObjectTooLarge, 400, "entity_too_large", "The object would be larger than 50 TiB"},
	{metadata.ErrNotAppendable, 400, "invalid_object_state", "The object is not appendable"},
	{metadata.ErrVersioned, 400, "invalid_object_state", "Objects in a versioned bucket cannot be appended to"},
	{metadata.ErrInvalidVersionID, 400, "invalid_argument", "The version ID is not valid"},
	{metadata.ErrLockNotEnabled, 400, "invalid_request", "Object lock is not enabled in this bucket"},
	{metadata.ErrRetentionPast, 400, "invalid_argument", "The retention date is in the past"},
	{metadata.ErrPosition, 400, "invalid_argument", "The position is not the end of the object"},
	{object.ErrBadSHA256, 400, "bad_digest", "The body does not match its SHA-256 checksum"},
	{object.ErrOtherChecksum, 400, "bad_digest", "The upload uses a different checksum algorithm"},
	{object.ErrTooManyParts, 400, "max_parts_exceeded", "The object has reached the limit of 10001 appends; copy it to a new object"},
	{metadata.ErrPartTooSmall, 400, "entity_too_small", "A part other than the last is smaller than 4 MiB"},
	{metadata.ErrPartNotFound, 400, "invalid_argument", "A listed part was never uploaded"},
	{metadata.ErrPartMismatch, 400, "invalid_argument", "The ETag of a listed part does not match the uploaded part"},
	{errInvalidAccessKeyID, 401, "invalid_access_key_id", "The access key does not exist"},
	{errSignatureNotMatched, 401, "signature_not_matched", "The signature does not match the request"},
	{errRequestExpired, 403, "request_expired", "The request is expired, or the clock of the client differs by more than 15 minutes"},
	{metadata.ErrKMSKeyNotFound, 400, "invalid_request", "The KMS key does not exist, or you are not allowed to use it"},
	{metadata.ErrKMSKeyDisabled, 400, "invalid_request", "The KMS key is disabled"},
	{kms.ErrDenied, 403, "permission_denied", "You are not allowed to use the KMS key that encrypts this object"},
	{iam.ErrImplicitKey, 403, "permission_denied", iam.ImplicitKeyMessage},
	{object.ErrDenied, 403, "permission_denied", "You do not have permission for this request"},
	{metadata.ErrReplicaBucket, 403, "permission_denied", "The bucket is a replica, so only replication can write to it. To fail over, run partctl bucket promote."},
	{metadata.ErrRegistryHold, 403, "permission_denied", "Versions in this bucket cannot be deleted until the operator runs partctl registry release"},
	{metadata.ErrObjectLocked, 403, "permission_denied", "The version is protected by object lock"},
	{metadata.ErrQuotaExceeded, 403, "quota_exceeded", "The quota of the bucket or its owner would be exceeded"},
	{object.ErrTooManyBuckets, 403, "too_many_buckets", "You have too many buckets"},
	{metadata.ErrBucketNotFound, 404, "bucket_not_exists", "The bucket does not exist"},
	{metadata.ErrUploadNotFound, 404, "upload_not_exists", "The upload does not exist"},
	{metadata.ErrObjectNotFound, 404, "object_not_exists", "The object does not exist"},
	{metadata.ErrVersionNotFound, 404, "object_not_exists", "The version does not exist"},
	{object.ErrDeleteMarker, 405, "method_not_allowed", "The version is a delete marker"},
	{errMethodNotAllowed, 405, "method_not_allowed", "The method is not allowed on this resource"},
	{metadata.ErrBucketExists, 409, "bucket_already_exists", "The bucket already exists"},
	{metadata.ErrBucketReplaced, 409, "bucket_replaced", "The bucket was deleted and created again while the request was in progress; send it again"},
	{metadata.ErrBucketNotEmpty, 409, "bucket_not_empty", "The bucket contains objects, versions, delete markers or unfinished uploads"},
	{metadata.ErrBucketState, 409, "invalid_bucket_state", "Versioning cannot be suspended while object lock is enabled"},
	{fetch.ErrInProcess, 409, "fetch_in_process", "The source is already being fetched"},
	{object.ErrPrecondition, 412, "precondition_failed", "A precondition of the request failed"},
	{object.ErrRange, 416, "invalid_range", "The range is not valid for this object"},
	{fetch.ErrThrottled, 429, "fetch_throttled", "This node is running too many fetches; try again later"},
	{fetch.ErrUpstream, 503, "upstream_failed", "The source returned an error or did not send a Content-Length"},
	{object.ErrMayExist, 503, "service_unavailable", "The resource was not found, but a node with diverged metadata may have it. Ask the operator to run partctl health."},
	{errOwnClock, 503, "service_unavailable", "The clock of this node is wrong. Try another node."},
	{object.ErrNoSealingKey, 501, "not_implemented", "The bucket has default encryption, but sealing_keys is not set on this node"},
	{errNotImplemented, 501, "not_implemented", "This operation is not supported"},
	// The cluster is temporarily unavailable, and the client may retry.
	{metadata.ErrFull, 507, "insufficient_storage", "There is not enough free space. Delete objects or add drives; reads and deletes still work."},
	{layout.ErrDrivesFull, 507, "insufficient_storage", "There is not enough free space. Delete objects or add drives; reads and deletes still work."},
	{object.ErrTooManyUploads, 503, "too_many_uploads", "The bucket has too many unfinished uploads; complete or abort some"},
	{metadata.ErrFeedFull, 503, "service_unavailable", "The bucket has too many undelivered notifications. Writes resume when the receiver catches up."},
	{metadata.ErrOneCopy, 503, "service_unavailable", "One of two nodes is offline. Writes are refused until it is back or replaced."},
	{metadata.ErrBucketIndexing, 503, "service_unavailable", "The bucket is being migrated, and its index is not complete yet. Try again later."},
	{metadata.ErrStub, 503, "service_unavailable", "The object has not been migrated yet, and its source cannot be read. Try again later."},
	{metadata.ErrBucketRestoring, 503, "service_unavailable", "The bucket is being restored to an earlier time. Please try again later."},
	{kms.ErrUnavailable, 503, "service_unavailable", "The KMS key cannot be decrypted, because the key service or a key-encryption key is unavailable. Ask the operator to run partctl health."},
	{metadata.ErrNoLeader, 503, "service_unavailable", "This node knows no leader: it cannot reach a quorum of the cluster, " +
		"or an election is running. Try again, or ask the operator to run partctl health."},
	{metadata.ErrUnavailable, 503, "service_unavailable", "The metadata store is too slow, has lost its quorum, " +
		"or is out of service on this node. Try again, or ask the operator to run partctl health."},
	{metadata.ErrNotYet, 503, "service_unavailable", "This feature is not available until every node is upgraded"},
	{metadata.ErrObjectChanged, 503, "service_unavailable", "Other requests kept changing the object. Please try again."},
	{metadata.ErrSlotsMoved, 503, "service_unavailable", "The data was assigned to other drives during the upload. Please try again."},
	{metadata.ErrAttemptFenced, 503, "service_unavailable", "The upload took too long or this node restarted"},
	{layout.ErrTooFewDrives, 503, "service_unavailable", "Too few drives are online to store the data safely"},
	{erasure.ErrWriteQuorum, 503, "service_unavailable", "The data could not be written to enough drives. Please try again."},
	{shares.ErrBusy, 503, "service_unavailable", "This node is overloaded. Please reduce your request rate."},
	{errPicturesBusy, 503, "service_unavailable", "This node is processing too many images; try again later"},
	{erasure.ErrTooFewShards, 503, "service_unavailable", "Too few drives are available to read the data"},
	{context.DeadlineExceeded, 503, "service_unavailable", "The request took too long"},
	{context.Canceled, 503, "service_unavailable", "The request was canceled"},
}

var internalError = errorRow{nil, http.StatusInternalServerError, "internal_error", "An internal error occurred"}

func rowOf(err error) errorRow {
	for _, row := range errorTable {
		if errors.Is(err, row.err) {
			return row
		}
	}
	return internalError
}

// messageOf returns the message for the client. Only a refusal uses its own text, because other errors contain internal
// details.
func messageOf(err error, row errorRow) string {
	if own := new(object.Refusal); errors.As(err, &own) && errors.Is(own.Kind, row.err) {
		return own.Message
	}
	if locked := new(metadata.LockedError); errors.As(err, &locked) {
		return locked.Error()
	}
	if quota := new(metadata.QuotaError); errors.As(err, &quota) {
		return quota.Error()
	}
	return row.message
}
