package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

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

// These lists say of every error whether a part, or the request that creates or completes an upload, can succeed unchanged.
var (
	passingErrors = []error{
		// The connection, the load or the cluster may be better in a moment.
		front.ErrSlowDocument, object.ErrTooManyUploads, object.ErrMayExist, errOwnClock, shares.ErrBusy, fetch.ErrUpstream,
		kms.ErrUnavailable, metadata.ErrUnavailable, metadata.ErrOneCopy, metadata.ErrNotYet, metadata.ErrFeedFull,
		metadata.ErrBucketIndexing, metadata.ErrBucketRestoring, metadata.ErrStub, metadata.ErrObjectChanged, metadata.ErrSlotsMoved,
		metadata.ErrAttemptFenced, layout.ErrTooFewDrives, erasure.ErrWriteQuorum, erasure.ErrTooFewShards, context.DeadlineExceeded,
		context.Canceled, metadata.ErrNoLeader,
	}
	lastingErrors = []error{
		// The request is wrong. A body that ends early has closed its connection, and clients retry that without a response.
		object.ErrInvalid, object.ErrTooCostly, object.ErrOtherChecksum, object.ErrBadDigest, object.ErrBadSHA256, object.ErrRange,
		object.ErrDeleteMarker, front.ErrIncompleteBody, front.ErrBodyTooLarge, metadata.ErrObjectTooLarge, metadata.ErrPartTooSmall,
		metadata.ErrPartNotFound, metadata.ErrPartMismatch, metadata.ErrInvalidVersionID, metadata.ErrRetentionPast,
		metadata.ErrLockNotEnabled, errMetadataTooLarge, errMethodNotAllowed, chunked.ErrIncomplete, chunked.ErrMalformed,
		chunked.ErrTrailer, errACLNotSupported, errBadRequest, errInvalidDigest, errInvalidEncryption, errInvalidPartOrder,
		errInvalidRedirect, errInvalidStorageClass, errInvalidTag, errInvalidURI, errKeyTooLong, errMalformedXML, errMissingLength,
		signature.AuthorizationHeaderMalformed, signature.AuthorizationQueryParametersError, signature.ErrExpires,
		signature.InvalidArgument, signature.InvalidRequest, signature.InvalidToken, signature.NotImplemented,
		signature.RequestTimeTooSkewed, signature.SignatureDoesNotMatch,
		// A person must change credentials, permissions, settings or the stored data first.
		iam.ErrImplicitKey,
		object.ErrDenied, object.ErrPrecondition, object.ErrNoSealingKey, kms.ErrDenied, metadata.ErrKMSKeyNotFound,
		metadata.ErrKMSKeyDisabled, metadata.ErrObjectLocked, metadata.ErrReplicaBucket, metadata.ErrQuotaExceeded, metadata.ErrFull,
		layout.ErrDrivesFull, signature.AccessDenied, signature.ExpiredToken, signature.InvalidAccessKeyID,
		// What the request names is gone. A new bucket with the same name is a different bucket.
		metadata.ErrBucketNotFound, metadata.ErrBucketReplaced, metadata.ErrUploadNotFound, metadata.ErrObjectNotFound,
		metadata.ErrVersionNotFound,
	}
	otherErrors = []error{
		// Only other operations return these.
		object.ErrTooManyBuckets, object.ErrTooManyParts, metadata.ErrBucketExists, metadata.ErrBucketNotEmpty, metadata.ErrBucketState,
		metadata.ErrNotAppendable, metadata.ErrPosition, metadata.ErrVersioned, metadata.ErrRegistryHold, notify.ErrInvalid,
		replicate.ErrInvalid, bucketlog.ErrInvalidTarget, errInvalidBucketName, object.ErrTokenReused, object.ErrOtherEncryption,
		object.ErrAppendMetadata, errACLWithOwnership, errBucketOwnedByYou, errCORSForbidden, errIllegalVersioning, errInvalidObjectState,
		errInvalidPartNumber, errInvalidPolicyDocument, errInvalidRetention, errMalformedPOST, errMalformedPolicy, errNoSuchLock,
	}
)

func TestEveryErrorIsClassified(t *testing.T) {
	all := slices.Concat(passingErrors, lastingErrors, otherErrors)
	for _, err := range unset {
		all = append(all, err)
	}
	for _, row := range errorTable {
		if !slices.Contains(all, row.err) {
			t.Errorf("%q is in none of the lists of this file", row.err)
		}
	}
}

// retries says whether a client sends a request again. The first entry asks the client itself. The others state only the
// rules that concern our codes.
var retries = map[string]func(status int, code string) bool{
	"aws-sdk-go-v2": func(status int, code string) bool {
		return retry.NewStandard().IsErrorRetryable(&smithyhttp.ResponseError{
			Response: &smithyhttp.Response{Response: &http.Response{StatusCode: status}}, Err: &smithy.GenericAPIError{Code: code},
		})
	},
	"botocore, legacy mode": func(status int, code string) bool {
		return slices.Contains([]int{429, 500, 502, 503, 504, 509}, status) || status == 400 && (code == "RequestTimeout" || code == "BadDigest")
	},
	"botocore, standard mode": func(status int, code string) bool {
		return slices.Contains([]int{500, 502, 503, 504}, status) || code == "RequestTimeout" || code == "SlowDown"
	},
	"minio-go": func(status int, code string) bool {
		return slices.Contains([]int{408, 429, 500, 502, 503, 504}, status) ||
			slices.Contains([]string{"RequestTimeout", "InternalError", "ExpiredToken", "SlowDown"}, code)
	},
	"s3cmd": func(status int, code string) bool {
		return status >= 500 && status != 501 || status == 429 ||
			status == 400 && slices.Contains([]string{"BadDigest", "OperationAborted", "RequestTimeout"}, code)
	},
}

func TestClientsRetryPassingErrors(t *testing.T) {
	notRetrying := func(err error) (clients []string) {
		row := rowOf(fmt.Errorf("wrapped: %w", err))
		for client, rule := range retries {
			if !rule(row.status, string(row.code)) {
				clients = append(clients, client)
			}
		}
		return clients
	}
	for _, err := range append(passingErrors, errors.New("an error without a row")) {
		if clients := notRetrying(err); len(clients) > 0 {
			t.Errorf("%q ends the upload of %q", err, clients)
		}
	}
	for _, err := range lastingErrors {
		if len(notRetrying(err)) == 0 {
			t.Errorf("every client retries %q in vain", err)
		}
	}
}
