package object

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/inuse"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// Service performs bucket and object operations for the clients of one node. The S3 and QingStor APIs share it.
type Service struct {
	cfg            Config
	adjusted       atomic.Pointer[adjustable] // nil until Adjust is called
	policies       policyCache[policy.Policy]
	cors           policyCache[CORS]
	lifecycles     policyCache[[]LifecycleRule] // the key of a large document is its SHA-256
	largeLifecycle sync.Mutex                   // held while one is read and parsed
	source         atomic.Pointer[Source]
	forwarders     forwarders
	busy           busyUploads

	confirmPlaintext func(context.Context) error // nil until ConfirmPlaintextWith is called

	identityPolicies policyCache[policy.Policy] // parsed identity policies, for checking whether any of them tests an object tag
}

// New returns a Service.
func New(cfg Config) *Service {
	if cfg.Redundancy == nil {
		cfg.Redundancy = fixedCluster{}
	}
	return &Service{cfg: cfg}
}

// Now returns the time on the service's clock.
func (s *Service) Now() time.Time { return s.cfg.Now() }

// Config holds the dependencies and settings of a Service. Sealing, KMS, GiveUp, Busy, Split, SplitSize, Limits, Hosts and
// DefaultEncryption are optional.
type Config struct {
	Registry Registry
	Settings Settings
	Sealing  sealing.Ring // the key-encryption keys, needed for SSE-S3
	KMS      *kms.Keys    // the named keys, needed for SSE-KMS
	Engine   *erasure.Engine
	Holders  *holders.Lookup
	Attempts *Attempts

	// Redundancy checks every part before and after its commit. Leave it nil only if the drives and the scheme never change.
	Redundancy Redundancy

	// Avoid is called when a write to a drive fails, so that later writes skip the drive for a while.
	//
	// Recheck is called when a write cannot proceed. It blocks until the node has finished starting and has tested
	// whether the skipped drives work again.
	Avoid   func(layout.DriveID, error)
	Recheck func(context.Context)
	// GiveUp, if set, reports whether a write should stop waiting for a drive that has made no progress since the
	// given time.
	GiveUp func(id layout.DriveID, since time.Time) bool
	// Busy, if set, reports whether a drive is saturated but working. Writes wait for such a drive.
	Busy func(layout.DriveID) bool
	// FullMessage, if set, returns what to tell a client whose write is refused because the drives are full. "" selects
	// the usual message of the API, which advises deleting objects.
	FullMessage func() string
	// AwaitSpace, if set, is called before a write is refused because the drives are full. It has deleted data freed,
	// and returns once `fits` reports true or waiting is of no more use.
	AwaitSpace func(ctx context.Context, fits func() bool)
	// InUse, if set, records what is being read, so that it is not freed.
	InUse *inuse.Table
	// AvoidReads tracks the drives that reads should try last.
	AvoidReads *Avoidance
	// Suspect is called for each chunk that could not be read, so that it can be checked and repaired.
	Suspect func(upload layout.UploadID, p metadata.Part, chunk int, err error)

	// Split returns an error while the metadata has diverged, which means that another node's registry has changes
	// that this node's registry lacks. Service.Doubt then replaces not-found errors with ErrMayExist.
	Split func() error

	// SplitSize is the part size for a PUT that is too large for one part. It is unrelated to Split. Default:
	// metadata.MaxPartSize.
	SplitSize int64

	// Limits restricts the number of buckets and open uploads.
	Limits Limits
	// Hosts are the cluster's own host names, which users cannot bind to buckets.
	Hosts Hosts

	// DefaultEncryption encrypts new objects and uploads in every bucket.
	DefaultEncryption bool

	Now    func() time.Time // dates writes; on a node it is the cluster time, and may wait for a comparison of clocks
	Logger *slog.Logger
}

// Redundancy decides whether a write is redundant enough to be acknowledged.
type Redundancy interface {
	// Outdated reports whether a part that has not been proposed yet must be placed again.
	Outdated(layout.Layout) bool
	// Confirm returns nil once a part that was just recorded may be acknowledged.
	Confirm(context.Context, layout.UploadID, metadata.Part) error
	// ReinforceObject re-encodes the weak parts of an object that was created from an upload.
	ReinforceObject(context.Context, metadata.Object)
	// ReinforceCopy does the same for an object that shares the parts of another.
	ReinforceCopy(context.Context, metadata.Object)
}
