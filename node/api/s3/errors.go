package s3

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/bucketlog"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/api/s3/chunked"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/transfer/notify"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// The errors that this package detects. An S3 error is represented by its code.
const (
	errACLNotSupported       signature.Code = "AccessControlListNotSupported"
	errACLWithOwnership      signature.Code = "InvalidBucketAclWithObjectOwnership"
	errBadRequest            signature.Code = "BadRequest"
	errBucketOwnedByYou      signature.Code = "BucketAlreadyOwnedByYou"
	errCORSForbidden         signature.Code = "AccessForbidden"
	errIllegalVersioning     signature.Code = "IllegalVersioningConfigurationException"
	errInvalidBucketName     signature.Code = "InvalidBucketName"
	errInvalidDigest         signature.Code = "InvalidDigest"
	errInvalidEncryption     signature.Code = "InvalidEncryptionAlgorithmError"
	errInvalidObjectState    signature.Code = "InvalidObjectState"
	errInvalidPartNumber     signature.Code = "InvalidPartNumber"
	errInvalidPartOrder      signature.Code = "InvalidPartOrder"
	errInvalidRedirect       signature.Code = "InvalidRedirectLocation"
	errInvalidRetention      signature.Code = "InvalidRetentionPeriod"
	errInvalidStorageClass   signature.Code = "InvalidStorageClass"
	errInvalidURI            signature.Code = "InvalidURI"
	errKeyTooLong            signature.Code = "KeyTooLongError"
	errInvalidTag            signature.Code = "InvalidTag"
	errInvalidPolicyDocument signature.Code = "InvalidPolicyDocument"
	errMalformedPOST         signature.Code = "MalformedPOSTRequest"
	errMalformedPolicy       signature.Code = "MalformedPolicy"
	errMalformedXML          signature.Code = "MalformedXML"
	errMetadataTooLarge      signature.Code = "MetadataTooLarge"
	errMethodNotAllowed      signature.Code = "MethodNotAllowed"
	errMissingLength         signature.Code = "MissingContentLength"
	errNoSuchLock            signature.Code = "NoSuchObjectLockConfiguration"
)

var errOwnClock = errors.New("the clock of this node is wrong")

// errorRow says how an error looks on the wire.
type errorRow struct {
	err     error
	status  int
	code    signature.Code
	message string
}

// errorTable is the only place where an error becomes a status. The first row
// that matches wins; an error without a row is a bug of ours, internalError.
var errorTable = []errorRow{
	{errACLNotSupported, 400, "", "The bucket does not allow ACLs"},
	{errACLWithOwnership, 400, "", "A bucket with the object ownership BucketOwnerEnforced cannot have a public ACL"},
	{signature.AuthorizationHeaderMalformed, 400, "", "The authorization header is malformed"},
	{signature.ErrExpires, 403, signature.AuthorizationQueryParametersError, signature.ErrExpires.Message},
	{signature.AuthorizationQueryParametersError, 400, "", "The query parameters of the signature are malformed"},
	{object.ErrBadDigest, 400, "BadDigest", "The Content-MD5 or checksum you specified did not match what we received."},
	{object.ErrOtherChecksum, 400, signature.InvalidRequest, "Checksum Type mismatch occurred: the upload uses a different checksum algorithm"},
	{front.ErrBodyTooLarge, 400, "EntityTooLarge", "Your proposed upload exceeds the maximum allowed size"},
	{metadata.ErrObjectTooLarge, 400, "EntityTooLarge", "Your proposed upload exceeds the maximum allowed size"},
	{metadata.ErrPartTooSmall, 400, "EntityTooSmall", "Your proposed upload is smaller than the minimum allowed size"},
	{front.ErrSlowDocument, 400, "RequestTimeout", "The request body was sent too slowly"},
	{front.ErrIncompleteBody, 400, "IncompleteBody", "You did not provide the number of bytes specified by the Content-Length HTTP header"},
	{chunked.ErrIncomplete, 400, "IncompleteBody", "The body ends before its last chunk"},
	{object.ErrInvalid, 400, signature.InvalidArgument, "A parameter of the request is not valid"},
	{notify.ErrInvalid, 400, signature.InvalidArgument, "The notification configuration is not valid"},
	{signature.InvalidArgument, 400, "", "A parameter of the request is not valid"},
	{metadata.ErrInvalidVersionID, 400, signature.InvalidArgument, "Invalid version id specified"},
	{metadata.ErrRetentionPast, 400, signature.InvalidArgument, "The retain until date must be in the future"},
	{errIllegalVersioning, 400, "", "The versioning configuration must have a Status"},
	{errInvalidRedirect, 400, "", "The website redirect location must start with /, http:// or https://"},
	{errInvalidRetention, 400, "", "The default retention period must be 1 to 36500 days or 1 to 100 years"},
	{metadata.ErrLockNotEnabled, 400, signature.InvalidRequest, "Bucket is missing Object Lock Configuration"},
	{replicate.ErrInvalid, 400, signature.InvalidRequest, "The replication request is not valid"},
	{metadata.ErrVersioned, 400, signature.InvalidRequest, "Objects in a versioned bucket cannot be appended to"},
	{object.ErrTokenReused, 400, "IdempotencyParameterMismatch", "The client token was already used for a request with other parameters"},
	{errBadRequest, 400, "", "The request is not valid"},
	{errInvalidBucketName, 400, "", "The specified bucket is not valid."},
	{errInvalidDigest, 400, "", "The Content-MD5 you specified was invalid."},
	{errInvalidEncryption, 400, "", "The encryption request you specified is not valid. The valid values are AES256 and aws:kms."},
	{metadata.ErrPartNotFound, 400, "InvalidPart", "One or more of the specified parts could not be found."},
	{metadata.ErrPartMismatch, 400, "InvalidPart", "The ETag of one or more of the specified parts does not match the uploaded part."},
	{errInvalidPartOrder, 400, "", "The list of parts was not in ascending order."},
	{signature.InvalidRequest, 400, "", "The request is not valid"},
	{object.ErrTooCostly, 400, signature.InvalidRequest, "The bucket's settings have too many patterns to evaluate for a request of this size"},
	{chunked.ErrMalformed, 400, signature.InvalidRequest, "The chunks of the body are malformed or longer than declared"},
	{metadata.ErrNotAppendable, 400, signature.InvalidRequest, "The object is not appendable"},
	{metadata.ErrPosition, 400, "InvalidWriteOffset", "The write offset does not match the current size of the object"},
	{object.ErrOtherEncryption, 400, "EncryptionTypeMismatch", "An append must use the same type of encryption as the object"},
	{object.ErrAppendMetadata, 400, signature.InvalidRequest, "An append to an existing object cannot set user metadata, or change its headers, tags or storage class"},
	{object.ErrTooManyParts, 400, "TooManyParts", "The object has too many parts"},
	{errInvalidStorageClass, 400, "", "The storage class you specified is not valid"},
	{signature.InvalidToken, 400, "", "The provided token is malformed or otherwise invalid."},
	{signature.ExpiredToken, 400, "", "The provided token has expired."},
	{errInvalidURI, 400, "", "Couldn't parse the specified URI."},
	{errKeyTooLong, 400, "", "Your key is too long"},
	{bucketlog.ErrInvalidTarget, 400, "InvalidTargetBucketForLogging", "The target for logging is not valid"},
	{errInvalidTag, 400, "", "A tag is not valid"},
	{errInvalidPolicyDocument, 400, "", "The content of the form does not meet the conditions specified in the policy document."},
	{errMalformedPOST, 400, "", "The body of your POST request is not well-formed multipart/form-data."},
	{errMalformedPolicy, 400, "", "Policies must be valid JSON"},
	{errMalformedXML, 400, "", "The XML you provided was not well-formed or did not validate against our published schema"},
	{chunked.ErrTrailer, 400, "MalformedTrailerError", "The request contained trailing data that was not well-formed or did not conform to our published schema."},
	{errMetadataTooLarge, 400, "", "Your metadata headers exceed the maximum allowed metadata size"},
	{object.ErrTooManyBuckets, 400, "TooManyBuckets", "You have attempted to create more buckets than allowed"},
	{object.ErrBadSHA256, 400, "XAmzContentSHA256Mismatch", "The provided 'x-amz-content-sha256' header does not match what was computed."},
	{metadata.ErrKMSKeyNotFound, 400, "KMS.NotFoundException", "The KMS key does not exist, or you are not allowed to use it"},
	{metadata.ErrKMSKeyDisabled, 400, "KMS.DisabledException", "The KMS key is disabled"},
	{kms.ErrDenied, 403, signature.AccessDenied, "Access Denied because you are not allowed to use the KMS key that encrypts this object"},
	{iam.ErrImplicitKey, 403, signature.AccessDenied, iam.ImplicitKeyMessage},
	{object.ErrDenied, 403, signature.AccessDenied, "Access Denied"},
	{signature.AccessDenied, 403, "", "Access Denied"},
	{metadata.ErrObjectLocked, 403, signature.AccessDenied, "Access Denied because the version is protected by object lock"},
	{metadata.ErrReplicaBucket, 403, signature.AccessDenied, "The bucket is a replica, so only replication can write to it. To fail over, run partctl bucket promote."},
	{metadata.ErrRegistryHold, 403, signature.AccessDenied, "Versions in buckets with object lock cannot be deleted after a metadata restore, until an operator runs partctl registry release"},
	{metadata.ErrQuotaExceeded, 403, "QuotaExceeded", "The quota of the bucket or its owner is exceeded. Delete objects or old versions, or ask the operator to raise the quota."},
	{errCORSForbidden, 403, "", "CORSResponse: This CORS request is not allowed."},
	{signature.InvalidAccessKeyID, 403, "", "The access key ID you provided does not exist in our records."},
	{errInvalidObjectState, 403, "", "The operation is not valid for the object's storage class"},
	{signature.RequestTimeTooSkewed, 403, "", "The difference between the request time and the server's time is too large"},
	{signature.SignatureDoesNotMatch, 403, "", "The request signature we calculated does not match the signature you provided."},
	{metadata.ErrBucketNotFound, 404, "NoSuchBucket", "The specified bucket does not exist"},
	{metadata.ErrObjectNotFound, 404, "NoSuchKey", "The specified key does not exist."},
	{metadata.ErrUploadNotFound, 404, "NoSuchUpload", "The specified upload does not exist. The upload ID may be invalid, or the upload may have been aborted or completed."},
	{unset["cors"], 404, "", "The CORS configuration does not exist"},
	{unset["encryption"], 404, "", "The server side encryption configuration was not found"},
	{unset["lifecycle"], 404, "", "The lifecycle configuration does not exist"},
	{unset["object-lock"], 404, "", "Object Lock configuration does not exist for this bucket"},
	{unset["ownershipControls"], 404, "", "The bucket ownership controls were not found"},
	{unset["policy"], 404, "", "The bucket policy does not exist"},
	{unset["publicAccessBlock"], 404, "", "The public access block configuration was not found"},
	{unset["replication"], 404, "", "The replication configuration was not found"},
	{unset["tagging"], 404, "", "The TagSet does not exist"},
	{unset["website"], 404, "", "The specified bucket does not have a website configuration"},
	{metadata.ErrVersionNotFound, 404, "NoSuchVersion", "The specified version does not exist."},
	{errNoSuchLock, 404, "", "The specified object does not have an Object Lock configuration"},
	{object.ErrDeleteMarker, 405, errMethodNotAllowed, "The specified method is not allowed against a delete marker."},
	{errMethodNotAllowed, 405, "", "The specified method is not allowed against this resource."},
	{errBucketOwnedByYou, 409, "", "Your previous request to create the named bucket succeeded and you already own it."},
	{metadata.ErrBucketExists, 409, "BucketAlreadyExists", "The requested bucket name is not available. Please select a different name and try again."},
	{metadata.ErrBucketReplaced, 409, "OperationAborted", "The bucket was deleted and created again while the request was in progress. Please try again."},
	{metadata.ErrBucketState, 409, "InvalidBucketState", "Object lock needs versioning: enable versioning first, and do not suspend it."},
	{metadata.ErrBucketNotEmpty, 409, "BucketNotEmpty", "The bucket you tried to delete is not empty"},
	{errMissingLength, 411, "", "You must provide the x-amz-decoded-content-length HTTP header."},
	{object.ErrPrecondition, 412, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold"},
	{object.ErrRange, 416, "InvalidRange", "The requested range is not satisfiable"},
	{errInvalidPartNumber, 416, "", "The requested partnumber is not satisfiable"},
	{object.ErrNoSealingKey, 501, signature.NotImplemented, "Server-side encryption (SSE-S3) is not available because sealing_keys is not set on this node"},
	{signature.NotImplemented, 501, "", "A header or operation you provided implies functionality that is not implemented"},
	// A retry does not free any space, so this is not SlowDown.
	{metadata.ErrFull, 507, insufficientStorage, "The disks that hold the metadata are full. Free space on them; reads and deletes still work."},
	{layout.ErrDrivesFull, 507, insufficientStorage, "The drives are full. Delete objects or add drives; reads and deletes still work."},
	// The cluster is temporarily unavailable, and the client may retry.
	{object.ErrMayExist, 503, unavailable, "The resource was not found, but a node with diverged metadata may have it. Ask the operator to run partctl health."},
	{fetch.ErrUpstream, 503, unavailable, "The object is not in the bucket, and its mirror source returned an error or did not send a Content-Length"},
	{errOwnClock, 503, unavailable, "The clock of this node is wrong. Try another node."},
	{object.ErrTooManyUploads, 503, slowDown, "The bucket has too many unfinished uploads; complete or abort some"},
	{metadata.ErrFeedFull, 503, slowDown, "The bucket has too many undelivered notifications. Writes resume when the receiver catches up."},
	{metadata.ErrOneCopy, 503, unavailable, "One of two nodes is offline. Writes are refused until it is back or replaced."},
	{metadata.ErrBucketIndexing, 503, unavailable, "The bucket is being migrated, and its index is not complete yet. Try again later."},
	{metadata.ErrStub, 503, unavailable, "The object has not been migrated yet, and its source cannot be read. Try again later."},
	{metadata.ErrBucketRestoring, 503, unavailable, "The bucket is being restored to an earlier time. Try again when the restore has finished."},
	{kms.ErrUnavailable, 503, unavailable, "The KMS key cannot be decrypted, because the key service or a key-encryption key is unavailable. Ask the operator to run partctl health."},
	{metadata.ErrNoLeader, 503, unavailable, "This node knows no leader: it cannot reach a quorum of the cluster, " +
		"or an election is running. Try again, or ask the operator to run partctl health."},
	{metadata.ErrUnavailable, 503, unavailable, "The metadata store is too slow, has lost its quorum, " +
		"or is out of service on this node. Try again, or ask the operator to run partctl health."},
	{metadata.ErrNotYet, 503, unavailable, "This feature is not available until every node is upgraded"},
	{metadata.ErrObjectChanged, 503, unavailable, "Other requests kept changing the object. Please try again."},
	{metadata.ErrSlotsMoved, 503, unavailable, "The data was assigned to other drives during the upload. Please try again."},
	{metadata.ErrAttemptFenced, 503, unavailable, "The upload took too long or this node restarted"},
	{layout.ErrTooFewDrives, 503, unavailable, "Too few drives are online to store the data safely"},
	{erasure.ErrWriteQuorum, 503, unavailable, "The data could not be written to enough drives. Please try again."},
	{erasure.ErrTooFewShards, 503, unavailable, "Too few drives are available to read the data"},
	{shares.ErrBusy, 503, slowDown, "Please reduce your request rate."},
	{context.DeadlineExceeded, 503, unavailable, "The request took too long"},
	{context.Canceled, 503, unavailable, "The request was canceled"},
}

const (
	insufficientStorage signature.Code = "InsufficientStorage"
	slowDown            signature.Code = "SlowDown"
	unavailable         signature.Code = "ServiceUnavailable"
)

var internalError = errorRow{nil, http.StatusInternalServerError, "InternalError", "We encountered an internal error. Please try again."}

// rowOf is the row of an error, with its code.
func rowOf(err error) errorRow {
	for _, row := range errorTable {
		if errors.Is(err, row.err) {
			if row.code == "" {
				errors.As(row.err, &row.code)
			}
			return row
		}
	}
	return internalError
}

// detailedError adds elements to the error response of the error it wraps.
type detailedError struct {
	error
	details []signature.Detail
}

func (e *detailedError) Unwrap() error { return e.error }

// conditionFailed returns a 412 that names the header of the condition.
func conditionFailed(header string) error {
	return &detailedError{object.ErrPrecondition, []signature.Detail{{Name: "Condition", Value: header}}}
}

// rangeFailed returns a 416 with the object size, which clients use to detect the end of a file.
func rangeFailed(requested string, size int64) error {
	return &detailedError{object.ErrRange, []signature.Detail{
		{Name: "RangeRequested", Value: requested}, {Name: "ActualObjectSize", Value: strconv.FormatInt(size, 10)},
	}}
}

// partNumberFailed returns a 416 with the number of parts.
func partNumberFailed(requested string, count int) error {
	return &detailedError{errInvalidPartNumber, []signature.Detail{
		{Name: "PartNumberRequested", Value: requested}, {Name: "ActualPartCount", Value: strconv.Itoa(count)},
	}}
}

// wordsOf returns the message for the client. Only a refusal uses its own text, because other errors contain internal
// details.
func wordsOf(err error, row errorRow) (message string, details []signature.Detail) {
	if own := new(object.Refusal); errors.As(err, &own) && errors.Is(own.Kind, row.err) {
		return own.Message, nil
	}
	if own := new(signature.Error); errors.As(err, &own) && own.Code == row.code {
		return own.Message, own.Details
	}
	if own := new(metadata.LockedError); errors.As(err, &own) {
		return "Access Denied: " + own.Error(), nil
	}
	if own := new(metadata.QuotaError); errors.As(err, &own) {
		return own.Error(), nil
	}
	if own := new(detailedError); errors.As(err, &own) {
		return row.message, own.details
	}
	return row.message, nil
}
