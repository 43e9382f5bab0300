package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/target"
)

// Targets lists the targets by name.
func (o *Operator) Targets(ctx context.Context) (list []admin.Target, _ error) {
	targets, err := o.Registry.Targets(ctx)
	if err != nil {
		return nil, err
	}
	usedBy, err := o.targetUse()
	for _, t := range targets {
		list = append(list, o.describeTarget(t, usedBy[t.Name]))
	}
	return list, err
}

// targetUse returns the buckets that use each target, from the local rows.
func (o *Operator) targetUse() (map[string][]string, error) {
	usedBy := map[string][]string{}
	consumers, err := o.Registry.Consumers()
	if err != nil {
		return nil, err
	}
	for _, c := range consumers {
		usedBy[c.Target] = append(usedBy[c.Target], c.Bucket)
	}
	migrations, err := o.Registry.Migrations()
	if err != nil {
		return nil, err
	}
	for _, m := range migrations {
		if m.State != metadata.MigrationFinished {
			usedBy[m.Target] = append(usedBy[m.Target], m.Bucket)
		}
	}
	for name, buckets := range usedBy {
		usedBy[name] = slices.Compact(slices.Sorted(slices.Values(buckets)))
	}
	return usedBy, nil
}

func (o *Operator) describeTarget(t metadata.Target, usedBy []string) admin.Target {
	described := admin.Target{
		Name: t.Name, Type: string(t.Type), URL: target.PublicURL(t), ARN: "arn:minio:sqs::" + t.Name + ":" + string(t.Type),
		Users: append([]string{}, t.Users...), UsedBy: append([]string{}, usedBy...), OnFull: string(t.OnFull), CA: t.CA,
		HasCredentials: len(t.Sealed) > 0, Stale: o.TargetDirectory.Stale(t), JetStream: t.JetStream, SASL: t.SASL,
		Bucket: t.Bucket, Region: t.Region, AccessKeyID: t.AccessKeyID, Bandwidth: t.Bandwidth,
		VirtualHost: t.VirtualHost, HasSessionToken: t.HasSessionToken,
	}
	switch t.Type {
	case metadata.TargetNATS:
		described.Subject = t.Topic
	case metadata.TargetKafka:
		described.Topic = t.Topic
	case metadata.TargetS3:
		described.ARN = "arn:aws:s3:::" + t.Name
	}
	return described
}

func targetSettings(r admin.TargetRequest) target.Settings {
	return target.Settings{
		URL: r.URL, Users: r.Users, OnFull: r.OnFull, CA: r.CA, Username: r.Username, Secret: r.Secret,
		Subject: r.Subject, JetStream: r.JetStream, Topic: r.Topic, SASL: r.SASL,
		Bucket: r.Bucket, Region: r.Region, AccessKeyID: r.AccessKeyID, Bandwidth: r.Bandwidth,
		VirtualHost: r.VirtualHost, SessionToken: r.SessionToken,
	}
}

// AddTarget creates a target without contacting it.
func (o *Operator) AddTarget(ctx context.Context, r admin.TargetRequest) (admin.Target, error) {
	return o.targetResult(o.TargetDirectory.Add(ctx, r.Name, metadata.TargetType(r.Type), targetSettings(r)))
}

// UpdateTarget changes the settings that the request has.
func (o *Operator) UpdateTarget(ctx context.Context, r admin.TargetRequest) (admin.Target, error) {
	t, err := o.Registry.Target(ctx, r.Name)
	if err != nil {
		return admin.Target{}, err
	}
	if r.Type != "" && r.Type != string(t.Type) {
		return admin.Target{}, fmt.Errorf("%w: the type of a target cannot change; add another target", admin.ErrInvalid)
	}
	return o.targetResult(o.TargetDirectory.Update(ctx, r.Name, targetSettings(r)))
}

func (o *Operator) targetResult(t metadata.Target, err error) (admin.Target, error) {
	if err != nil {
		return admin.Target{}, fromTarget(err)
	}
	usedBy, err := o.targetUse()
	return o.describeTarget(t, usedBy[t.Name]), err
}

// TestTarget contacts a target from this node.
func (o *Operator) TestTarget(ctx context.Context, name string) (admin.TargetTest, error) {
	t, err := o.Registry.Target(ctx, name)
	if err != nil {
		return admin.TargetTest{}, err
	}
	began := time.Now()
	if err := o.TargetDirectory.Test(ctx, t); err != nil {
		return admin.TargetTest{}, fmt.Errorf("%w on node %s: %w", admin.ErrTargetFailed, o.NodeName, err)
	}
	return admin.TargetTest{Name: name, Type: string(t.Type), Node: o.Ref(o.Self), Seconds: time.Since(began).Seconds()}, nil
}

// RemoveTarget removes a target and returns it. Without force, no bucket may use it.
// A bucket that starts to use the target at the same
// moment is left as with force: its deliveries fail visibly, and its backlog is kept.
func (o *Operator) RemoveTarget(ctx context.Context, name string, force bool) (admin.Target, error) {
	t, err := o.targetResult(o.Registry.Target(ctx, name))
	if err != nil {
		return t, err
	}
	if len(t.UsedBy) > 0 && !force {
		buckets := words.First(t.UsedBy, 10, ", ")
		return t, fmt.Errorf("%w: target %s is in use by these buckets: %s; remove their rules or finish their migration first, or use --force. "+
			"A deleted bucket counts until its backlog is delivered or 24 hours have passed", admin.ErrRefused, name, buckets)
	}
	return t, o.Registry.DeleteTarget(ctx, name)
}

// ResealTargets is ResealKeys for the credentials of targets.
func (o *Operator) ResealTargets(ctx context.Context) (int, error) {
	n, err := o.TargetDirectory.Reseal(ctx)
	return n, fromTarget(err)
}

// fromTarget converts an error of package target to the error of the admin API.
func fromTarget(err error) error {
	switch {
	case errors.As(err, new(target.InvalidError)):
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	case errors.Is(err, sealing.ErrNoKey):
		return fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	return err
}
