package manage

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/publish"
	"github.com/partstore/partstore/node/peer/calls"
)

// ShowWebsiteEndpoint serves admin.ShowWebsite.
func (o *Operator) ShowWebsiteEndpoint() admin.Binding { return admin.ShowWebsite.Handle(o.website) }

// PublishWebsiteEndpoint serves admin.PublishWebsite.
func (o *Operator) PublishWebsiteEndpoint() admin.Binding {
	return admin.PublishWebsite.Handle(func(ctx context.Context, c admin.WebsiteChange) (admin.Website, error) {
		admin.AuditDetail(ctx, "bucket", c.Bucket)
		if err := o.publish(ctx, c); err != nil {
			return admin.Website{}, err
		}
		return o.website(ctx, c.Bucket)
	})
}

// UnpublishWebsiteEndpoint serves admin.UnpublishWebsite.
func (o *Operator) UnpublishWebsiteEndpoint() admin.Binding {
	return admin.UnpublishWebsite.Handle(func(ctx context.Context, bucket string) (admin.Website, error) {
		if err := o.unpublish(ctx, bucket); err != nil {
			return admin.Website{}, err
		}
		return o.website(ctx, bucket)
	})
}

// websiteSettings are the stored settings that publishing depends on.
type websiteSettings struct{ website, policy, publicAccess []byte }

func (o *Operator) websiteSettings(ctx context.Context, bucket string) (s websiteSettings, err error) {
	if !o.ServesClients() {
		return s, calls.ErrStarting
	}
	if err := checkBucketArgument(bucket); err != nil {
		return s, err
	}
	if _, err := o.Registry.Bucket(ctx, bucket); err != nil {
		return s, err
	}
	for name, document := range map[metadata.Setting]*[]byte{
		metadata.SettingWebsite: &s.website, metadata.SettingPolicy: &s.policy, metadata.SettingPublicAccess: &s.publicAccess,
	} {
		if *document, err = o.Registry.Setting(ctx, bucket, name); err != nil {
			return s, err
		}
	}
	return s, nil
}

func (o *Operator) website(ctx context.Context, bucket string) (w admin.Website, err error) {
	s, err := o.websiteSettings(ctx, bucket)
	if err != nil {
		return w, err
	}
	site, err := publish.Read(s.website)
	if err != nil {
		return w, err
	}
	w = admin.Website{
		Bucket: bucket, Enabled: len(s.website) > 0,
		Index: site.Index, Error: site.Error, SPA: site.SPA, Rules: len(site.Rules), RedirectAll: site.RedirectAll,
	}
	w.URL = o.WebsiteURL(bucket)
	if len(s.policy) == 0 || object.ReadPublicAccess(s.publicAccess).RestrictPolicies {
		return w, nil
	}
	p, err := o.Objects.NewJudge(ctx).Settings.Policy(s.policy)
	w.Public = p.Public()
	return w, err
}

// publish validates both settings first, and writes the policy last, so that a refusal makes nothing public.
func (o *Operator) publish(ctx context.Context, c admin.WebsiteChange) error {
	s, err := o.websiteSettings(ctx, c.Bucket)
	if err != nil {
		return err
	}
	if err := o.Registry.Require(metadata.Version8); err != nil {
		return err
	}
	was, err := publish.Read(s.website)
	if err != nil {
		return err
	}
	site := publish.Site{Index: *cmp.Or(c.Index, &was.Index), Error: *cmp.Or(c.Error, &was.Error), SPA: *cmp.Or(c.SPA, &was.SPA)}
	document, err := site.Encode(was.Rules)
	if err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	granted, err := publish.Grant(s.policy, c.Bucket)
	if err = cmp.Or(publish.CheckPublicAccess(s.publicAccess), err); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	if err := o.replaceSetting(ctx, c.Bucket, metadata.SettingWebsite, s.website, document); err != nil {
		return err
	}
	return o.replaceSetting(ctx, c.Bucket, metadata.SettingPolicy, s.policy, granted)
}

func (o *Operator) unpublish(ctx context.Context, bucket string) error {
	s, err := o.websiteSettings(ctx, bucket)
	if err != nil {
		return err
	}
	revoked, err := publish.Revoke(s.policy)
	if err != nil {
		return fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	if err := o.replaceSetting(ctx, bucket, metadata.SettingPolicy, s.policy, revoked); err != nil {
		return err
	}
	return o.replaceSetting(ctx, bucket, metadata.SettingWebsite, s.website, nil)
}

// replaceSetting compares just before it writes, because settings have no conditional write.
func (o *Operator) replaceSetting(ctx context.Context, bucket string, name metadata.Setting, was, document []byte) error {
	switch current, err := o.Registry.Setting(ctx, bucket, name); {
	case err != nil, bytes.Equal(current, document):
		return err
	case !bytes.Equal(current, was):
		return fmt.Errorf("%w: the %s of the bucket was changed at the same time; try again", admin.ErrRefused, name)
	}
	return o.Registry.ChangeSetting(ctx, bucket, name, document)
}
