package operator

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/provision"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// Provision applies a provisioning document, which declares buckets, users and
// similar items, or previews the changes if p.DryRun is set. If the document refers to files or environment
// variables, the request must include their contents. Provision never reads this node's files or environment.
func (o *Operator) Provision(ctx context.Context, p admin.Provisioning) (admin.Provisioned, error) {
	var plan *provision.Plan
	document, err := manifest.Parse(p.Document, manifest.Attachments{Files: p.Files, Variables: p.Env})
	if err == nil {
		plan, err = provision.Compile(document, o.open.IAM)
	}
	switch {
	case err != nil:
		return admin.Provisioned{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	case p.DryRun:
		return o.open.Provisioner.Preview(ctx, plan)
	}
	return o.open.Provisioner.Apply(ctx, plan)
}
