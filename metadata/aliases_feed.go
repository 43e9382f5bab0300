package metadata

import "github.com/partstore/partstore/metadata/internal/catalog"

// Types of the change feed.
//
//nolint:revive // each is documented at its declaration
type (
	BucketSync   = catalog.BucketSync
	Cause        = catalog.Cause
	ChangeType   = catalog.ChangeType
	Consumer     = catalog.Consumer
	ConsumerID   = catalog.ConsumerID
	ConsumerKind = catalog.ConsumerKind
	FeedEntry    = catalog.FeedEntry
	FeedID       = catalog.FeedID
	ObjectSync   = catalog.ObjectSync
	Origin       = catalog.Origin
	Retry        = catalog.Retry
	Scan         = catalog.Scan
	StubState    = catalog.StubState
	Subscription = catalog.Subscription
)

// Constants of the change feed.
//
//nolint:revive // each is documented at its declaration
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
	CauseReplication     = catalog.CauseReplication
	ConsumerNotification = catalog.ConsumerNotification
	ConsumerReplication  = catalog.ConsumerReplication
	NoStub               = catalog.NoStub
	StubListed           = catalog.StubListed
	StubDescribed        = catalog.StubDescribed
)
