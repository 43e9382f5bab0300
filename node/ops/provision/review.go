package provision

import (
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// review checks policies and keys against the cluster version, and collects their likely mistakes.
type review struct {
	registry Registry // nil while the document is compiled
	warnings *[]string
}

func (r review) require(v metadata.Version) error {
	if r.registry == nil {
		return nil
	}
	return r.registry.Require(v)
}

// warn records each warning once, because an item is merged again after a race.
func (r review) warn(kind string, it manifest.Item, warnings ...string) {
	for _, w := range warnings {
		if w = fmt.Sprintf("line %d: %s %q: %s", it.Line, kind, it.Name, w); !slices.Contains(*r.warnings, w) {
			*r.warnings = append(*r.warnings, w)
		}
	}
}

func (r review) bucketPolicy(bucket manifest.Item, stored []byte) {
	if len(stored) == 0 {
		return
	}
	if p, err := (s3.Settings{}).Policy(stored); err == nil {
		r.warn("policy of bucket", bucket, p.Warnings()...)
	}
}

// check warns about a key that cannot work, and refuses a scope that some nodes cannot read.
func (p *keyPlan) check(e *edit) error {
	e.review.warn("key", p.Item, iam.KeySpec{Prefix: p.Prefix, Scope: p.Scope}.Warnings()...)
	switch {
	case p.Bucket == "", e.state[bucketID(p.Bucket)].Item != nil:
	case e.review.registry == nil:
		e.review.warn("key", p.Item, fmt.Sprintf("the bucket %q is not listed under buckets; check its name", p.Bucket))
	default:
		e.review.warn("key", p.Item, fmt.Sprintf("the bucket %q does not exist; check its name, or add it under buckets", p.Bucket))
	}
	return iam.CheckVersion(p.Scope, e.review.require)
}
