package manage

import (
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// bucketEndpoints binds the routes for buckets and what they contain.
func (o *Operator) bucketEndpoints() []admin.Binding {
	return []admin.Binding{
		admin.ListBuckets.Handle(o.serveBuckets),
		admin.CreateBucket.HandleChange(o.serveCreateBucket),
		admin.AddBucket.HandleChange(o.serveAddBucket),
		admin.DeleteBucket.HandleChange(o.DeleteBucket),
		admin.ListDomains.Handle(o.serveDomains),
		admin.UnbindDomain.HandleChange(o.UnbindDomain),
		admin.ShowVersioning.Handle(o.BucketVersioning),
		admin.SetVersioning.HandleChange(o.serveSetBucketVersioning),

		admin.ShowRestore.Handle(o.BucketRestore),
		admin.PlanRestore.Handle(o.servePlanRestore),
		admin.BeginRestore.Handle(o.serveBeginRestore),
		admin.AbortRestore.Handle(o.AbortRestore),

		admin.ListQuotas.Handle(o.serveListQuotas),
		admin.SetQuota.Handle(o.serveSetQuota),
		admin.RemoveQuota.HandleChange(o.serveRemoveQuota),

		admin.InspectObject.Handle(o.serveInspectObject),
		admin.ListUploads.Handle(o.serveUploads),
		admin.ShowUpload.Handle(func(ctx context.Context, q admin.UploadRef) (admin.UploadDetail, error) {
			return o.Upload(ctx, metadata.UploadRef(q))
		}),
		admin.AbortUpload.HandleChange(func(ctx context.Context, q admin.UploadRef) error { return o.AbortUpload(ctx, metadata.UploadRef(q)) }),
	}
}

func (o *Operator) serveBuckets(ctx context.Context, _ admin.None) (admin.BucketList, error) {
	buckets, err := o.Buckets(ctx)
	return admin.BucketList{Buckets: buckets}, err
}

func (o *Operator) serveCreateBucket(ctx context.Context, q admin.BucketQuery) error {
	return o.CreateBucket(ctx, admin.NewBucket{Name: q.Name, Owner: q.Owner, Download: q.Download})
}

func (o *Operator) serveAddBucket(ctx context.Context, b admin.NewBucket) error {
	admin.AuditDetail(ctx, "name", b.Name)
	admin.AuditDetail(ctx, "user", b.Owner)
	auditSwitch(ctx, "download", b.Download)
	auditSwitch(ctx, "versioning", b.Versioning)
	auditSwitch(ctx, "object_lock", b.ObjectLock)
	return o.CreateBucket(ctx, b)
}

func (o *Operator) servePlanRestore(ctx context.Context, q admin.RestorePlanQuery) (admin.RestorePlan, error) {
	after, err := hex.DecodeString(q.After)
	if err != nil {
		return admin.RestorePlan{}, fmt.Errorf("%w: after must be the field next of the previous page", admin.ErrInvalid)
	}
	req := admin.RestoreRequest{Bucket: q.Bucket, To: q.To, Prefix: q.Prefix, Inexact: q.Inexact}
	if err := req.Check(); err != nil {
		return admin.RestorePlan{}, err
	}
	plan, err := o.PlanRestore(ctx, req, string(after))
	plan.Next = hex.EncodeToString([]byte(plan.Next))
	return plan, err
}

func (o *Operator) serveBeginRestore(ctx context.Context, req admin.RestoreRequest) (admin.BucketRestore, error) {
	if err := req.Check(); err != nil {
		return admin.BucketRestore{}, err
	}
	admin.AuditDetail(ctx, "bucket", req.Bucket)
	admin.AuditDetail(ctx, "to", req.To.UTC().Format(time.RFC3339Nano))
	admin.AuditDetail(ctx, "prefix", req.Prefix)
	auditSwitch(ctx, "inexact", req.Inexact)
	return o.BeginRestore(ctx, req)
}

func (o *Operator) serveSetBucketVersioning(ctx context.Context, change admin.VersioningChange) error {
	switch {
	case change == admin.VersioningChange{Bucket: change.Bucket}:
		return fmt.Errorf("%w: give versioning, object_lock or default_retention", admin.ErrInvalid)
	case change.ObjectLock != nil && !*change.ObjectLock:
		return fmt.Errorf("%w: object lock cannot be disabled", admin.ErrInvalid)
	}
	admin.AuditDetail(ctx, "bucket", change.Bucket)
	admin.AuditDetail(ctx, "versioning", change.Versioning)
	auditSwitch(ctx, "object_lock", change.ObjectLock != nil)
	if change.DefaultRetention != nil {
		admin.AuditDetail(ctx, "default_retention", change.DefaultRetention.String())
	}
	return o.SetBucketVersioning(ctx, change)
}

func (o *Operator) serveDomains(ctx context.Context, _ admin.None) (admin.DomainList, error) {
	domains, err := o.Domains(ctx)
	return admin.DomainList{Domains: domains}, err
}

func (o *Operator) serveInspectObject(ctx context.Context, q admin.ObjectQuery) (admin.ObjectReport, error) {
	report, err := o.InspectVersion(ctx, q.Bucket, q.Key, metadata.VersionID(q.VersionID))
	if err == nil {
		report.Assess()
	}
	return report, err
}

func (o *Operator) serveListQuotas(ctx context.Context, _ admin.None) (admin.QuotaList, error) {
	quotas, err := o.Quotas(ctx)
	return admin.QuotaList{Quotas: quotas}, err
}

func (o *Operator) serveSetQuota(ctx context.Context, c admin.QuotaChange) (admin.QuotaStatus, error) {
	invalid := func(limit *int64) bool { return limit != nil && (*limit < 0 || *limit > metadata.MaxQuota) }
	switch {
	case (c.Bucket == "") == (c.User == ""):
		return admin.QuotaStatus{}, fmt.Errorf("%w: give either one bucket or one user", admin.ErrInvalid)
	case c.Bytes == nil && c.Objects == nil:
		return admin.QuotaStatus{}, fmt.Errorf("%w: give bytes, objects or both", admin.ErrInvalid)
	case invalid(c.Bytes) || invalid(c.Objects):
		return admin.QuotaStatus{}, fmt.Errorf("%w: bytes and objects must be whole numbers from 0 (no limit) to %d", admin.ErrInvalid, int64(metadata.MaxQuota))
	}
	return o.SetQuota(ctx, c)
}

func (o *Operator) serveRemoveQuota(ctx context.Context, s admin.QuotaSubject) error {
	_, err := o.serveSetQuota(ctx, admin.QuotaChange{QuotaSubject: s, Bytes: new(int64), Objects: new(int64)})
	return err
}

func (o *Operator) serveUploads(ctx context.Context, q admin.UploadQuery) (admin.UploadList, error) {
	if _, err := layout.ParseUploadID(q.AfterID); err != nil && q.AfterID != "" {
		return admin.UploadList{}, err
	}
	if q.Bucket == "" && q.AfterKey != "" {
		return admin.UploadList{}, fmt.Errorf("%w: after_key needs a bucket", admin.ErrInvalid)
	}
	return o.Uploads(ctx, q)
}
