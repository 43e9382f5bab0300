package configured

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/grants"
	"github.com/partstore/partstore/node/object"
)

// NamingRegistry wraps the registry and adds a check of bucket names. A host name such as files.example.com can be
// bound to a bucket, so that requests for that host go to the bucket. In the client APIs, only the owner of that
// bucket may then create a bucket named files.example.com. NamingRegistry applies the same rule to buckets that
// are created through the admin API or from the node's settings.
type NamingRegistry struct {
	grants.Registry
	Hosts func() object.Hosts
}

// CheckBucketName returns an error if the name of the new bucket b is a host name that is bound to a bucket of
// another user.
func (r NamingRegistry) CheckBucketName(ctx context.Context, b metadata.Bucket) error {
	bound, err := object.New(object.Config{Registry: r.Raft, Hosts: r.Hosts()}).NameIsBound(ctx, b)
	if bound {
		return fmt.Errorf(`%w: %q is a host name that is bound to a bucket of another user; choose another name, or see "partctl domain unbind --help"`, admin.ErrRefused, b.Name)
	}
	return err
}
