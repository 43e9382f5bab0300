package grants

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
)

// store is the part of the registry that an ender uses.
type store interface {
	User(ctx context.Context, id string) (metadata.User, error)
	Users(ctx context.Context) ([]metadata.User, error)
	KeysOf(ctx context.Context, user string, most int, match func(metadata.AccessKey) bool) ([]metadata.AccessKey, error)
	Buckets(ctx context.Context, q metadata.BucketQuery) (page []metadata.Bucket, total int, err error)
	GrantDocuments(ctx context.Context, onlyOld bool) ([]metadata.GrantDocument, error)
	Provisioned(ctx context.Context, ids ...metadata.ProvisionID) (map[metadata.ProvisionID]metadata.Provisioned, error)
	Provision(ctx context.Context, was metadata.Provisioned, revision uint64, it metadata.ProvisionItem) error
	Policies(ctx context.Context) ([]metadata.NamedPolicy, error)
	ChangePolicy(ctx context.Context, was, p metadata.NamedPolicy) error
}

// ender finds and replaces the documents that grant access to a user.
type ender struct{ store }

// beforeDelete ends the grants to a user, or returns why it cannot be deleted.
func (r ender) beforeDelete(ctx context.Context, id string) error {
	if id == metadata.RootUser { // it exists even without a row
		return nil
	}
	if err := r.checkUnused(ctx, id); err != nil {
		return err
	}
	if err := untilUnchanged(func() error { return r.endInBuckets(ctx, id, true) }); err != nil {
		return err
	}
	return untilUnchanged(func() error { return r.endInNamedPolicies(ctx, id) })
}

// beforeCreate ends the grants that an earlier user with the same ID may have left.
func (r ender) beforeCreate(ctx context.Context, id string) error {
	if id == metadata.RootUser {
		return nil
	}
	return untilUnchanged(func() error { return r.endInBuckets(ctx, id, false) })
}

// untilUnchanged repeats a read and a write until no other write came between them.
func untilUnchanged(attempt func() error) error {
	for {
		err := attempt()
		if !errors.Is(err, metadata.ErrAccessChanged) {
			return err
		}
	}
}

// checkUnused returns the error that the registry would refuse the deletion of a user with.
func (r ender) checkUnused(ctx context.Context, id string) error {
	if _, err := r.User(ctx, id); err != nil {
		return err
	}
	keys, err := r.KeysOf(ctx, id, 1, func(metadata.AccessKey) bool { return true })
	if err != nil {
		return err
	}
	_, buckets, err := r.Buckets(ctx, metadata.BucketQuery{Owner: id, Limit: 1})
	if err == nil && (buckets > 0 || len(keys) > 0) {
		return metadata.ErrUserInUse
	}
	return err
}

// otherUsers returns the IDs of all users but one, and whether that one exists.
func (r ender) otherUsers(ctx context.Context, id string) (others []string, exists bool, err error) {
	users, err := r.Users(ctx)
	others = []string{metadata.RootUser}
	for _, u := range users {
		if u.ID == id {
			exists = true
		} else {
			others = append(others, u.ID)
		}
	}
	return others, exists, err
}

// endInBuckets ends the grants to a user in bucket policies and ACLs. Unless the user is being deleted, it does so
// only in old documents, and only while the user does not exist.
func (r ender) endInBuckets(ctx context.Context, id string, deleting bool) error {
	documents, err := r.GrantDocuments(ctx, !deleting)
	if err != nil || len(documents) == 0 {
		return err
	}
	others, exists, err := r.otherUsers(ctx, id) // after the documents, so that a grant to a newer user is not among them
	if err != nil || exists && !deleting {
		return err
	}
	for _, d := range documents {
		if !deleting && !d.Old {
			continue
		}
		ended, err := ending{user: id, remaining: others}.setting(d.Setting, d.Document)
		if err == nil && bytes.Equal(ended, d.Document) {
			continue
		}
		if err == nil && d.Old { // the result is no longer known to be old, so end the grants to all deleted users now
			ended, err = ending{remaining: others}.setting(d.Setting, d.Document)
		}
		if err == nil {
			err = r.replace(ctx, d.BucketDocument, ended)
		}
		if err != nil {
			return fmt.Errorf("end the grants to %s in the %s of bucket %s: %w", id, d.Setting, d.Bucket, err)
		}
	}
	return nil
}

// replace stores a bucket's setting, or returns metadata.ErrAccessChanged if it or its bucket has changed.
func (r ender) replace(ctx context.Context, d metadata.BucketDocument, document []byte) error {
	read, err := r.Provisioned(ctx, d.ProvisionID())
	if err != nil {
		return err
	}
	was := read[d.ProvisionID()]
	was.Item = &metadata.BucketDocument{Bucket: d.Bucket, Setting: d.Setting, Document: d.Document}
	d.Document = document
	if err = r.Provision(ctx, was, 0, &d); errors.Is(err, metadata.ErrBucketNotFound) {
		return metadata.ErrAccessChanged
	}
	return err
}

// endInNamedPolicies ends the grants that identity policies make to one of their holders by a condition.
func (r ender) endInNamedPolicies(ctx context.Context, id string) error {
	policies, err := r.Policies(ctx)
	if err != nil {
		return err
	}
	others, _, err := r.otherUsers(ctx, id)
	if err != nil {
		return err
	}
	for _, was := range policies {
		p := was
		p.Document, err = ending{user: id, remaining: others}.s3Policy(was.Document)
		if err == nil && !bytes.Equal(p.Document, was.Document) {
			err = r.ChangePolicy(ctx, was, p)
		}
		if err != nil && !errors.Is(err, metadata.ErrPolicyNotFound) {
			return fmt.Errorf("end the grants to %s in the policy %s: %w", id, p.Name, err)
		}
	}
	return nil
}
