package operator

import (
	"context"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

// Handler returns the admin API of a node that is starting. It has the same routes as the API of a running node.
// The routes that need the registry return an error that says what the node is waiting for.
func (l *Local) Handler() http.Handler {
	// This Operator has no registry, and exists only so that the routes can be defined. Because cfg.Starting is
	// set below, the server rejects every request that needs the registry before it reaches this Operator.
	unused := &Operator{Local: l}
	cfg := unused.serverConfig()
	cfg.Starting, cfg.UpgradeWaits = l.cfg.Agent.WhyStarting, nil
	cfg.Endpoints = append(cfg.Endpoints, admin.ShowStatus.HandleRead(l.serveStatus), doctorEndpoint(l.Doctor))
	return server.New(cfg)
}

// Handler returns the admin API of a node with an open registry.
func (o *Operator) Handler() http.Handler {
	cfg := o.serverConfig()
	cfg.Memory, cfg.TableMemory = o.Memory, o.open.Registry.TableMemory
	return server.New(cfg)
}

func (o *Operator) serverConfig() server.Config {
	settings := o.cfg.Settings
	return server.Config{
		Endpoints: append(o.endpoints(), o.open.Endpoints...),
		Metrics:   promhttp.HandlerFor(o.cfg.Metrics, promhttp.HandlerOpts{}),
		Access: server.Access{
			CurrentToken: settings.adminToken, TokensFile: settings.AdminTokensFile, Own: o.cfg.Dir.AdminToken, Restricted: settings.Restricted,
		},
		Ready: o.cfg.Ready, Rebuilt: o.cfg.Rebuilt, UpgradeWaits: o.upgradeWaits, Record: o.cfg.Events.RecordChange, Logger: o.cfg.Logger,
	}
}

func (o *Operator) upgradeWaits(ctx context.Context) string {
	u, err := o.Upgrade(ctx)
	if err != nil {
		return ""
	}
	if u.Waits == "" && u.Common() > u.Version {
		return "the cluster is about to raise its version, so try again in a few seconds"
	}
	return u.Waits
}

// endpoints binds the routes of package admin to the methods of o. A test checks that none is missing.
func (o *Operator) endpoints() []admin.Binding {
	return slices.Concat(o.Endpoints(), o.statusEndpoints(), o.clusterEndpoints(), []admin.Binding{
		o.LostEndpoint(), o.AddDriveEndpoint(), o.ReplaceDriveEndpoint(), o.RemoveDriveEndpoint(),
		o.SkipGraceEndpoint(), o.DiscardUnreadEndpoint(), o.SkipWaitEndpoint(),
		o.BeginBackupEndpoint(), o.RenewBackupEndpoint(), o.EndBackupEndpoint(),
		o.StartBackupEndpoint(), o.BackupSnapshotEndpoint(), o.BackupPartsEndpoint(), o.ReportBackupEndpoint(),
		o.ExpectBackupsEndpoint(), o.ExpectNoBackupsEndpoint(), admin.ReportBackupRun.Handle(o.reportBackupRun),
		o.NeededPartsEndpoint(), o.BeginBackupRepairEndpoint(), o.StorePartsEndpoint(), o.PartOwnersEndpoint(),
		o.StartMaintenanceEndpoint(), o.EndMaintenanceEndpoint(),
		o.ShowRestartEndpoint(), o.CheckRestartEndpoint(), o.RestartNodeEndpoint(), o.FinishRestartEndpoint(),
		o.ShowLifecycleEndpoint(), o.SetLifecycleEndpoint(), o.RemoveLifecycleEndpoint(), o.ConfirmDateEndpoint(),
		o.ShowNotificationEndpoint(), o.SetNotificationEndpoint(), o.RemoveNotificationEndpoint(),
		o.ShowReplicationEndpoint(), o.SetReplicationEndpoint(), o.RemoveReplicationEndpoint(),
		o.ShowPublicEndpoint(), o.GrantPublicEndpoint(), o.RemovePublicEndpoint(),
		o.ListSettingsEndpoint(), o.ChangeSettingsEndpoint(),
		o.ShowWebsiteEndpoint(), o.PublishWebsiteEndpoint(), o.UnpublishWebsiteEndpoint(),
		o.SourceBucketsEndpoint(), o.PlanMigrationEndpoint(), o.CatchUpEndpoint(), o.EndMigrationEndpoint(),
		o.ShowTakeoverEndpoint(), o.FreeVolumeEndpoint(), o.ResyncVolumeEndpoint(), o.AcknowledgeLostAccessEndpoint(),
		o.CopyMissingEndpoint(), o.ResolveVolumeEndpoint(),
		o.CheckIdleUploadEndpoint(), o.AbortIdleUploadEndpoint(),
		o.ListVersionsEndpoint(), o.UndeleteEndpoint(),
		o.ListKMSKeysEndpoint(), o.ShowKMSKeyEndpoint(), o.CreateKMSKeyEndpoint(), o.ChangeKMSKeyEndpoint(), o.RotateKMSKeyEndpoint(), o.DeleteKMSKeyEndpoint(),
		o.ListMissingGrantsEndpoint(), o.EraseOldKeysEndpoint(),
	})
}
