package s3

import (
	"cmp"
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
		"List the keys and versions below this name, and delete them without this header.")

// checkForcedDelete refuses a delete that asks to remove the keys below its name too, if there are any. Many
// applications set the header on every delete, so it is otherwise an ordinary delete.
func (c *call) checkForcedDelete(ctx context.Context, key string) error {
	if forced, err := c.forcesDelete(); err != nil || !forced {
		return err
	}
	found, err := c.seesKeysBelow(ctx, key)
	if err == nil && found {
		return errForcedDelete
	}
	return err
}

func (c *call) forcesDelete() (bool, error) {
	forced, err := strconv.ParseBool(cmp.Or(c.r.Header.Get(forceDeleteHeader), "false"))
	if err != nil {
		return false, object.Refuse(signature.InvalidArgument, "The header x-minio-force-delete must be true or false")
	}
	return forced, nil
}

// seesKeysBelow reports whether a listing would show the caller a key or version in the folder that key names.
func (c *call) seesKeysBelow(ctx context.Context, key string) (bool, error) {
	// The marker leaves out the object itself, if its key ends with a slash.
	q := metadata.ListQuery{Prefix: strings.TrimSuffix(key, "/") + "/", Marker: key, Limit: 1}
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
