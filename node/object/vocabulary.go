package object

import (
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object/erasure"
)

// Vocabulary describes how a client API, S3 or QingStor, covers the actions and errors of this package. A test in
// each API's package calls Missing to check that nothing is left out.
type Vocabulary struct {
	Operations policy.Actions            // the actions that the API's requests perform
	Policies   map[string]policy.Actions // the action names in the API's policies, with the actions that each one covers
	Errors     []error                   // the errors that the API maps to an error response
}

// Missing describes the gaps in v. It lists each action that the API performs and that policies can control, but
// for which v.Policies has no name. It also lists each error that a Service may return, but that is not in
// v.Errors.
func (v Vocabulary) Missing() (missing []string) {
	var named policy.Actions
	for _, a := range v.Policies {
		named |= a
	}
	for a := range policy.NumActions {
		if rules[a].policies && v.Operations.Has(a) && !named.Has(a) {
			missing = append(missing, fmt.Sprintf("a name for action %d in policies", a))
		}
	}
	for _, err := range slices.Concat(refusals, passedOn) {
		if !slices.Contains(v.Errors, err) {
			missing = append(missing, fmt.Sprintf("an answer to %q", err))
		}
	}
	return missing
}

// refusals lists the errors that errors.go defines.
var refusals = []error{
	ErrInvalid, ErrDenied, ErrTooCostly, ErrMayExist, ErrPrecondition, ErrDeleteMarker, ErrRange, ErrBadDigest, ErrBadSHA256, ErrOtherChecksum,
	ErrTooManyParts, ErrTooManyBuckets, ErrTooManyUploads, ErrNoSealingKey,
}

// passedOn lists the errors of other packages that a Service or the registry may return for a client's request.
// Any other error indicates a bug.
var passedOn = []error{
	front.ErrIncompleteBody, front.ErrBodyTooLarge,
	metadata.ErrBucketNotFound, metadata.ErrBucketExists, metadata.ErrBucketNotEmpty, metadata.ErrBucketReplaced,
	metadata.ErrObjectNotFound, metadata.ErrObjectTooLarge, metadata.ErrObjectChanged, metadata.ErrNotAppendable, metadata.ErrPosition,
	metadata.ErrUploadNotFound, metadata.ErrPartNotFound, metadata.ErrPartMismatch, metadata.ErrPartTooSmall,
	metadata.ErrUnavailable, metadata.ErrOneCopy, metadata.ErrFull, metadata.ErrFeedFull, metadata.ErrNotYet, metadata.ErrSlotsMoved, metadata.ErrAttemptFenced,
	metadata.ErrVersionNotFound, metadata.ErrInvalidVersionID, metadata.ErrObjectLocked, metadata.ErrLockNotEnabled, metadata.ErrBucketState,
	metadata.ErrVersioned, metadata.ErrRetentionPast, metadata.ErrQuotaExceeded, metadata.ErrBucketRestoring, metadata.ErrRegistryHold,
	metadata.ErrBucketIndexing, metadata.ErrStub,
	metadata.ErrReplicaBucket,
	metadata.ErrKMSKeyNotFound, metadata.ErrKMSKeyDisabled, kms.ErrDenied, kms.ErrUnavailable, iam.ErrImplicitKey,
	layout.ErrDrivesFull, layout.ErrTooFewDrives, erasure.ErrWriteQuorum, erasure.ErrTooFewShards, shares.ErrBusy,
	context.DeadlineExceeded, context.Canceled,
}
