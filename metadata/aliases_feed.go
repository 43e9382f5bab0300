package metadata

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog"
)

// Types of the change feed.
//
//nolint:revive // each is documented at its declaration
type (
	Advance         = catalog.Advance
	BucketSync      = catalog.BucketSync
	Cause           = catalog.Cause
	ChangeType      = catalog.ChangeType
	Consumer        = catalog.Consumer
	ConsumerID      = catalog.ConsumerID
	ConsumerKind    = catalog.ConsumerKind
	ConsumerStatus  = catalog.ConsumerStatus
	FeedEntry       = catalog.FeedEntry
	FeedID          = catalog.FeedID
	InactiveSetting = catalog.InactiveSetting
	Watcher         = catalog.Watcher
	Changes         = catalog.Changes
	Listener        = catalog.Listener
	ObjectSync      = catalog.ObjectSync
	Origin          = catalog.Origin
	Retry           = catalog.Retry
	Scan            = catalog.Scan
	StubState       = catalog.StubState
	Subscription    = catalog.Subscription
)

// Constants of the change feed.
const (
	ChangePut            = catalog.ChangePut
	ChangeCopy           = catalog.ChangeCopy
	ChangeComplete       = catalog.ChangeComplete
	ChangeDelete         = catalog.ChangeDelete
	ChangeMarker         = catalog.ChangeMarker
	ChangeTagsPut        = catalog.ChangeTagsPut
	ChangeTagsDelete     = catalog.ChangeTagsDelete
	ChangeAccess         = catalog.ChangeAccess
	ChangeAbort          = catalog.ChangeAbort
	CauseRequest         = catalog.CauseRequest
	CauseForm            = catalog.CauseForm
	CauseLifecycle       = catalog.CauseLifecycle
	ConsumerNotification = catalog.ConsumerNotification
	ConsumerReplication  = catalog.ConsumerReplication
	NoStub               = catalog.NoStub
	StubListed           = catalog.StubListed
	StubDescribed        = catalog.StubDescribed

	EventFeedOverflow = catalog.EventFeedOverflow
	MaxAdvanceKeys    = catalog.MaxAdvanceKeys
	MaxSubscriptions  = catalog.MaxSubscriptions
	SubscriptionForm  = catalog.SubscriptionForm
)

// Errors of the change feed.
var (
	ErrConsumerChanged = catalog.ErrConsumerChanged
	ErrFeedFull        = catalog.ErrFeedFull
)

// WithOrigin returns a context whose commands report o as their origin in feed entries.
func WithOrigin(ctx context.Context, o Origin) context.Context { return catalog.WithOrigin(ctx, o) }

// OriginOf returns the origin that WithOrigin has set, or the zero value.
func OriginOf(ctx context.Context) Origin { return catalog.OriginOf(ctx) }
