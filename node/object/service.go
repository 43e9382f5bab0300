package object

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/holders"
	"github.com/partstore/partstore/node/sealing"
)

// Service is what a node does for its own clients, however many dialects they speak.
type Service struct {
	cfg        Config
	uploads    tallies // open ones
	policies   policyCache[Policy]
	cors       policyCache[CORS]
	lifecycles policyCache[[]LifecycleRule]
	source     atomic.Pointer[Source]
	forwarders forwarders
	busy       busyUploads

	identityPolicies policyCache[Policy] // only those that tagsDecide reads
}

// New returns a Service.
func New(cfg Config) *Service { return &Service{cfg: cfg} }

// Now returns the time on the service's clock.
func (s *Service) Now() time.Time { return s.cfg.Now() }

// Config says what a Service works with. All but Split, SplitSize, Limits and Hosts is required.
type Config struct {
	Registry Registry // must be an Editor too
	Settings Settings
	Sealing  sealing.Ring // for data keys
	Engine   *erasure.Engine
	Holders  *holders.Lookup
	Attempts *Attempts

	// Avoid hears of a store that failed a write, which is to be left alone for a while;
	// Recheck tries such stores once more.
	Avoid   func(layout.StoreID, error)
	Recheck func(context.Context)
	// GiveUp, if set, reports whether to stop waiting for a store that has made no progress since then.
	GiveUp func(id layout.StoreID, since time.Time) bool
	// AvoidReads is the stores to be read from last.
	AvoidReads *Avoidance
	// Suspect hears of chunks that could not be read.
	Suspect func(upload layout.UploadID, p metadata.Part, chunk int, err error)

	// Split returns why there may be more than the registry knows of, or nil. Optional.
	Split func() error

	// SplitSize is the size of the parts of a PUT that is too large for one. Default: metadata.MaxPartSize.
	SplitSize int64

	// Limits bound what users may make.
	Limits Limits
	// Hosts are the names that users cannot take.
	Hosts Hosts

	// DefaultEncryption encrypts new objects and uploads in every bucket.
	DefaultEncryption bool

	Now    func() time.Time // wall clock; decides nothing
	Logger *slog.Logger
}
