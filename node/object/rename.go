package object

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// ErrTokenReused reports a client token that an earlier rename used with other parameters.
var ErrTokenReused = errors.New("the client token was used with other parameters")

// Rename is a request to move an object within its bucket. It can have conditions, and with a Token it is safe to
// retry.
type Rename struct {
	// Source is the object to rename. The caller must have checked the permissions to read and delete it.
	Source Target
	// Key is the new key.
	Key string
	// Authorize checks that the client may write the given object under the new key.
	Authorize func(metadata.Object) error
	// Check evaluates the request's conditions. destination is nil if no object has the new key.
	Check func(source metadata.Object, destination *metadata.Object) error
	// GuardDestination must be set if Check depends on the destination. The rename then commits only if the
	// destination is still absent, or still has the same ETag.
	GuardDestination bool
	// Token is the client's idempotency token, or is empty. Parameters encodes the other arguments of the request.
	// A retry with the same Token must have the same Parameters.
	Token, Parameters string
}

// Rename moves an object to another key in the same bucket. If r has a Token, a digest of the token is stored in
// the headers of the renamed object. Any node can therefore recognize a retry of the request, until that object is
// replaced or deleted.
func (s *Service) Rename(ctx context.Context, r Rename) (renamed metadata.Object, err error) {
	err = retryChanged(ctx, func() (err error) {
		renamed, err = s.tryRename(ctx, r)
		return err
	})
	return renamed, err
}

func (s *Service) tryRename(ctx context.Context, r Rename) (metadata.Object, error) {
	// Read the source before the destination. If the source is missing because a concurrent retry of this request
	// has moved it, the read of the destination is then sure to find the moved object.
	source, sourceErr := s.Stat(ctx, r.Source)
	destination, err := s.current(ctx, r.Source.Bucket, r.Key)
	if err != nil {
		return metadata.Object{}, err
	}
	if destination != nil && r.Token != "" && strings.HasPrefix(destination.Headers[renameAttribute], shortDigest(r.Token)) {
		if err = r.Authorize(*destination); err == nil && destination.Headers[renameAttribute] != r.receipt() {
			err = ErrTokenReused
		}
		return *destination, err
	}
	if sourceErr != nil {
		return source, sourceErr
	}
	if err := r.Authorize(source); err != nil {
		return source, err
	}
	if err := r.Check(source, destination); err != nil || source.Key == r.Key {
		return source, err
	}
	var guard metadata.Condition
	if r.GuardDestination {
		guard.Kind = metadata.IfAbsent
		if destination != nil {
			guard = metadata.Condition{Kind: metadata.IfETag, ETag: destination.ETag}
		}
	}
	o, err := s.move(ctx, source, Target{Bucket: source.Bucket, Key: r.Key}, guard, r.receipt())
	if errors.Is(err, metadata.ErrPrecondition) || errors.Is(err, metadata.ErrObjectNotFound) {
		err = metadata.ErrObjectChanged
	}
	return o, err
}

// current returns the object under a key, or nil if there is none.
func (s *Service) current(ctx context.Context, bucket, key string) (*metadata.Object, error) {
	o, err := s.cfg.Registry.Object(ctx, bucket, key)
	if errors.Is(err, metadata.ErrObjectNotFound) {
		return nil, nil
	}
	return &o, err
}

// receipt returns the value that marks an object as the result of this rename: the digests of the token and of the
// parameters. The value is stored in the object's header renameAttribute. receipt returns "" if there is no token.
func (r Rename) receipt() string {
	if r.Token == "" {
		return ""
	}
	return shortDigest(r.Token) + shortDigest(r.Parameters)
}

func shortDigest(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }
