package admin

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// This file binds the service interfaces of Config to their endpoints. A released interface cannot
// gain a method, so new routes use Config.Endpoints instead.

// get is Handle for a function that needs no request.
func (e Endpoint[Q, R]) get(f func(context.Context) (R, error)) Binding {
	return e.Handle(func(ctx context.Context, _ Q) (R, error) { return f(ctx) })
}

// run is Handle for a function that returns no response.
func (e Endpoint[Q, R]) run(f func(context.Context, Q) error) Binding {
	return e.Handle(func(ctx context.Context, q Q) (empty R, _ error) { return empty, f(ctx, q) })
}

func (h *handler) bindService() (all []Binding) {
	if s := h.cfg.Service; s != nil {
		all = append(all,
			showStatus.Handle(h.status), showOverview.Handle(h.overview), listEvents.Handle(h.events), runDoctor.Handle(h.doctor),
			traceRequests.Handle(h.trace), showTop.Handle(h.top), collectSupport.Handle(s.Support),

			listUsers.Handle(h.users), deleteUser.run(s.DeleteUser),
			createUser.Handle(func(ctx context.Context, q userQuery) (User, error) { return s.CreateUser(ctx, q.ID, q.Name) }),
			listKeys.Handle(h.keys), createKey.Handle(s.CreateKey), setKey.run(h.setKey), deleteKey.run(h.deleteKey),
			resealKeys.Handle(h.resealKeys), resealDataKeys.Handle(h.resealDataKeys),

			listBuckets.Handle(h.buckets), listDomains.Handle(h.domains), unbindDomain.run(s.UnbindDomain),
			inspectObject.Handle(h.inspectObject), listUploads.Handle(h.uploads),
			showUpload.Handle(func(ctx context.Context, q uploadRef) (UploadDetail, error) {
				return s.Upload(ctx, metadata.UploadRef(q))
			}),
			abortUpload.run(func(ctx context.Context, q uploadRef) error { return s.AbortUpload(ctx, metadata.UploadRef(q)) }),

			listNodes.Handle(h.nodes), checkStop.Handle(h.evaluateStop), invite.Handle(h.invite), bootstrap.Handle(s.FoundCluster),
			setDriveState.Handle(s.DecideStore), showUpgrade.get(s.Upgrade), holdUpgrade.run(s.HoldUpgrade),

			showScheme.get(s.Scheme), changeScheme.Handle(h.changeScheme), pauseScheme.run(s.PauseScheme),
			showRepair.get(s.Repair), changeRepair.run(h.changeRepair), runScrub.run(s.RunScrub),
			showGarbage.get(s.Garbage), sweepGarbage.get(s.SweepGarbage),

			listMembers.get(s.Members), changeMembers.run(h.changeMembers), transferLeadership.Handle(s.TransferLeadership),
			showCapacity.get(s.RegistryCapacity))
	}
	if s := h.cfg.Holds; s != nil {
		all = append(all, pauseGarbage.run(h.pauseGarbage),
			releaseRegistry.run(func(ctx context.Context, _ None) error { return s.ReleaseRegistry(ctx) }))
	}
	if s := h.cfg.Index; s != nil {
		all = append(all, reindex.run(func(ctx context.Context, _ None) error { return s.Reindex(ctx) }))
	}
	return all
}

func (h *handler) bindAccess() (all []Binding) {
	if s := h.cfg.Identities; s != nil {
		all = append(all,
			addKey.Handle(h.addKey), addUser.Handle(h.addUser), showUser.Handle(h.user), revokeSessions.run(s.RevokeSessions),
			setUser.run(func(ctx context.Context, q disableQuery) error { return s.SetUser(ctx, q.ID, q.Disabled) }),
			listPolicies.Handle(h.policies), showPolicy.Handle(s.Policy), putPolicy.Handle(h.putPolicy), deletePolicy.run(s.DeletePolicy),
			attachPolicy.run(h.attachPolicy), detachPolicy.run(h.detachPolicy), explainPolicy.Handle(h.explain),
			listUserGroups.Handle(h.userGroups), createUserGroup.run(h.createUserGroup), deleteUserGroup.run(s.DeleteUserGroup),
			addToUserGroup.run(h.addToUserGroup), removeFromUserGroup.run(h.removeFromUserGroup))
	}
	if s := h.cfg.WebIdentities; s != nil {
		all = append(all,
			listProviders.Handle(h.providers), showProvider.Handle(s.Provider), putProvider.Handle(h.putProvider), deleteProvider.run(s.DeleteProvider),
			listRoles.Handle(h.roles), showRole.Handle(s.Role), putRole.Handle(h.putRole), deleteRole.run(s.DeleteRole))
	}
	if h.cfg.Provisioner != nil {
		all = append(all, provision.Handle(h.provision))
	}
	return all
}

func (h *handler) bindBuckets() (all []Binding) {
	if s := h.cfg.Buckets; s != nil {
		all = append(all, createBucket.run(h.createBucket), addBucket.run(h.addBucket), deleteBucket.run(s.DeleteBucket))
	}
	if s := h.cfg.Versioning; s != nil {
		all = append(all, showVersioning.Handle(s.BucketVersioning), setVersioning.run(h.setBucketVersioning))
	}
	if s := h.cfg.Restores; s != nil {
		all = append(all, showRestore.Handle(s.BucketRestore), planRestore.Handle(h.planRestore),
			beginRestore.Handle(h.beginRestore), abortRestore.Handle(s.AbortRestore))
	}
	if h.cfg.Quotas != nil {
		all = append(all, listQuotas.Handle(h.listQuotas), setQuota.Handle(h.setQuota), removeQuota.run(h.removeQuota))
	}
	return all
}

func (h *handler) bindTransfers() []Binding {
	r := h.cfg.Replication
	all := []Binding{
		previewResume.Handle(reviews(r.PreviewResume)), prune.Handle(reviews(r.Prune)), copyBack.Handle(reviews(r.CopyBack)),
		showReplica.Handle(r.ReplicaStatus), listVerifications.Handle(h.cfg.Verifications),
	}
	if h.cfg.Replicas != nil {
		all = append(all, makeReplica.run(h.makeReplica), promoteReplica.run(h.promoteReplica))
	}
	if s := h.cfg.Targets; s != nil {
		all = append(all,
			listTargets.Handle(h.listTargets), addTarget.Handle(h.addTarget), updateTarget.Handle(h.updateTarget), testTarget.Handle(s.TestTarget),
			removeTarget.Handle(func(ctx context.Context, q removalQuery) (Target, error) { return s.RemoveTarget(ctx, q.Name, q.Force) }))
	}
	if s := h.cfg.Feeds; s != nil {
		all = append(all, showFeed.Handle(h.feedStatus), listFeedFailures.Handle(h.feedFailures),
			resumeFeed.run(s.ResumeFeed), acknowledgeLost.run(s.AcknowledgeLost))
	}
	if s := h.cfg.Migrations; s != nil {
		all = append(all,
			listMigrations.get(s.Migrations), showMigration.Handle(h.migration), recheckSource.Handle(h.recheckSource),
			startMigration.Handle(h.startMigration), pauseMigration.Handle(s.PauseMigration), dropFailed.Handle(s.DropFailed),
			finishMigration.Handle(s.FinishMigration), cancelMigration.Handle(s.CancelMigration))
	}
	return all
}
