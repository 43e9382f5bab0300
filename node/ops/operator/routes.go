package operator

import (
	"context"
	"net/http"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/partstore/partstore/node/admin"
)

// Handler returns the admin API of a node that is starting. It has the same routes as the API of a running node.
// The routes that need the registry return an error that says what the node is waiting for.
func (l *Local) Handler() http.Handler {
	// This Operator has no registry, and exists only so that the routes can be defined. Because cfg.Starting is
	// set below, package admin rejects every request that needs the registry before it reaches this Operator.
	unused := &Operator{Local: l}
	cfg := unused.adminConfig()
	cfg.Service, cfg.Starting = startingService{unused, l}, l.cfg.Agent.WhyStarting
	return admin.NewHandler(cfg)
}

// startingService is the admin.Service of a node that is starting. It overrides Operator.Doctor, which needs the
// registry, with Local.Doctor.
type startingService struct {
	admin.Service
	local *Local
}

func (s startingService) Doctor(ctx context.Context) []admin.Check { return s.local.Doctor(ctx) }

// Handler returns the admin API of a node with an open registry.
func (o *Operator) Handler() http.Handler { return admin.NewHandler(o.adminConfig()) }

// adminConfig connects the routes of package admin to the methods of o.
func (o *Operator) adminConfig() admin.Config {
	settings := o.cfg.Settings
	return admin.Config{
		Service: o, WebIdentities: o, Targets: o, Quotas: o, Versioning: o, Feeds: o, Replicas: o, Restores: o, Migrations: o, Index: o,
		Holds: o, Buckets: o, Provisioner: o, Identities: o,
		StartMigration: o.StartMigrationFor, Verify: o.Verify, Verifications: o.Verifications, Replication: o.Replication(),
		BackupChunks: o.backupChunks, ResealKMSKeys: o.ResealKMSKeys, Endpoints: append(o.endpoints(), o.open.Endpoints...),

		Metrics: promhttp.HandlerFor(o.cfg.Metrics, promhttp.HandlerOpts{}),
		Access: admin.Access{
			CurrentToken: settings.adminToken, TokensFile: settings.AdminTokensFile, Own: o.cfg.Dir.AdminToken, Restricted: settings.Restricted,
		},
		Rebuilt:  o.cfg.Rebuilt,
		Unusable: o.cfg.Agent.UnusableStatus, Record: o.cfg.Events.RecordChange, Logger: o.cfg.Logger,
	}
}

// endpoints lists the routes for which admin.Config has no dedicated field. Each such route is defined by a method
// whose name ends in Endpoint, and a new method of that kind must be added to this list.
func (o *Operator) endpoints() []admin.Binding {
	return []admin.Binding{
		o.LostEndpoint(), o.AddDriveEndpoint(), o.ReplaceDriveEndpoint(), o.RemoveDriveEndpoint(),
		o.SkipGraceEndpoint(), o.DiscardUnreadEndpoint(), o.SkipWaitEndpoint(),
		o.BeginBackupEndpoint(), o.RenewBackupEndpoint(), o.EndBackupEndpoint(),
		o.StartBackupEndpoint(), o.BackupSnapshotEndpoint(), o.BackupPartsEndpoint(), o.ReportBackupEndpoint(),
		o.ExpectBackupsEndpoint(), o.ExpectNoBackupsEndpoint(),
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
	}
}
