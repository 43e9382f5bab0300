package txn

import (
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// A Result is the outcome of one command: success, or the reason why the state machine refused it. The reason is a
// numeric code, so that nodes can exchange and store results without parsing error text.
type Result struct {
	Code    resultCode
	Payload []byte // the encoded return value, or the details of a refusal; often empty
}

type resultCode uint8

// The codes are sent between nodes and stored in the registry's database, so they must not change.
const (
	CodeOK      resultCode = 0
	codeLocked  resultCode = 82  // its payload is a LockedError
	codeQuota   resultCode = 87  // its payload is a QuotaError
	CodeUnknown resultCode = 255 // this node does not know whether the command was applied; the caller must propose it again
)

// resultErrors maps result codes to errors, and errors to codes.
var resultErrors = []struct {
	code resultCode
	err  error
}{
	{1, ErrBucketNotFound},
	{2, ErrBucketExists},
	{3, ErrBucketNotEmpty},
	{4, ErrUploadNotFound},
	{5, ErrObjectNotFound},
	{6, ErrPartNotFound},
	{7, ErrPartMismatch},
	{8, ErrPartTooSmall},
	{9, ErrObjectTooLarge},
	{10, ErrAttemptFenced},
	{11, ErrGroupsExist},
	{12, ErrIncarnationStale},
	{13, ErrInvalid},
	{14, ErrMembersChanged},
	{15, ErrFull},
	{16, ErrObjectChanged},
	{17, ErrNotAppendable},
	{18, ErrPosition},
	{19, ErrPrecondition},
	{20, ErrBucketReplaced},

	{32, ErrUserNotFound},
	{33, ErrUserExists},
	{34, ErrUserInUse},
	{35, ErrKeyNotFound},
	{36, ErrKeyExists},
	{37, ErrKeyChanged},
	{38, ErrDomainTaken},
	{39, ErrTooManyDomains},

	{160, ErrReplicaBucket},
	{161, ErrNotReplica},
	{162, ErrOtherSource},
	{163, ErrReplicaDiverged},
	{164, ErrHistoryDiverged},
	{165, ErrReplicated},

	{48, ErrDriveStateChanged},
	{49, ErrSlotChanged},
	{50, ErrSlotsMoved},
	{51, ErrPartChanged},
	{52, ErrClassChanged},

	{64, ErrNotYet},
	{65, ErrAccessChanged},
	{66, ErrPolicyNotFound},
	{67, ErrPolicyExists},
	{68, ErrPolicyInUse},
	{69, ErrUserGroupNotFound},
	{70, ErrUserGroupExists},
	{71, ErrUserGroupInUse},
	{72, ErrProviderNotFound},
	{73, ErrProviderExists},
	{74, ErrProviderInUse},
	{75, ErrIssuerTaken},
	{76, ErrRoleWithKeys},
	{77, ErrRestrictedFixed},
	{78, ErrTooManyItems},
	{79, ErrTooManyUploads},
	{130, ErrTargetNotFound},
	{131, ErrTargetExists},
	{170, ErrKMSKeyNotFound},
	{171, ErrKMSKeyExists},
	{172, ErrKMSKeyDisabled},

	{80, ErrVersionNotFound},
	{81, ErrInvalidVersionID},
	{codeLocked, ErrObjectLocked},
	{83, ErrLockNotEnabled},
	{84, ErrBucketState},
	{85, ErrVersioned},
	{86, ErrRetentionPast},
	{codeQuota, ErrQuotaExceeded},
	{88, ErrBucketRestoring},
	{89, ErrRegistryHold},

	{140, ErrBucketIndexing},
	{141, ErrStub},
	{142, ErrMigrating},
	{143, ErrMigrationChanged},
	{144, ErrStubGone},
	{145, ErrStubsLeft},
	{146, ErrNoSlot},

	{120, ErrFeedFull},
	{121, ErrConsumerChanged},

	{96, ErrBeforeHorizon},
	{97, ErrFutureRestore},
	{98, ErrRestoreChanged},
}

// Refuse returns the result of a command that changed nothing because of err. It panics if err is not listed in
// resultErrors.
func Refuse(err error) Result {
	for _, row := range resultErrors {
		if row.err == err { //nolint:errorlint // err must be the sentinel error itself, not an error that wraps it
			return Result{Code: row.code}
		}
	}
	panic(fmt.Sprintf("metadata: refusal without a code: %v", err))
}

// IsRefusal reports whether err has a result code, unlike a timeout or the lack of a leader.
func IsRefusal(err error) bool {
	if err == nil {
		return false
	}
	for _, row := range resultErrors {
		if errors.Is(err, row.err) {
			return true
		}
	}
	return false
}

// FullResult returns the result of a command that is refused because the registry has too little free space.
func FullResult() Result { return Refuse(ErrFull) }

// Err returns the error that corresponds to the result's code, or nil for success.
func (r Result) Err() error {
	if r.Code == CodeOK {
		return nil
	}
	if r.Code == codeQuota {
		if e := new(QuotaError); codec.Decode(r.Payload, e.Code) == nil {
			return e
		}
	}
	if r.Code == codeLocked {
		if e := new(LockedError); codec.Decode(r.Payload, e.Code) == nil {
			return e
		}
	}
	for _, row := range resultErrors {
		if row.code == r.Code {
			return row.err
		}
	}
	return fmt.Errorf("%w: result code %d", codec.ErrMalformed, r.Code)
}

// Encode encodes or decodes the result.
func (r *Result) Encode(c *codec.Coder) {
	c.Byte((*uint8)(&r.Code))
	c.Bytes(&r.Payload, MaxCommandSize)
}
