package qingstor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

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
		metadata.ErrLockNotEnabled, errMetadataTooLarge, errMethodNotAllowed, errInvalidRequest, errInvalidJSON, errInvalidObjectName,
		errSignatureNotMatched, errRequestExpired, errNotImplemented,
		// A person must change credentials, permissions, settings or the stored data first.
		iam.ErrImplicitKey,
		object.ErrDenied, object.ErrPrecondition, object.ErrNoSealingKey, kms.ErrDenied, metadata.ErrKMSKeyNotFound,
		metadata.ErrKMSKeyDisabled, metadata.ErrObjectLocked, metadata.ErrReplicaBucket, metadata.ErrQuotaExceeded, metadata.ErrFull,
		layout.ErrDrivesFull, errInvalidAccessKeyID,
		// What the request names is gone. A new bucket with the same name is a different bucket.
		metadata.ErrBucketNotFound, metadata.ErrBucketReplaced, metadata.ErrUploadNotFound, metadata.ErrObjectNotFound,
		metadata.ErrVersionNotFound,
	}
	otherErrors = []error{
		// Only other operations return these.
		object.ErrTooManyBuckets, object.ErrTooManyParts, metadata.ErrBucketExists, metadata.ErrBucketNotEmpty, metadata.ErrBucketState,
		metadata.ErrNotAppendable, metadata.ErrPosition, metadata.ErrVersioned, metadata.ErrRegistryHold, notify.ErrInvalid,
		replicate.ErrInvalid, bucketlog.ErrInvalidTarget, errInvalidBucketName, errTooManyObjects, errFormPolicyViolated, errCNAME,
		errPicturesBusy, metadata.ErrTooManyDomains, metadata.ErrDomainTaken, fetch.ErrInvalidSite, fetch.ErrInProcess, fetch.ErrThrottled,
	}
)

func TestEveryErrorIsClassified(t *testing.T) {
	all := slices.Concat(passingErrors, lastingErrors, otherErrors)
	for _, row := range errorTable {
		if !slices.Contains(all, row.err) {
			t.Errorf("%q is in none of the lists of this file", row.err)
		}
	}
}

// The Go SDK repeats no request, and leaves that to the application. The rule is therefore the one that S3 clients share.
func TestOnlyPassingErrorsAskForARetry(t *testing.T) {
	asks := func(err error) bool {
		row := rowOf(fmt.Errorf("wrapped: %w", err))
		return row.status == 500 || row.status == 503 || row.code == "request_timeout"
	}
	for _, err := range append(passingErrors, errors.New("an error without a row")) {
		if !asks(err) {
			t.Errorf("%q ends the upload", err)
		}
	}
	for _, err := range lastingErrors {
		if asks(err) {
			t.Errorf("%q is retried in vain", err)
		}
	}
}
