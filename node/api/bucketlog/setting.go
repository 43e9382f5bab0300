package bucketlog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// ErrInvalidTarget reports a bucket or prefix that logs cannot be written to.
var ErrInvalidTarget = errors.New("invalid target for logging")

// maxPrefix leaves space in an object key for the rest of a log's name.
const maxPrefix = 512

// Target is the logging setting of a bucket. It is stored as JSON after metadata.SubscriptionForm.
type Target struct {
	Bucket string `json:"target_bucket"`
	Prefix string `json:"target_prefix"`
}

// Active reports whether a stored setting takes effect. One from an earlier release does not.
func Active(document []byte) bool {
	return len(document) > 0 && document[0] == metadata.SubscriptionForm
}

// Decode reads an active setting.
func Decode(document []byte) (t Target, err error) {
	if err := json.Unmarshal(document[1:], &t); err != nil {
		return t, fmt.Errorf("stored logging setting: %w", err)
	}
	return t, nil
}

// Enable stores the logging setting of a bucket. The caller must be allowed to write below the
// prefix, so that a permission on one bucket gives no way to write to the owner's other buckets.
func Enable(ctx context.Context, objects *object.Service, who policy.Subject, source metadata.BucketPermissions, t Target) error {
	if len(t.Prefix) > maxPrefix || !utf8.ValidString(t.Prefix) || strings.ContainsFunc(t.Prefix, unicode.IsControl) {
		return object.Refuse(ErrInvalidTarget, "The target prefix can have at most %d bytes of UTF-8, and no control characters", maxPrefix)
	}
	target, err := objects.BucketPermissions(ctx, t.Bucket)
	if err := checkTarget(source.Owner, t.Bucket, target.Bucket, err); err != nil {
		return err
	}
	if err := objects.CheckIndirectWrites(ctx, who, target, t.Prefix); errors.Is(err, object.ErrDenied) {
		return object.Refuse(object.ErrDenied, "To enable logging, you need s3:PutObject for every key with the target prefix")
	} else if err != nil {
		return err
	}
	text, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return objects.PutSetting(ctx, object.Setting{Bucket: source.Name, Name: metadata.SettingLogging, Document: append([]byte{metadata.SubscriptionForm}, text...)})
}

// checkTarget returns nil if a lookup found a bucket that can take the logs of an owner.
func checkTarget(owner, name string, target metadata.Bucket, lookup error) error {
	switch {
	case errors.Is(lookup, metadata.ErrBucketNotFound), lookup == nil && target.Owner != owner:
		return object.Refuse(ErrInvalidTarget, "The target bucket %.64q does not exist or has a different owner", name)
	case lookup == nil && target.Replica:
		return object.Refuse(ErrInvalidTarget, "The target bucket %q is a replica, so logs cannot be written to it", name)
	}
	return lookup
}
