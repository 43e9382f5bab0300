package s3

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

var errForcedDelete = object.Refuse(signature.NotImplemented,
	"A forced delete (x-minio-force-delete) of a prefix is not supported, and nothing was deleted. "+
		"List the keys and versions below this name, and delete them with DeleteObjects.")

// checkForcedDelete refuses a delete that asks to remove the keys below its name too, if there are any. Many
// applications set the header on every delete, so it is otherwise an ordinary delete.
func (c *call) checkForcedDelete(ctx context.Context) error {
	value := c.r.Header.Get(forceDeleteHeader)
	if value == "" {
		return nil
	}
	forced, err := strconv.ParseBool(value)
	if err != nil {
		return object.Refuse(signature.InvalidArgument, "The header x-minio-force-delete must be true or false")
	}
	if !forced {
		return nil
	}
	found, err := c.seesKeysBelow(ctx)
	if err == nil && found {
		return errForcedDelete
	}
	return err
}

// seesKeysBelow reports whether a listing would show the caller a key or version in the folder that the request names.
func (c *call) seesKeysBelow(ctx context.Context) (bool, error) {
	// The marker leaves out the object itself, if its key ends with a slash.
	q := metadata.ListQuery{Prefix: strings.TrimSuffix(c.addr.key, "/") + "/", Marker: c.addr.key, Limit: 1}
	switch allowed, err := c.mayListFolder(ctx, policy.ListVersions, q.Prefix); {
	case err != nil:
		return false, err
	case allowed:
		page, err := c.Objects.ListVersions(ctx, c.bucket.Name, metadata.VersionQuery{ListQuery: q})
		return len(page.Versions) > 0, err
	}
	if allowed, err := c.mayListFolder(ctx, policy.ListObjects, q.Prefix); err != nil || !allowed {
		return false, err
	}
	page, err := c.Registry.Objects(ctx, c.bucket.Name, q)
	return len(page.Objects) > 0, err
}

// mayListFolder reports whether the caller may list a prefix, with or without a delimiter. It uses its own Judge,
// because the request does not need that permission, and its log must not show this decision.
func (c *call) mayListFolder(ctx context.Context, list policy.Action, prefix string) (bool, error) {
	for _, delimiter := range []string{"", "/"} {
		who, op := c.subject(), c.newOperation()
		op.Set(policy.KeyPrefix, prefix)
		op.Set(policy.KeyDelimiter, delimiter)
		who.Values = op
		if err := c.Objects.NewJudge(ctx).Check(who, list.Need(), c.bucket, prefix); !errors.Is(err, object.ErrDenied) {
			return err == nil, err
		}
	}
	return false, nil
}
