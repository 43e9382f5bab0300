package access

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// These are the limits on a Target. Sizes are in bytes.
const (
	MaxTargetUsers  = 1000
	MaxTargetText   = 4096 // the URL, and each other text field
	MaxTargetCA     = 64 << 10
	maxTargetSealed = 64 << 10
)

// TargetType is the protocol of a target. The values are stored and must not change.
type TargetType string

// These are the types of targets. TargetS3 is for replication and migration, and the others receive notifications.
const (
	TargetWebhook TargetType = "webhook"
	TargetNATS    TargetType = "nats"
	TargetKafka   TargetType = "kafka"
	TargetS3      TargetType = "s3"
)

// OnFull selects what happens when the backlog of a notification target reaches its limit. The values are stored
// and must not change.
type OnFull string

// The values of OnFull.
const (
	OnFullDrop  OnFull = "drop"  // lose the oldest notifications
	OnFullBlock OnFull = "block" // refuse writes to the bucket
)

// Target is an external server that the operator allows nodes to contact, for notifications, replication or
// migration. Package node/transfer/target checks which fields each type needs.
type Target struct {
	Name   string
	Type   TargetType
	URL    string   // the URL without its user, password and query, which are stored encrypted in the field Sealed
	Users  []string // IDs of the users that may use the target; see Grants
	OnFull OnFull   // empty for TargetS3
	CA     string   // PEM certificates to trust instead of the public CAs
	Sealed []byte   // the encrypted credentials; empty if there are none

	Topic     string // a Kafka topic or a NATS subject
	JetStream bool
	SASL      string // Kafka's SASL mechanism

	Bucket      string
	Region      string
	AccessKeyID string
	Bandwidth   int64 // bytes per second; 0 for no limit

	// The fields below need cluster version 8.
	VirtualHost     bool // the bucket is addressed as BUCKET.HOST
	HasSessionToken bool // the credentials in Sealed include a session token, which older releases would omit from requests
}

func (t *Target) ItemID() (ItemKind, string) { return ItemTarget, t.Name }

func (t *Target) texts() []*string {
	return []*string{(*string)(&t.Type), &t.URL, (*string)(&t.OnFull), &t.Topic, &t.SASL, &t.Bucket, &t.Region, &t.AccessKeyID}
}

func (t *Target) Code(c *codec.Coder) {
	c.String(&t.Name, MaxAccessNameSize)
	for _, text := range t.texts() {
		c.String(text, MaxTargetText)
	}
	CodeStrings(c, &t.Users, MaxTargetUsers, txn.MaxNameSize)
	c.String(&t.CA, MaxTargetCA)
	c.Bytes(&t.Sealed, maxTargetSealed)
	c.Bool(&t.JetStream)
	c.Size(&t.Bandwidth)
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && !t.VirtualHost && !t.HasSessionToken {
		return
	}
	txn.Needs(c, txn.Version8)
	c.Bool(&t.VirtualHost)
	c.Bool(&t.HasSessionToken)
	if !t.VirtualHost && !t.HasSessionToken {
		c.Fail("the target has an empty tail")
	}
}

// Validate returns an InvalidAccessError if the registry cannot store the target.
func (t *Target) Validate() error {
	switch {
	case slices.ContainsFunc(t.texts(), func(s *string) bool { return len(*s) > MaxTargetText }):
		return invalid("the URL and other settings of a target can have at most %d bytes each", MaxTargetText)
	case len(t.Users) > MaxTargetUsers:
		return invalid("a target can be granted to at most %d users", MaxTargetUsers)
	case slices.ContainsFunc(t.Users, func(id string) bool { return len(id) > txn.MaxNameSize }):
		return invalid("a user ID can have at most %d bytes", txn.MaxNameSize)
	case len(t.CA) > MaxTargetCA:
		return invalid("the CA certificates of a target can have at most %d bytes", MaxTargetCA)
	case len(t.Sealed) > maxTargetSealed:
		return invalid("the credentials of a target can have at most %d bytes", maxTargetSealed)
	case t.Bandwidth < 0:
		return invalid("the bandwidth of a target cannot be negative")
	}
	return validateName("target", t.Name)
}

func (t *Target) check(rows pebble.Reader, _ txn.Version) (txn.Result, error) {
	return requireUsers(rows, t.Users)
}

// requireUsers returns a rejection if one of the users does not exist.
func requireUsers(rows pebble.Reader, ids []string) (txn.Result, error) {
	for _, id := range ids {
		if _, found, err := GetUser(rows, id); err != nil || !found {
			return RefuseAbout(txn.ErrUserNotFound, id), err
		}
	}
	return txn.Result{}, nil
}

// LimitedRoot is the user ID to pass to Grants if a request comes from the root user, but uses credentials whose
// permissions are limited by a policy. No real user has this ID.
const LimitedRoot = RootUser + " (limited)"

// Grants reports whether a user may use the target. RootUser may use every target. LimitedRoot may use a target
// only if its Users list contains RootUser.
func (t *Target) Grants(user string) bool { return grants(t.Users, user) }

func grants(users []string, user string) bool {
	if user == LimitedRoot {
		return slices.Contains(users, RootUser)
	}
	return user == RootUser || slices.Contains(users, user)
}

// RevokeTargets removes a deleted user from all targets, so that a new user with the same ID does
// not inherit the grants.
func (m *Machine) RevokeTargets(user string) error {
	targets, err := allTargets(m.Batch)
	for _, t := range targets {
		if err == nil && slices.Contains(t.Users, user) {
			t.Users = slices.DeleteFunc(t.Users, func(id string) bool { return id == user })
			err = m.Put(ItemKey(t.ItemID()), t.Code)
		}
	}
	return err
}

func allTargets(rows pebble.Reader) (all []Target, err error) {
	err = eachItem(rows, func(t Target) { all = append(all, t) })
	return all, err
}

// CreateTarget creates a target. Its users must exist.
func (r *Catalog) CreateTarget(ctx context.Context, t Target) error { return r.createItem(ctx, &t) }

// ChangeTarget replaces a target with t. It returns ErrAccessChanged if the stored target differs from expected.
func (r *Catalog) ChangeTarget(ctx context.Context, expected, t Target) error {
	return r.changeItem(ctx, &expected, &t)
}

// DeleteTarget deletes a target, even if buckets use it.
func (r *Catalog) DeleteTarget(ctx context.Context, name string) error {
	return r.deleteItem(ctx, ItemTarget, name)
}

// Target finds a target.
func (r *Catalog) Target(ctx context.Context, name string) (Target, error) {
	return findItem[Target](ctx, r, name)
}

// RecentTarget is like Target, but the target that it returns may be stale by up to txn.PermissionsAge. It is cheap
// enough to call for each notification or replicated object.
func (r *Catalog) RecentTarget(ctx context.Context, name string) (t Target, err error) {
	err = r.db.Recent(ctx, txn.ErrTargetNotFound, func(rows pebble.Reader) error {
		return txn.Find(rows, ItemKey(ItemTarget, name), t.Code, txn.ErrTargetNotFound)
	})
	if errors.Is(err, txn.ErrTargetNotFound) {
		err = fmt.Errorf("%w: %q", err, name)
	}
	return t, err
}

// Targets returns all targets, sorted by name.
func (r *Catalog) Targets(ctx context.Context) ([]Target, error) {
	return txn.Query(ctx, r.db, allTargets)
}
