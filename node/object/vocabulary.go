package object

import (
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/policy"
	"github.com/partstore/partstore/node/shares"
)

// Vocabulary is what a dialect calls the things that all dialects have. A test of each
// dialect holds it to be whole.
type Vocabulary struct {
	Operations Actions            // what its requests ask for
	Policies   map[string]Actions // by which names its policies speak of that
	Errors     []error            // what it has an answer of its own for
}

// Missing lists what the dialect has no word for.
func (v Vocabulary) Missing() (missing []string) {
	var named Actions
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

// refusals are the errors of this package.
var refusals = []error{
	ErrInvalid, ErrDenied, ErrTooCostly, ErrMayExist, ErrPrecondition, ErrDeleteMarker, ErrRange, ErrBadDigest, ErrBadSHA256, ErrOtherChecksum,
	ErrTooManyParts, ErrTooManyBuckets, ErrTooManyUploads, ErrNoSealingKey,
}

// passedOn are the errors that clients of a Service and of the registry may meet besides.
// Others are bugs of ours.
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
	layout.ErrNoRoom, layout.ErrNoMargin, erasure.ErrWriteQuorum, erasure.ErrTooFewShards, shares.ErrBusy,
	context.DeadlineExceeded, context.Canceled,
}
