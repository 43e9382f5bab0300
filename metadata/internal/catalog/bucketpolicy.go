package catalog

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// createBucketWithPolicy creates a bucket and its policy in one step, so that no reader and no
// crash finds the bucket without the policy. It leaves an existing bucket unchanged.
type createBucketWithPolicy struct {
	createBucket
	Policy []byte
}

func (*createBucketWithPolicy) kind() commandKind { return kindCreateBucketWithPolicy }
func (x *createBucketWithPolicy) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Bucket.codeBare(c)
	c.Bytes(&x.Policy, MaxSettingSize)
	x.Bucket.codeTail(c)
}

func (x *createBucketWithPolicy) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		if len(x.Policy) == 0 {
			return refuse(ErrInvalid), nil
		}
		if res, err := x.create(m); err != nil || res.Err() != nil {
			return res, err
		}
		return Result{}, m.put(settingKey(x.Bucket.Name, SettingPolicy), codeSetting(&x.Policy))
	})
}

// CreateBucketWithPolicy creates a bucket that has a policy from the start. Below Version7 this
// takes two commands, and an error may leave the bucket without the policy.
func (r *Catalog) CreateBucketWithPolicy(ctx context.Context, b Bucket, policy []byte) error {
	_, err := r.propose(ctx, &createBucketWithPolicy{createBucket{Request: layout.NewRequestID(), Bucket: b}, policy})
	if !errors.Is(err, ErrNotYet) || !r.replica.Knows(Version2) {
		return err
	}
	if err := r.CreateBucket(ctx, b); err != nil {
		return err
	}
	return r.ChangeSetting(ctx, b.Name, SettingPolicy, policy)
}
