package testadmin

import (
	"context"
	"encoding/hex"
	"io"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
	"github.com/partstore/partstore/node/ops/operator"
)

func statusEndpoints(c Cluster) []admin.Binding {
	return append(operator.Watcher(c.Watch).Endpoints(),
		admin.ShowStatus.HandleRead(func(ctx context.Context) (admin.Status, error) {
			s, err := c.Status(ctx)
			health.Assess(&s)
			return s, err
		}),
		admin.ListNodes.Handle(func(ctx context.Context, all *string) (admin.NodeList, error) {
			nodes, err := c.Nodes(ctx)
			if all == nil {
				return admin.SplitFormer(admin.Present(nodes)), err
			}
			return admin.NodeList{Nodes: nodes}, err
		}),
		admin.ListEvents.Handle(func(ctx context.Context, limit int) (admin.EventList, error) {
			events, err := c.Events(ctx, limit)
			return admin.EventList{Events: events}, err
		}))
}

func clusterEndpoints(c Cluster) []admin.Binding {
	return []admin.Binding{
		admin.Bootstrap.Handle(c.FoundCluster), admin.Invite.Handle(c.Invite), admin.ListMembers.HandleRead(c.Members),
		admin.ShowUpgrade.HandleRead(c.Upgrade), admin.HoldUpgrade.HandleChange(c.HoldUpgrade),
		admin.ShowCapacity.HandleRead(c.RegistryCapacity), admin.SetDriveState.Handle(c.DecideStore), admin.RunScrub.HandleChange(c.RunScrub),
		admin.ShowScheme.HandleRead(c.Scheme), admin.PauseScheme.HandleChange(c.PauseScheme), admin.ShowRepair.HandleRead(c.Repair),
		admin.ShowGarbage.HandleRead(c.Garbage), admin.SweepGarbage.HandleRead(c.SweepGarbage),
		admin.BackUpRegistry.HandleDownload(func(ctx context.Context, _ admin.None, w io.Writer) error { return c.RegistryBackup(ctx, w) }),
		admin.ChangeScheme.Handle(func(ctx context.Context, q admin.SchemeQuery) (admin.SchemePlan, error) {
			return c.ChangeScheme(ctx, q.SchemeChange)
		}),
		admin.ChangeMembers.HandleChange(func(ctx context.Context, q admin.MembersQuery) error {
			change, err := q.Change()
			if err != nil {
				return err
			}
			return c.ChangeMembers(ctx, change)
		}),
		admin.ChangeRepair.HandleChange(func(ctx context.Context, q admin.RepairQuery) error {
			verb, limit, err := q.Change()
			if err != nil {
				return err
			}
			return c.ChangeRepair(ctx, verb, limit)
		}),
		admin.CheckStop.Handle(func(ctx context.Context, list string) (_ admin.StopVerdict, err error) {
			ids := strings.Split(list, ",")
			nodes := make([]layout.NodeID, len(ids))
			for i, id := range ids {
				if nodes[i], err = layout.ParseNodeID(id); err != nil {
					return admin.StopVerdict{}, err
				}
			}
			return c.JudgeStop(ctx, nodes)
		}),
	}
}

func bucketEndpoints(c Cluster) []admin.Binding {
	return []admin.Binding{
		admin.UnbindDomain.HandleChange(c.UnbindDomain), admin.ListUploads.Handle(c.Uploads),
		admin.ListBuckets.HandleRead(func(ctx context.Context) (l admin.BucketList, err error) {
			l.Buckets, err = c.Buckets(ctx)
			return l, err
		}),
		admin.ListDomains.HandleRead(func(ctx context.Context) (l admin.DomainList, err error) {
			l.Domains, err = c.Domains(ctx)
			return l, err
		}),
		admin.InspectObject.Handle(func(ctx context.Context, q admin.ObjectQuery) (admin.ObjectReport, error) {
			report, err := c.InspectObject(ctx, q.Bucket, q.Key)
			report.Assess()
			return report, err
		}),
		admin.ShowUpload.Handle(func(ctx context.Context, q admin.UploadRef) (admin.UploadDetail, error) {
			return c.Upload(ctx, metadata.UploadRef(q))
		}),
		admin.AbortUpload.HandleChange(func(ctx context.Context, q admin.UploadRef) error { return c.AbortUpload(ctx, metadata.UploadRef(q)) }),
	}
}

func accessEndpoints(c Cluster) []admin.Binding {
	return []admin.Binding{
		admin.DeleteUser.HandleChange(c.DeleteUser), admin.DeleteKey.HandleChange(c.DeleteKey),
		admin.AddUser.Handle(func(ctx context.Context, q admin.UserRequest) (admin.User, error) {
			return c.CreateUser(ctx, q.ID, q.Name)
		}),
		admin.AddKey.Handle(func(ctx context.Context, q admin.KeyRequest) (admin.NewKey, error) { return c.CreateKey(ctx, q.User) }),
		admin.SetKey.HandleChange(func(ctx context.Context, q admin.DisableQuery) error { return c.SetKey(ctx, q.ID, q.Disabled) }),
		admin.ListUsers.HandleRead(func(ctx context.Context) (l admin.UserList, err error) {
			l.Users, err = c.Users(ctx)
			return l, err
		}),
		admin.ListKeys.HandleRead(func(ctx context.Context) (l admin.KeyList, err error) {
			l.Keys, err = c.Keys(ctx)
			return l, err
		}),
		admin.ResealKeys.HandleRead(func(ctx context.Context) (r admin.Resealed, err error) {
			r.Keys, err = c.ResealKeys(ctx)
			return r, err
		}),
		admin.ResealDataKeys.Handle(func(ctx context.Context, cursor string) (admin.ResealedData, error) {
			after, err := hex.DecodeString(cursor)
			if err != nil {
				return admin.ResealedData{}, err
			}
			return c.ResealDataKeys(ctx, after)
		}),
	}
}
