package configured

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
)

// NamingRegistry wraps the registry and adds a check of bucket names. The client APIs refuse a bucket name that is
// a host name bound to another user's bucket. NamingRegistry applies the same rule to buckets that are created
// through the admin API, the settings or a provisioning document.
type NamingRegistry struct {
	*metadata.Raft
	Hosts object.Hosts
}

// CheckBucketName returns an error if the name of the new bucket b is a host name that is bound to a bucket of
// another user.
func (r NamingRegistry) CheckBucketName(ctx context.Context, b metadata.Bucket) error {
	bound, err := object.New(object.Config{Registry: r.Raft, Hosts: r.Hosts}).NameIsBound(ctx, b)
	if bound {
		return fmt.Errorf(`%w: %q is a host name that is bound to a bucket of another user; choose another name, or see "partctl domain unbind --help"`, admin.ErrRefused, b.Name)
	}
	return err
}
