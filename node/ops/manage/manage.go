// Package manage implements the admin operations on buckets, access, feeds, replication and migration.
// It validates requests, and converts results and errors to those of package admin. Each resource
// has one file.
package manage

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/holders"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/migrate"
	"github.com/partstore/partstore/node/transfer/replicate"
	"github.com/partstore/partstore/node/transfer/target"
)

// Operator serves these operations on one node. All exported fields are required, except that Ring,
// Takeover and ConsoleURL may be empty.
type Operator struct {
	Self       layout.NodeID
	NodeName   string
	Cluster    layout.ClusterID
	Started    time.Time // when the node started
	ConsoleURL string
	FeedLimits tunable.Value[feed.Limits]
	Logger     *slog.Logger
	Memory     *shares.Pool

	CheckBucketName func(context.Context, metadata.Bucket) error // of a new bucket

	Registry        *metadata.Raft
	IAM             *iam.Service
	Ring            sealing.Ring
	KMS             *kms.Keys
	TargetDirectory *target.Directory
	Holders         *holders.Lookup
	Lifecycle       *object.Lifecycle

	Now           func() time.Time                      // the node's clock
	ClusterTime   func() time.Time                      // that clock, corrected by those of the other nodes
	CheckClock    func() error                          // returns an error if that clock is known or suspected to be wrong
	Ref           func(layout.NodeID) admin.NodeRef     // adds the node's name
	OtherKeyUsers func(context.Context) []admin.NodeRef // members that may encrypt with another key than Ring's first
	Hold          func() bool                           // keeps the node open until Release; false if it is closing
	Release       func()

	BackupsSince func(context.Context, time.Time) []admin.BackupFiles // of all members

	Receiving func(context.Context, layout.UploadID) bool // whether any node may be receiving a part of the upload

	WebsiteURL func(bucket string) string // "" if the listener is off

	Objects   *object.Service
	Migrator  *migrate.Migrator
	NewSyncer func() *replicate.Syncer

	// ServesClients reports whether the node has applied its configured buckets and opened its client APIs.
	ServesClients func() bool

	Takeover Takeover // nil unless the node runs on a MinIO volume

	verifying atomic.Int32 // comparisons that are running
}

// describeAll converts each row to its form in the admin API.
func describeAll[Row, Described any](rows []Row, describe func(Row) Described) (all []Described) {
	for _, row := range rows {
		all = append(all, describe(row))
	}
	return all
}
