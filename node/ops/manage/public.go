package manage

import (
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/publish"
)

// ShowPublicEndpoint serves admin.ShowPublic.
func (o *Operator) ShowPublicEndpoint() admin.Binding {
	return admin.ShowPublic.Handle(func(ctx context.Context, bucket string) (admin.PublicAccess, error) {
		return o.editPublic(ctx, bucket, nil)
	})
}

// GrantPublicEndpoint serves admin.GrantPublic.
func (o *Operator) GrantPublicEndpoint() admin.Binding {
	return admin.GrantPublic.Handle(func(ctx context.Context, g admin.PublicGrant) (admin.PublicAccess, error) {
		admin.AuditDetail(ctx, "bucket", g.Bucket)
		admin.AuditDetail(ctx, "prefix", g.Prefix)
		if g.Unblock {
			admin.AuditDetail(ctx, "unblock", "true")
		}
		return o.editPublic(ctx, g.Bucket, func(b *metadata.BucketSettings) (err error) {
			if publish.CheckPublicAccess(b.PublicAccess) != nil {
				if !g.Unblock {
					return fmt.Errorf("%w: Block Public Access is enabled on this bucket; to turn it off for policies, add --unblock", admin.ErrRefused)
				}
				block := object.ReadPublicAccess(b.PublicAccess)
				block.BlockPolicies, block.RestrictPolicies = false, false
				b.PublicAccess = block.Document()
			}
			if b.Policy, err = publish.AllowDownloads(b.Policy, b.Name, g.Prefix); err != nil {
				return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
			}
			return nil
		})
	})
}

// RemovePublicEndpoint serves admin.RemovePublic.
func (o *Operator) RemovePublicEndpoint() admin.Binding {
	return admin.RemovePublic.Handle(func(ctx context.Context, q admin.PublicRemoval) (admin.PublicAccess, error) {
		if q.Block && q.Prefix != "" {
			return admin.PublicAccess{}, fmt.Errorf("%w: Block Public Access applies to the whole bucket, so it cannot be combined with a prefix", admin.ErrInvalid)
		}
		admin.AuditDetail(ctx, "prefix", q.Prefix)
		return o.editPublic(ctx, q.Bucket, func(b *metadata.BucketSettings) (err error) {
			prefixes := publish.Downloads(b.Policy, b.Name)
			if q.Prefix != "" {
				if !slices.Contains(prefixes, q.Prefix) {
					return fmt.Errorf("%w: the bucket has no public prefix %.100q; see \"partctl bucket public show %s\"", admin.ErrNotFound, q.Prefix, b.Name)
				}
				prefixes = []string{q.Prefix}
			}
			if q.Block {
				b.PublicAccess = object.PublicAccess{BlockACLs: true, IgnoreACLs: true, BlockPolicies: true, RestrictPolicies: true}.Document()
			}
			b.Policy, err = publish.EndDownloads(b.Policy, b.Name, prefixes)
			return err
		})
	})
}

// editPublic changes the policy and Block Public Access in one step, unless edit is nil, and describes the result.
func (o *Operator) editPublic(ctx context.Context, bucket string, edit func(*metadata.BucketSettings) error) (p admin.PublicAccess, _ error) {
	err := o.editBucket(ctx, bucket, metadata.SettingACL, func(e bucketEdit) (item metadata.ProvisionItem, err error) {
		if edit != nil {
			item, err = e.bucket, edit(e.bucket)
		}
		if err == nil {
			p, err = describePublic(o.Objects.NewJudge(ctx), e.bucket, e.setting.Document)
		}
		return item, err
	})
	return p, err
}

func describePublic(authorizer *object.Judge, b *metadata.BucketSettings, acl []byte) (admin.PublicAccess, error) {
	block := object.ReadPublicAccess(b.PublicAccess)
	p := admin.PublicAccess{Bucket: b.Name, Prefixes: publish.Downloads(b.Policy, b.Name), Ignored: block.RestrictPolicies}
	for name, enabled := range map[string]bool{
		"BlockPublicAcls": block.BlockACLs, "IgnorePublicAcls": block.IgnoreACLs, "BlockPublicPolicy": block.BlockPolicies, "RestrictPublicBuckets": block.RestrictPolicies,
	} {
		if enabled {
			p.Blocked = append(p.Blocked, name)
		}
	}
	slices.Sort(p.Blocked)
	if !block.IgnoreACLs {
		grants, err := authorizer.ACL(acl)
		if err != nil {
			return p, err
		}
		p.BucketACL = slices.ContainsFunc(grants, func(g object.Grant) bool { return g.User == policy.Everybody })
		p.ObjectACLs = metadata.ReadOwnership(b.Ownership).EnablesACLs()
	}
	if block.RestrictPolicies {
		return p, nil
	}
	others, err := publish.EndDownloads(b.Policy, b.Name, p.Prefixes)
	if err != nil {
		return p, err
	}
	if p.Website = publish.Granted(others); p.Website {
		others, err = publish.Revoke(others)
	}
	if err != nil || len(others) == 0 {
		return p, err
	}
	policy, err := authorizer.Settings.Policy(others)
	p.OtherPolicy = policy.Public()
	return p, err
}
