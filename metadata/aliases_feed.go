package metadata

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Types of the change feed, the ordered list of a bucket's changes that notifications and replication read. They
// are documented in internal/catalog.
//
//nolint:revive // each is documented at its declaration
type (
	Advance         = feeds.Advance
	BucketSync      = objects.BucketSync
	Cause           = txn.Cause
	ChangeType      = objects.ChangeType
	Consumer        = objects.Consumer
	ConsumerID      = objects.ConsumerID
	ConsumerKind    = objects.ConsumerKind
	ConsumerStatus  = feeds.ConsumerStatus
	FeedEntry       = objects.FeedEntry
	FeedID          = objects.FeedID
	InactiveSetting = feeds.InactiveSetting
	Watcher         = objects.Watcher
	Changes         = objects.Changes
	Listener        = objects.Listener
	ObjectSync      = objects.ObjectSync
	Origin          = txn.Origin
	Rename          = objects.Rename
	Retry           = objects.Retry
	Scan            = objects.Scan
	StubState       = objects.StubState
	Subscription    = objects.Subscription
)

// Constants of the change feed.
const (
	ChangePut            = objects.ChangePut
	ChangeCopy           = objects.ChangeCopy
	ChangeComplete       = objects.ChangeComplete
	ChangeDelete         = objects.ChangeDelete
	ChangeMarker         = objects.ChangeMarker
	ChangeTagsPut        = objects.ChangeTagsPut
	ChangeTagsDelete     = objects.ChangeTagsDelete
	ChangeAccess         = objects.ChangeAccess
	ChangeAbort          = objects.ChangeAbort
	CauseRequest         = txn.CauseRequest
	CauseForm            = txn.CauseForm
	CauseLifecycle       = txn.CauseLifecycle
	CauseCopy            = txn.CauseCopy
	ConsumerNotification = objects.ConsumerNotification
	ConsumerReplication  = objects.ConsumerReplication
	NoStub               = objects.NoStub
	StubListed           = objects.StubListed
	StubDescribed        = objects.StubDescribed

	EventFeedOverflow = feeds.EventFeedOverflow
	MaxAdvanceKeys    = feeds.MaxAdvanceKeys
	MaxSubscriptions  = feeds.MaxSubscriptions
	SubscriptionForm  = feeds.SubscriptionForm
)

// Errors of the change feed.
var (
	ErrConsumerChanged = txn.ErrConsumerChanged
	ErrFeedFull        = txn.ErrFeedFull
)

// WithOrigin returns a context that carries o, a description of the client request (such as its user and IP
// address). When a registry command runs with that context, o is stored in the feed entries that the command adds.
func WithOrigin(ctx context.Context, o Origin) context.Context { return txn.WithOrigin(ctx, o) }

// OriginOf returns the origin that WithOrigin has set, or the zero value.
func OriginOf(ctx context.Context) Origin { return txn.OriginOf(ctx) }
