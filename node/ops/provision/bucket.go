package provision

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

func bucketID(name string) metadata.ProvisionID {
	return metadata.ProvisionID{Kind: metadata.ProvisionBucket, Name: name}
}

// bucketPlan is a bucket of the document, with its settings in their stored form.
type bucketPlan struct {
	manifest.Bucket
	owner        metadata.ProvisionID
	policyField  string // that sets the policy; "" if it is left alone
	policy, cors []byte
	public       bool
	retention    *metadata.DefaultRetention // nil if it is left alone
}

func (c *compiler) bucket(b manifest.Bucket) (item, error) {
	p := &bucketPlan{Bucket: b, owner: userID(cmp.Or(b.Owner, iam.RootID))}
	it := item{Item: b.Item, id: bucketID(b.Name), source: withoutSettings(b), needs: []metadata.ProvisionID{p.owner}, merge: p.merge}
	if m := encryptionOf(b); m != nil && m.IsKMS() {
		it.encryptionNeeds = metadata.Version9
	} else if m != nil && m.Encrypts() {
		it.encryptionNeeds = metadata.Version8
	}
	if !iam.IsBucketName(b.Name) {
		return it, errors.New("invalid bucket name: use 3 to 63 lowercase letters, digits, dots and hyphens, with a letter or digit at each end")
	}
	return it, cmp.Or(p.encodeRetention(), checkQuota(b.Quota), p.encodeSettings())
}

// withoutSettings clears the fields that are items of their own. Whether there is a website also decides the policy.
func withoutSettings(b manifest.Bucket) manifest.Bucket {
	b.Lifecycle, b.Encryption, b.KMSKey, b.Notifications, b.Replication = nil, nil, nil, nil, nil
	if b.Website != nil {
		b.Website = &manifest.Website{Enabled: b.Website.Enabled}
	}
	return b
}

func (p *bucketPlan) encodeRetention() error {
	r := p.DefaultRetention
	if r == nil {
		return nil
	}
	p.retention = &metadata.DefaultRetention{Days: r.Days, Years: r.Years}
	if r.Compliance {
		p.retention.Mode = metadata.Compliance
	} else if *r != (manifest.Retention{}) {
		p.retention.Mode = metadata.Governance
	}
	if !p.retention.Valid() {
		return fmt.Errorf("default_retention: the period can be at most %d days or %d years", metadata.MaxRetentionDays, metadata.MaxRetentionYears)
	}
	return nil
}

func (p *bucketPlan) encodeSettings() (err error) {
	if p.CORSOrigins != nil {
		if p.cors, err = s3.OriginsCORS(*p.CORSOrigins); err != nil {
			return fmt.Errorf("cors_origins: %w", err)
		}
	}
	if p.CORS != nil && len(*p.CORS) > 0 {
		if p.cors, err = s3.StoredCORS(*p.CORS); err != nil {
			return fmt.Errorf("cors: %w", withoutCode(err))
		}
	}
	switch {
	case p.Policy != nil:
		p.policyField = "policy"
		p.policy, err = s3.StoredPolicy(p.Name, p.Policy)
	case p.PublicRead != nil:
		p.policyField = "public_read"
		p.policy, err = s3.PublicReadPolicy(p.Name, *p.PublicRead)
	}
	if err == nil && p.policy != nil {
		parsed, parseErr := s3.Settings{}.Policy(p.policy)
		p.public, err = parsed.Public(), parseErr
	}
	if err != nil {
		return fmt.Errorf("%s: %w", p.policyField, err)
	}
	return nil
}

func (p *bucketPlan) merge(e *edit) (metadata.ProvisionItem, error) {
	row, exists := current(e, e.id, metadata.BucketSettings{Bucket: metadata.Bucket{Name: p.Name, Owner: p.owner.Name, Created: e.now}})
	if owner, _ := current(e, p.owner, metadata.User{}); !exists && owner.Restricted {
		return nil, fmt.Errorf("user %q is restricted and cannot own a bucket; remove owner, and grant access with a policy", owner.ID)
	}
	if p.Owner == "" && row.Owner != p.owner.Name {
		return nil, fmt.Errorf("the bucket exists and belongs to %q; to use it, set its owner to that user", row.Owner)
	}
	if row.Owner != p.owner.Name {
		return nil, fmt.Errorf("the bucket belongs to %q, not to %q, and its owner cannot change", row.Owner, p.owner.Name)
	}
	if err := p.mergePolicy(e, &row); err != nil {
		return nil, err
	}
	if p.CORSOrigins != nil && e.differs("cors_origins", !bytes.Equal(row.CORS, p.cors)) {
		row.CORS = p.cors
	}
	if p.CORS != nil && e.differs("cors", !bytes.Equal(row.CORS, p.cors)) {
		row.CORS = p.cors
	}
	if p.ACLs != nil && e.differs("acls", metadata.ReadOwnership(row.Ownership).EnablesACLs() != *p.ACLs) {
		if row.Ownership = nil; *p.ACLs {
			row.Ownership = metadata.ObjectWriter.Document()
		}
	}
	setQuota(e, &row.Quota, p.Quota)
	return &row, p.mergeVersioning(e, &row.Bucket)
}

func (p *bucketPlan) mergePolicy(e *edit, row *metadata.BucketSettings) error {
	e.review.bucketPolicy(p.Item, p.policy)
	want := row.Policy
	if p.policyField != "" {
		want = p.policy
	}
	want, err := p.websitePolicy(e, want, row.PublicAccess)
	if err != nil || !e.differs(cmp.Or(p.policyField, "website"), !samePolicy(row.Policy, want)) {
		return err
	}
	if len(p.Policy) > 0 && len(row.Policy) > 0 { // a mistake must not replace a working policy
		if err := policy.CheckNew(p.Policy, p.Name); err != nil && policy.CheckNew(row.Policy[1:], p.Name) == nil {
			return fmt.Errorf("policy: %w", err)
		}
	}
	if p.public && object.ReadPublicAccess(row.PublicAccess).BlockPolicies {
		return errors.New("the bucket has Block Public Access enabled, so a public policy is not allowed")
	}
	row.Policy = want
	return nil
}

func (p *bucketPlan) mergeVersioning(e *edit, row *metadata.Bucket) error {
	if p.ObjectLock != nil && !*p.ObjectLock && row.ObjectLock {
		return errors.New("the bucket has object lock, which cannot be disabled")
	}
	set(e, "object_lock", &row.ObjectLock, p.ObjectLock)
	set(e, "default_retention", &row.DefaultRetention, p.retention)
	state := row.Versioning
	switch disable := p.Versioning != nil && !*p.Versioning; {
	case disable && row.ObjectLock:
		return errors.New("the bucket has object lock, so versioning cannot be suspended")
	case disable && state == metadata.VersioningEnabled:
		state = metadata.VersioningSuspended
	case !disable && (p.Versioning != nil || row.ObjectLock):
		state = metadata.VersioningEnabled
	}
	if state != row.Versioning && row.Restoring {
		return errors.New("the bucket is being restored; change its versioning afterwards")
	}
	set(e, "versioning", &row.Versioning, &state)
	return nil
}

// samePolicy compares stored bucket policies, whose first byte is their format.
func samePolicy(a, b []byte) bool {
	if len(a) == 0 || len(b) == 0 {
		return len(a) == len(b)
	}
	return a[0] == b[0] && sameJSON(a[1:], b[1:])
}
