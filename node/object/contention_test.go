package object_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// contendedRegistry calls compete after each lookup of an object.
type contendedRegistry struct {
	*metadatatest.Registry
	compete func() error
}

func (r contendedRegistry) ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error) {
	o, err := r.Registry.ObjectVersion(ctx, bucket, key, id)
	return o, errors.Join(err, r.compete())
}

// contender makes one request for an object that others replace.
type contender struct {
	*object.Service
	target    object.Target
	condition func(metadata.Object) error
}

func (c contender) source(ctx context.Context) (metadata.Object, error) {
	o, err := c.Stat(ctx, c.target)
	return o, errors.Join(err, c.condition(o))
}

func errorOf[T any](_ T, err error) error { return err }

var contendedOperations = map[string]func(context.Context, contender) error{
	"tags": func(ctx context.Context, c contender) error {
		return errorOf(c.PutTags(ctx, c.target, metadata.Tags{"a": "b"}))
	},
	"copy": func(ctx context.Context, c contender) error {
		return errorOf(c.Copy(ctx, object.Copy{Bucket: "bucket", Key: "new", Source: c.source}))
	},
	"move": func(ctx context.Context, c contender) error {
		return errorOf(c.Move(ctx, object.Target{Bucket: "bucket", Key: "new"}, metadata.Condition{}, c.source))
	},
	"rename": func(ctx context.Context, c contender) error {
		check := func(metadata.Object, *metadata.Object) error { return nil }
		return errorOf(c.Rename(ctx, object.Rename{Source: c.target, Key: "new", Authorize: c.condition, Check: check}))
	},
	"delete": func(ctx context.Context, c contender) error {
		return errorOf(c.Delete(ctx, object.Delete{Target: object.Target{Bucket: "bucket", Key: "key"}, If: c.condition}))
	},
	"batch delete": func(ctx context.Context, c contender) error {
		deletes := []object.Delete{{Target: object.Target{Bucket: "bucket", Key: "other"}}, {Target: c.target, If: c.condition}}
		_, errs := c.DeleteMany(ctx, len(deletes), func(i int) (object.Delete, error) { return deletes[i], nil })
		return errors.Join(errs...)
	},
}

func TestOperationsOutlastContention(t *testing.T) {
	for operation, run := range contendedOperations {
		for name, tc := range map[string]struct {
			lasts                 time.Duration
			permission, condition error // after five seconds
			want                  error
		}{
			"ends":            {lasts: 10 * time.Second},
			"continues":       {lasts: time.Minute, want: metadata.ErrObjectChanged},
			"revoked":         {lasts: 10 * time.Second, permission: object.ErrDenied, want: object.ErrDenied},
			"condition fails": {lasts: 10 * time.Second, condition: metadata.ErrPrecondition, want: metadata.ErrPrecondition},
		} {
			if operation == "tags" && tc.condition != nil {
				continue
			}
			synctest.Test(t, func(t *testing.T) {
				b, began := newACLBench(t, metadata.Known), time.Now()
				later := func(err error) error {
					if time.Since(began) < 5*time.Second {
						return nil
					}
					return err
				}
				target := b.target("")
				compete := func() error {
					if time.Since(began) > tc.lasts {
						return nil
					}
					target.Judge.Effort = policy.Effort{} // as a costly policy would
					return b.put(false)
				}
				ctx := target.Judge.Guard(t.Context(), func(context.Context) error {
					if target.Judge.Effort != *policy.NewEffort() {
						return object.ErrTooCostly
					}
					return later(tc.permission)
				})
				service := object.New(object.Config{Registry: contendedRegistry{b.registry, compete}, Now: time.Now})
				err := run(ctx, contender{service, target, func(metadata.Object) error { return later(tc.condition) }})
				if !errors.Is(err, tc.want) {
					t.Errorf("%s, %s: %v, want %v", operation, name, err, tc.want)
				}
			})
		}
	}
}
