package kmsgrants

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// scopedKey is a working access key with a scope.
type scopedKey struct {
	id  string
	who *policy.Subject
}

// scopeIndex finds the access keys whose scopes include a bucket.
type scopeIndex struct {
	byBucket map[string][]scopedKey // that the scope names
	byUser   map[string][]scopedKey // for scopes that select buckets with a pattern
}

func indexScopes(keys map[string]metadata.AccessKey, now time.Time) scopeIndex {
	x := scopeIndex{map[string][]scopedKey{}, map[string][]scopedKey{}}
	for _, id := range slices.Sorted(maps.Keys(keys)) {
		k := keys[id]
		expired := !k.Expires.IsZero() && k.Expires.Before(now)
		if k.Scope == nil || k.Disabled || expired {
			continue
		}
		if scope, err := policy.ParseIdentity(k.Scope); err == nil {
			x.add(scopedKey{id, &policy.Subject{User: k.User, Identity: &policy.Identity{Scope: scope}}})
		}
	}
	return x
}

func (x scopeIndex) add(k scopedKey) {
	for _, s := range k.who.Identity.Scope {
		if !s.Allow {
			continue
		}
		for _, resource := range s.Resources {
			bucket, _, ofObjects := strings.Cut(resource, "/")
			if s.Beyond || strings.ContainsAny(bucket, "*?$") {
				x.byUser[k.who.User] = append(x.byUser[k.who.User], k)
			} else if ofObjects {
				x.byBucket[bucket] = append(x.byBucket[bucket], k)
			}
		}
	}
}

// keysFor returns the keys that are meant for a bucket, some of them repeatedly. A pattern counts only for the
// owner, because a scope grants nothing.
func (x scopeIndex) keysFor(b metadata.Bucket) []scopedKey {
	keys := slices.Clone(x.byBucket[b.Name])
	for _, k := range x.byUser[b.Owner] {
		if k.who.Sees(policy.NewEffort(), b.Name, true) {
			return append(keys, k) // one grant serves all keys of a user
		}
	}
	return keys
}
