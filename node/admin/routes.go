package admin

import (
	"net/http"
	"net/http/pprof"

	"github.com/partstore/partstore/metadata"
)

// route is who may ask for something, and who answers.
type route struct {
	needs Right
	serve http.Handler
}

// routes is all that is behind the guard. The method of Client with the same route has the
// parameters, which are in the query or a JSON body, and the type of the answer.
func (h *handler) routes() map[string]route {
	const (
		user     = metadata.EventUser
		key      = metadata.EventKey
		settings = metadata.EventSettings
		layout   = metadata.EventLayout
		member   = metadata.EventMember
		logged   = "" // no event: there are too many, or the service makes its own
	)
	iam := h.needsIdentities
	return map[string]route{
		"GET /metrics": {RightMetrics, h.metrics},

		"GET /v1/buckets":           h.shows(h.buckets),
		"GET /v1/domains":           h.shows(h.domains),
		"GET /v1/events":            h.shows(h.events),
		"GET /v1/gc":                h.shows(h.garbage),
		"GET /v1/keys":              h.shows(h.keys),
		"GET /v1/members":           h.shows(h.members),
		"GET /v1/nodes":             h.shows(h.nodes),
		"GET /v1/overview":          h.shows(h.overview),
		"GET /v1/registry/capacity": h.shows(h.registryCapacity),
		"GET /v1/repair":            h.shows(h.repair),
		"GET /v1/scheme":            h.shows(h.scheme),
		"GET /v1/status":            h.statusRoute(),
		"GET /v1/stop":              h.shows(h.judgeStop),
		"GET /v1/top":               h.shows(h.top),
		"GET /v1/upgrade":           h.shows(h.upgrade),
		"GET /v1/upload":            h.shows(h.upload),
		"GET /v1/uploads":           h.shows(h.uploads),
		"GET /v1/users":             h.shows(h.users),

		"GET /v1/object":           h.reveals(h.inspectObject),
		"GET /v1/trace":            h.reveals(h.trace),
		"GET /v1/registry/backup":  {RightAdmin, h.started(http.HandlerFunc(h.registryBackup))},
		"GET /debug/pprof/":        {RightAdmin, http.HandlerFunc(pprof.Index)}, // and every profile that needs no time to be taken
		"GET /debug/pprof/profile": {RightAdmin, http.HandlerFunc(pprof.Profile)},
		"GET /debug/pprof/trace":   {RightAdmin, http.HandlerFunc(pprof.Trace)},

		"DELETE /v1/bucket":         h.changes(h.deleteBucket, settings, "delete bucket", "id"),
		"POST /v1/buckets":          h.changes(h.createBucket, settings, "create bucket", "name", "user", "download"),
		"POST /v1/datakeys/reseal":  h.changes(h.resealDataKeys, logged, "reseal data keys"),
		"DELETE /v1/domain":         h.changes(h.unbindDomain, settings, "unbind domain", "id"),
		"POST /v1/gc/pause":         h.changes(h.pauseGarbage, settings, "pause garbage collection", "for"),
		"POST /v1/gc/run":           h.changes(h.sweepGarbage, logged, "collect garbage"),
		"POST /v1/invitations":      h.changes(h.invite, member, "invite nodes", "lifetime"),
		"DELETE /v1/key":            h.changes(h.deleteKey, key, "delete key", "id"),
		"POST /v1/key":              h.changes(h.setKey, key, "set key", "id", "disabled"),
		"POST /v1/keys":             h.changes(h.createKey, key, "create key", "user"),
		"POST /v1/keys/reseal":      h.changes(h.resealKeys, key, "reseal keys"),
		"POST /v1/leader":           h.changes(h.transferLeadership, logged, "transfer leadership", "node"),
		"POST /v1/members":          h.changes(h.changeMembers, logged, "change members", "verb", "node", "by", "force"),
		"POST /v1/provision":        h.changes(withBody(h.provision), settings, "apply provisioning document"),
		"POST /v1/registry/reindex": h.changes(h.reindex, settings, "rebuild the registry index"),
		"POST /v1/registry/release": h.changes(h.releaseRegistry, settings, "release the hold after a restore"),
		"POST /v1/repair":           h.changes(h.changeRepair, settings, "change healing", "verb", "bytes_per_second", "chunks"),
		"POST /v1/scheme":           h.changes(h.changeScheme, layout, "set scheme", "to", "force", "no_margin", dryRunParam),
		"POST /v1/scheme/pause":     h.changes(h.pauseScheme, layout, "pause or resume re-encoding", "pause"),
		"POST /v1/scrub/run":        h.changes(h.runScrub, logged, "scrub", "store"),
		"POST /v1/store":            h.changes(h.decideStore, layout, "set drive state", "store", "duty", "no_room", dryRunParam),
		"POST /v1/upgrade":          h.changes(h.holdUpgrade, settings, "set upgrade", "hold"),
		"DELETE /v1/upload":         h.changes(h.abortUpload, logged, "abort upload", "bucket", "key", "id"),
		"DELETE /v1/user":           h.changes(h.deleteUser, user, "delete user", "id"),
		"POST /v1/users":            h.changes(h.createUser, user, "create user", "name"),

		"GET /v1/policies":              h.shows(iam(h.policies)),
		"GET /v1/policy":                h.shows(iam(h.policy)),
		"GET /v1/user":                  h.shows(iam(h.user)),
		"GET /v1/user-groups":           h.shows(iam(h.userGroups)),
		"POST /v1/policy/explain":       h.reveals(iam(withBody(h.explain))), // bucket policies and the tags of objects
		"POST /v1/keys/create":          h.changes(iam(withBody(h.addKey)), key, "create key"),
		"DELETE /v1/policy":             h.changes(iam(h.deletePolicy), user, "delete policy", "name"),
		"POST /v1/policy":               h.changes(iam(withBody(h.putPolicy)), user, "put policy"),
		"POST /v1/policy/attach":        h.changes(iam(withBody(h.attachPolicy)), user, "attach policy"),
		"POST /v1/policy/detach":        h.changes(iam(withBody(h.detachPolicy)), user, "detach policy"),
		"POST /v1/user":                 h.changes(iam(h.setUser), user, "set user", "id", "disabled"),
		"POST /v1/user/revoke-sessions": h.changes(iam(h.revokeSessions), user, "revoke sessions", "id"),
		"POST /v1/users/create":         h.changes(iam(withBody(h.addUser)), user, "create user"),
		"DELETE /v1/user-group":         h.changes(iam(h.deleteUserGroup), user, "delete group", "name"),
		"POST /v1/user-group/add":       h.changes(iam(withBody(h.addToUserGroup)), user, "add to group"),
		"POST /v1/user-group/remove":    h.changes(iam(withBody(h.removeFromUserGroup)), user, "remove from group"),
		"POST /v1/user-groups":          h.changes(iam(withBody(h.createUserGroup)), user, "create group"),

		"GET /v1/provider":    h.shows(h.webIdentity(h.provider)),
		"GET /v1/providers":   h.shows(h.webIdentity(h.providers)),
		"GET /v1/role":        h.shows(h.webIdentity(h.role)),
		"GET /v1/roles":       h.shows(h.webIdentity(h.roles)),
		"POST /v1/provider":   h.changes(h.webIdentity(withBody(h.putProvider)), user, "put provider"),
		"DELETE /v1/provider": h.changes(h.webIdentity(h.deleteProvider), user, "delete provider", "name"),
		"POST /v1/role":       h.changes(h.webIdentity(withBody(h.putRole)), user, "put role"),
		"DELETE /v1/role":     h.changes(h.webIdentity(h.deleteRole), user, "delete role", "name"),

		"GET /v1/targets":      h.shows(h.needsTargets(h.listTargets)),
		"POST /v1/targets":     h.changes(h.needsTargets(withBody(h.addTarget)), settings, "add target"),
		"POST /v1/target":      h.changes(h.needsTargets(withBody(h.updateTarget)), settings, "update target"),
		"POST /v1/target/test": h.changes(h.needsTargets(h.testTarget), logged, "test target", "name"),
		"DELETE /v1/target":    h.changes(h.needsTargets(h.removeTarget), settings, "remove target", "name", "force"),

		"GET /v1/bucket/verify":  h.shows(h.listVerifications),
		"POST /v1/bucket/verify": {RightAdmin, h.started(http.HandlerFunc(h.verifyBucket))},

		"POST /v1/buckets/create":       h.changes(withBody(h.addBucket), settings, "create bucket"),
		"GET /v1/bucket/versioning":     h.shows(h.bucketVersioning),
		"POST /v1/bucket/versioning":    h.changes(withBody(h.setBucketVersioning), settings, "set bucket versioning"),
		"POST /v1/bucket/replica":       h.changes(withBody(h.makeReplica), settings, "make bucket a replica"),
		"GET /v1/bucket/replica":        h.shows(h.replicaStatus),
		"POST /v1/bucket/promote":       h.changes(withBody(h.promoteReplica), settings, "promote replica"),
		"GET /v1/bucket/restore":        h.shows(h.restores(h.bucketRestore)),
		"GET /v1/bucket/restore/plan":   h.reveals(h.restores(h.planRestore)),
		"POST /v1/bucket/restore":       h.changes(h.restores(withBody(h.beginRestore)), metadata.EventBucketRestore, "restore bucket"),
		"POST /v1/bucket/restore/abort": h.changes(h.restores(h.abortRestore), metadata.EventBucketRestore, "abort restore", "bucket"),

		"GET /v1/feed":              h.shows(h.needsFeeds(h.feedStatus)),
		"GET /v1/feed/failures":     h.reveals(h.needsFeeds(h.feedFailures)),
		"POST /v1/feed/resume":      h.changes(h.needsFeeds(h.resumeFeed), settings, "resume change feeds", "bucket"),
		"POST /v1/feed/acknowledge": h.changes(h.needsFeeds(h.acknowledgeLost), settings, "acknowledge lost notifications", "bucket"),

		"POST /v1/feed/resume/preview": h.reveals(h.reviews(h.replication.PreviewResume)),
		"POST /v1/feed/prune":          h.changes(h.reviews(h.replication.Prune), settings, "prune the destination"),
		"POST /v1/feed/copy-back":      h.changes(h.reviews(h.replication.CopyBack), logged, "copy back from a replica"),

		"GET /v1/migrations":             h.shows(h.migrates(h.listMigrations)),
		"GET /v1/migration":              h.reveals(h.migrates(h.migration)), // the keys that failed
		"GET /v1/migration/source":       h.reveals(h.migrates(h.recheckSource)),
		"POST /v1/migration":             h.changes(h.migrates(h.startMigration), metadata.EventMigration, "start migration", "bucket", "from", "owner"),
		"POST /v1/migration/pause":       h.changes(h.migrates(h.pauseMigration), metadata.EventMigration, "pause migration", "bucket"),
		"POST /v1/migration/drop-failed": h.changes(h.migrates(h.dropFailed), metadata.EventMigration, "drop failed versions", "bucket"),
		"POST /v1/migration/finish":      h.changes(h.migrates(h.finishMigration), metadata.EventMigration, "finish migration", "bucket"),
		"POST /v1/migration/catch-up":    h.changes(h.catchUpMigration, metadata.EventMigration, "catch up with the source", "bucket", "delete", "undelete"),
		"POST /v1/migration/end":         h.changes(h.endMigration, metadata.EventMigration, "compare and finish migration", "bucket", "skip_check"),
		"POST /v1/migration/cancel":      h.changes(h.migrates(h.cancelMigration), metadata.EventMigration, "cancel migration", "bucket"),

		"GET /v1/quotas":   h.shows(h.listQuotas),
		"POST /v1/quota":   h.changes(h.setQuota, settings, "set quota", "bucket", "user", "bytes", "objects"),
		"DELETE /v1/quota": h.changes(h.removeQuota, settings, "remove quota", "bucket", "user"),

		// These are for a node that has not started, too.
		"GET /v1/doctor":   {RightRead, h.answer(h.doctor)},
		"GET /v1/support":  {RightAdmin, h.answer(h.support)},
		"POST /v1/cluster": {RightAdmin, h.answer(h.audited(h.foundCluster, logged, "bootstrap cluster", dryRunParam))},

		"/": {RightMetrics, h.answer(noRoute)},
	}
}

// shows is a route that changes nothing.
func (h *handler) shows(f answerFunc) route { return route{RightRead, h.started(h.answer(f))} }

// reveals is one that changes nothing, and tells or costs more than a reader may ask for.
func (h *handler) reveals(f answerFunc) route { return route{RightAdmin, h.started(h.answer(f))} }

// changes is one that leaves a record of who called it: see audited.
func (h *handler) changes(f answerFunc, event, what string, params ...string) route {
	return route{RightAdmin, h.started(h.answer(h.audited(f, event, what, params...)))}
}
