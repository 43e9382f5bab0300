package object

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/auth/iam"
)

// ErrAmbiguousHost wraps ErrInvalid. It reports a request whose host name and path name different buckets.
var ErrAmbiguousHost = fmt.Errorf("%w: the host and the path name different buckets", ErrInvalid)

// CheckStrayHost refuses a write or delete that was read in path style, although its host begins with another bucket
// of the caller. Such a client probably uses virtual-hosted style, and means the first segment of the path as part of
// the key. host must be outside the base domains, and bucket is the one in the path.
//
// Only the caller's own buckets count. Otherwise anyone could block all writes, with a bucket that is named after the
// server. For the same reason, a bucket that a restricted user has created counts as that user's, although root owns it.
func (s *Service) CheckStrayHost(caller *iam.Credential, host, bucket string) error {
	if caller == nil || !front.ValidDomain(host) || slices.Contains(s.Hosts().Own, host) {
		return nil
	}
	for i, c := range host { // a bucket name can have dots, so it may end at any of them
		name := host[:i]
		if c != '.' || name == bucket || !iam.IsBucketName(name) {
			continue
		}
		b, err := s.cfg.Registry.LocalBucketPermissions(name)
		if unlessNoBucket(err) != nil {
			return err
		}
		if err == nil && cmp.Or(b.Creator, b.Owner) == caller.Owner {
			return Refuse(ErrAmbiguousHost, "The host name begins with your bucket %s, but the path names the bucket %.63s. "+
				"Add the server's own name to base_domains: %s if the host name means the bucket, or else %s.", name, bucket, host[i+1:], host)
		}
	}
	return nil
}
