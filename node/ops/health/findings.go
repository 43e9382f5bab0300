package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// finding defines a condition to check in a Status, with its fixed description and advice.
// docs/reference/health-codes.md is generated from the findings, and links are relative to it.
type finding struct {
	code       string
	health     admin.Health
	severity   admin.Severity
	alertAfter time.Duration // how long the finding must last before its alert fires; 0 if it has no alert
	means      string
	risk       string
	do         string
	outage     bool // it ends when the offline nodes and drives come back, so new ones are not the first advice

	found func(*admin.Status) string // returns the message, or "" if the condition does not hold
	nodes func(*admin.Status) []admin.NodeRef
	cure  func(*admin.Status) [][]string
	ends  func(*admin.Status) [][]string // set for a pause, a hold or a maintenance
}

const startOrWait = "start the offline node or mount the missing drive, or wait if the node is restarting"

// Any client can cause ReasonProxyUntrusted, so it raises no alert and marks no node.
const (
	proxyFound = "a policy tests aws:SourceIp, and requests were forwarded by an address that is not in trusted_proxies"
	proxyRisk  = "the client's address is unknown, so an Allow that tests it fails and a Deny applies. " +
		"Clients behind that proxy may be refused"
	trustOwnProxy = "if the address is your own proxy, [add it to `trusted_proxies`](../guides/reverse-proxy.md#trust-the-proxy) " +
		"on every node, and have it send `X-Forwarded-For`. Otherwise do nothing: a trusted address can claim to be any client"
)

// findings is sorted by severity, worst first.
var findings = []finding{
	{
		code: admin.ReasonRemoved, health: admin.HealthUnavailable, severity: admin.SeverityWarning,
		means: "the node you asked was decommissioned, replaced or removed, and is no longer part of the cluster",
		risk:  "this node serves no clients, and knows nothing about the cluster's health",
		do: "ask another node for the health of the cluster. To retire this machine, check it with `partctl node ok-to-remove` " +
			"on another node, and stop `partd` here. To let it rejoin instead, run `partctl member reset` with its ID on another node, " +
			"and `partctl drive in` for each drive that it should use again",
		found: func(s *admin.Status) string {
			return when(s.Removed, fmt.Sprintf("node %s (%s) was removed from the cluster", s.Node.Name, s.Node.ID))
		},
	},
	{
		code: admin.ReasonDamaged, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: time.Minute,
		means: "the only voter's registry is damaged or outdated, and it cannot be rebuilt automatically without risking acknowledged writes",
		risk:  "all reads and writes are refused",
		do:    "stop the node and [recover the registry](../guides/recover-quorum.md#recover-a-damaged-registry). Without `--confirm`, the command only shows what would be lost",
		found: func(s *admin.Status) string { return recoveryMessage(s.Recovery) },
		nodes: func(s *admin.Status) []admin.NodeRef { return []admin.NodeRef{s.Recovery.Node} },
		cure:  func(s *admin.Status) [][]string { return recoveryCommands(s.Recovery) },
	},
	{
		code: admin.ReasonNoLeader, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: time.Minute,
		means: "the registry has no leader, usually because a majority of its voters is offline. Clients get 503",
		risk:  "all reads and writes are refused",
		do: "start the voters that are offline, or wait if they are restarting. " +
			"If all nodes have new addresses, [set `seeds`](../guides/nodes.md#change-addresses). " +
			"If a majority is lost permanently, stop this node and [recover without a quorum](../guides/recover-quorum.md#recover-without-a-quorum)",
		found: func(s *admin.Status) string {
			return when(s.Leader == nil && s.Recovery == nil, "the registry has no leader")
		},
		nodes: downNodes,
		cure:  recoverQuorum,
	},
	{
		code: admin.ReasonRestoreUnfinished, health: admin.HealthUnavailable, severity: admin.SeverityWarning,
		means: "the cluster's metadata was restored from a backup, but the data of some objects is not back yet",
		risk:  "downloads of these objects get 503, and the backup has their only copy",
		do:    "when all nodes have joined, [copy the data](../guides/back-up-and-restore.md#restore) with `partctl backup repair DIR`, or wait if that is running. It lists any objects that the backup lacks: run it with another backup directory, delete them, or go on without them with `partctl registry release`",
		found: func(s *admin.Status) string { return when(inRestore(s), unfinishedRestore(s)) },
	},
	{
		code: admin.ReasonNoGroups, health: admin.HealthUnavailable, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "the cluster is still forming and has no placement groups yet",
		risk:  "uploads are refused until the cluster has formed",
		do:    "start the remaining nodes. If you set `scheme` to k+m, the cluster needs at least k+m drives",
		found: func(s *admin.Status) string {
			return when(s.Groups.Total == 0 && s.Recovery == nil && s.AwaitingData == nil, "there are no placement groups yet")
		},
	},
	{
		code: admin.ReasonUnreadable, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute, outage: true,
		means: "too many drives of a placement group are offline: fewer than k of its k+m chunks can be read",
		risk:  "objects in these groups cannot be read",
		do:    startOrWait + ". Mark a drive dead only if it is lost permanently: objects that have no other copy stay unreadable",
		found: func(s *admin.Status) string {
			return when(s.Groups.Unreadable > 0, words.Count(s.Groups.Unreadable, "group")+" with too few drives online to be read"+
				when(s.Groups.Refusing, ", and uploads are refused")+whoIsDown(s))
		},
		nodes: downNodes,
		cure:  goOnWithoutData,
	},
	{
		code: admin.ReasonSplit, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "the metadata has diverged. The named node has acknowledged writes that the others lack, because one of them was started from a stale copy of its data directory",
		risk:  "acknowledged writes are lost if you keep the wrong copy",
		do:    "do not delete anything. Stop the named node and [choose which copy to keep](../guides/recover-quorum.md#resolve-diverged-metadata). To keep its metadata, stop all nodes and run `partctl registry recover` there and `partctl registry adopt` on the others. To drop its metadata, run `partctl registry discard` there",
		found: func(s *admin.Status) string {
			return when(len(s.Split) > 0, "diverged metadata: the other nodes lack acknowledged writes that are in the registry of "+names(s.Split))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Split },
	},
	{
		code: admin.ReasonDrivesFull, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "too many drives are full, so uploads get 507. Reads and deletes continue",
		risk:  "all uploads are refused",
		do:    "delete objects or add drives; see [Drives are full](../guides/troubleshooting.md#drives-are-full). If one drive still has free space, [scheme 1+0](../guides/drives.md#use-all-drives-without-redundancy) can use it, without redundancy",
		found: func(s *admin.Status) string {
			return when(s.Groups.Refusing && s.Stores.Full > 0, driveCountsFull(s.Stores)+", and uploads are refused; reads and deletes continue")
		},
		cure: resumeUploads,
	},
	{
		code: admin.ReasonStoreFenced, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "too many drives are fenced (read-only after a failed sync), so uploads get 503. Reads and deletes continue",
		risk:  "all uploads are refused, and further drive failures can lose data",
		do:    "check the drives and the kernel log (`dmesg`). If you have fixed the cause, run `partctl drive in DRIVE`. Otherwise [replace the fenced drives](../guides/drives.md#replace-a-drive)",
		found: func(s *admin.Status) string {
			return when(s.Groups.Refusing && s.Stores.Fenced > 0, words.Count(s.Stores.Fenced, "drive")+" fenced, and uploads are refused; reads and deletes continue")
		},
		nodes: fencedNodes, cure: resumeUploads,
	},
	{
		code: admin.ReasonAlone, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute, outage: true,
		means: "one of two nodes is offline, or its registry is resyncing. A write must reach the registry of both nodes, so writes get 503. Reads continue",
		risk:  "all writes are refused, and another failure will lose data",
		do:    "start the other node, or wait if it is restarting. If it is lost permanently, [replace it](../guides/nodes.md#replace-one-of-two-nodes), or [go back to one node](../guides/nodes.md#go-back-to-one-node) with one copy of each object",
		found: func(s *admin.Status) string {
			return when(s.Alone, "the second copy of the registry is offline or resyncing, so writes are refused; reads continue"+whoIsDown(s))
		},
		nodes: downNodes,
		cure:  endAlone,
	},
	{
		code: admin.ReasonUploadsRefused, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute, outage: true,
		means: "too few drives are online to store uploads with redundancy, so they get 503. Reads and deletes continue",
		risk:  "all uploads are refused, and the next drive failure loses data",
		do:    startOrWait + ". If it is lost permanently, add a node or a drive: uploads resume within seconds. Without one, you can [continue with one drive](../guides/drives.md#continue-with-one-drive) and no redundancy",
		found: func(s *admin.Status) string {
			explained := s.Leader == nil || s.Alone || s.Groups.Unreadable+s.Stores.Full+s.Stores.Fenced > 0 // by a finding above
			return when(s.Groups.Refusing && !explained, fmt.Sprintf("uploads are refused: no group has the %d writable drives that scheme %s needs%s",
				s.Scheme.FewestDrives(), s.Scheme, whoIsDown(s)))
		},
		nodes: downNodes,
		cure:  resumeUploads,
	},
	{
		code: admin.ReasonRoom, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "most voters are low on disk space for the registry, so uploads get 507. Reads and deletes continue",
		risk:  "all uploads are refused",
		do:    "free up space on [the drive that holds `data_dir`](../guides/troubleshooting.md#the-registrys-drive-is-full) on the named nodes",
		found: func(s *admin.Status) string {
			return when(!s.Quorum().MayGrow(), "most voters are low on disk space for the registry, and uploads are refused; "+
				"reads and deletes continue. Low on space: "+names(s.Tight))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Tight },
	},
	{
		code: admin.ReasonCutOff, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "the node you asked receives messages from the registry leader but cannot connect to it, usually because of a one-way firewall rule. Leadership moves automatically if more nodes can reach another voter",
		risk:  "requests to this node fail with 503",
		do:    "allow connections to the peer and gossip ports (7071 and 7072) in both directions between all nodes. `partctl doctor` shows which ports are blocked",
		found: func(s *admin.Status) string { return when(slices.Contains(s.CutOff, s.Node), cutOff(s)) },
		nodes: func(s *admin.Status) []admin.NodeRef { return s.CutOff },
		cure:  askDoctor,
	},
	{
		code: admin.ReasonKeyMissing, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "the named nodes lack a key-encryption key that SSE-S3 objects, KMS keys, access keys or the credentials of targets were encrypted with",
		risk:  "requests for these objects, or with these access keys, get 503 from those nodes, which cannot use these targets either",
		do:    "add the key to `sealing_keys`, or restore `secrets.json`, and restart the node. If `sealing_keys` was not set, list the keys in `secrets.json` first, because the setting overrides them. If the key is lost, delete the objects and access keys that need it, and set the credentials of the targets again",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.KeysMissing, "a key-encryption key is missing")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.KeysMissing) },
		cure:  askDoctor,
	},
	{
		code: admin.ReasonKMSUnavailable, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "Vault or OpenBao does not decrypt a KMS key for the named nodes. The message names the key and the cause",
		risk:  "downloads and uploads with this key get 503 from those nodes. Other objects and sign-ins are not affected",
		do:    "fix the cause: start or unseal the server, renew the node's credentials, or restore the transit key and its policy. The nodes retry automatically. Restart a node only if you change its `vault_address` or another setting. If the key is no longer needed, run `partctl kms disable NAME`",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.KMSUnavailable, "a KMS key is unavailable")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.KMSUnavailable) },
	},
	{
		code: admin.ReasonBucketRestoreStalled, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "the restore of a bucket to an earlier time cannot proceed, or has made no progress for a minute. The leader keeps retrying",
		risk:  "clients get 503 for the objects of this bucket until the restore ends",
		do:    "[fix the cause](bucket-restore.md#if-it-stalls) that the message names. To reopen the bucket partly restored, run `partctl bucket restore BUCKET --abort --yes`",
		found: func(s *admin.Status) string { return restoringBuckets(s, true) },
	},
	{
		code: admin.ReasonFeedBlocked, health: admin.HealthUnavailable, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "the change feed of a bucket is full, and a notification target with `--on-full block` has not accepted its changes",
		risk:  "writes and deletes in this bucket get 503 until the backlog shrinks. Reads continue",
		do:    "repair the receiver; `partctl feed status` shows its last error. To accept writes now and lose the oldest notifications, run `partctl target update NAME --on-full drop`",
		found: func(s *admin.Status) string {
			return feedConsumersMessage(s.Feeds.Blocking, "writes are refused until notifications are delivered")
		},
		cure: showFeeds,
	},
	{
		code: admin.ReasonObjectsLost, health: admin.HealthDegraded, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "some objects have too few intact chunks to be read or healed, and no offline drive has the missing ones, unless you marked it dead",
		risk:  "downloads of these objects fail",
		do:    "list the [lost objects](background-work.md#lost-objects). If you still have a disk that you marked dead, it may restore them: mount it at a free path, and run `partctl drive in ID` and `partctl drive add NODE:PATH`. If you have a backup, [bring them back](../guides/back-up-and-restore.md#repair-lost-objects) with `partctl backup repair DIR`. Otherwise upload each again, or delete it. In a versioned bucket, also delete the listed version. Check the drives of the named nodes",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.PartsLost, "objects are lost; unreadable parts were found by")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.PartsLost) },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "object", "lost") },
	},
	{
		code: admin.ReasonObjectsLost, health: admin.HealthDegraded, severity: admin.SeverityWarning,
		means: "the named nodes have recorded lost objects before, and cannot read that record, the file `lost.json`",
		risk:  "objects may be lost that `partctl object lost` does not list",
		do: "check the drive that holds `data_dir`. The node keeps trying to read the file. " +
			"If the error persists, delete the file and run `partctl scrub run`, which finds the objects again",
		found: func(s *admin.Status) string {
			return when(len(s.Upkeep.PartsLost) == 0, lapsesMessage(s.Upkeep.LostListsUnread, "objects may be lost; their list is unreadable on"))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.LostListsUnread) },
	},
	{
		code: admin.ReasonRestoreUnfinished, health: admin.HealthDegraded, severity: admin.SeverityWarning,
		means: "the restore hold was released, although the data of some objects is not back",
		risk:  "downloads of these objects get 503, and new backups are incomplete",
		do:    "run `partctl backup repair DIR`, which lists the objects that the backup lacks. Run it with another backup directory, or delete those versions. A locked version stays until its retention ends",
		found: func(s *admin.Status) string { return when(!inRestore(s), unfinishedRestore(s)) },
	},
	{
		code: admin.ReasonDiffers, health: admin.HealthDegraded, severity: admin.SeverityCritical, alertAfter: 5 * time.Minute,
		means: "nodes have different registry contents at the same log index. A node that differs from the majority stops using its copy automatically",
		risk:  "nodes may give different responses to the same request",
		do:    "wait a few minutes: the node resyncs its registry, or reports `registry_split`. If there is no majority, leave all nodes as they are, collect a support bundle and compare their registries",
		found: func(s *admin.Status) string { return digestDiffers(s.Digest) },
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Digest.Other },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "support", "bundle") },
	},
	{
		code: admin.ReasonInconsistent, health: admin.HealthDegraded, severity: admin.SeverityCritical, alertAfter: 5 * time.Minute,
		means: "the [registry audit](background-work.md#registry-audit) found rows that contradict each other. This indicates a bug or faulty memory",
		risk:  "if the rows concern parts or the index, no chunks are deleted until an audit passes, so drives fill up. The named objects may be unreadable",
		do:    "if the message names an index row, run `partctl registry reindex`; an audit follows automatically. Otherwise keep your older backups, collect a support bundle and [follow these steps](background-work.md#if-the-audit-fails)",
		found: func(s *admin.Status) string { return registryAuditFailure(s.Audit) },
		cure:  func(s *admin.Status) [][]string { return registryAuditCure(s.Audit) },
	},
	{
		code: admin.ReasonReplicaDiverged, health: admin.HealthDegraded, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "a replica refuses its source, because the source has returned to an earlier state, or because the replica was made from a bucket with contents",
		risk:  "the replica may have the only copy of some objects, and gets no new changes",
		do:    "copy back what you need with `partctl feed copy-back BUCKET`, then [accept the source](../guides/second-site.md#continue-after-the-source-was-restored) with `partctl feed resume BUCKET`",
		found: func(s *admin.Status) string {
			return feedConsumersMessage(s.Feeds.Diverged, "the replica may have changes that its source lacks")
		},
		cure: showFeeds,
	},
	{
		code: admin.ReasonFeedLost, health: admin.HealthDegraded, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "notifications were dropped, because a [change feed](notifications.md#backlog-limits) was full or the receiver kept rejecting them",
		risk:  "applications never learn of these changes. The objects are not affected",
		do:    "repair the receiver, and have its owner catch up from a listing of the bucket. Then clear this finding with `partctl feed acknowledge`",
		found: func(s *admin.Status) string {
			return feedConsumersMessage(s.Feeds.Lost, words.Count(int(s.Feeds.LostNotifications), "notification")+" lost")
		},
		cure: func(*admin.Status) [][]string {
			return append(showFeeds(nil), []string{"partctl", "feed", "acknowledge"})
		},
	},
	{
		code: admin.ReasonCertificateExpires, health: admin.HealthDegraded, severity: admin.SeverityCritical, alertAfter: 3 * time.Minute,
		means: "the TLS certificate of the named nodes, or one in its chain, has expired or is not valid yet",
		risk:  "clients refuse to connect to these nodes",
		do:    "[replace the files](../guides/tls.md) that `client_tls_cert` and `client_tls_key` point to. No restart is needed",
		found: func(s *admin.Status) string {
			if len(s.Upkeep.CertificatesEarly) > 0 {
				return lapsesMessage(invalidCertificates(&s.Upkeep), "the TLS certificate is not valid")
			}
			return lapsesMessage(s.Upkeep.CertificatesExpired, "the TLS certificate has expired")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(invalidCertificates(&s.Upkeep)) },
	},
	{
		code: admin.ReasonDamaged, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "the named nodes found their registry damaged or stale, and are resyncing it from the others. This needs a majority of the other voters",
		risk:  "the registry has one copy fewer until the resync ends",
		do:    "check the drives of these nodes, and whether someone restored an old data directory. The most recent discarded copy is kept in `registry-quarantined-<n>` in the data directory. If most voters are damaged, [recover without a quorum](../guides/recover-quorum.md#recover-without-a-quorum)",
		found: func(s *admin.Status) string {
			return when(len(s.Damaged) > 0 && s.Recovery == nil, "resyncing a damaged or stale registry on: "+names(s.Damaged))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Damaged },
		cure:  askDoctor,
	},
	{
		code: admin.ReasonCutOff, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 3 * time.Minute,
		means: "the named node receives messages from the registry leader but cannot connect to it, usually because of a one-way firewall rule. Leadership moves automatically if more nodes can reach another voter",
		risk:  "requests to that node fail with 503",
		do:    "allow connections to the peer and gossip ports (7071 and 7072) in both directions between all nodes. `partctl doctor` shows which ports are blocked",
		found: func(s *admin.Status) string { return when(!slices.Contains(s.CutOff, s.Node), cutOff(s)) },
		nodes: func(s *admin.Status) []admin.NodeRef { return s.CutOff },
		cure:  askDoctor,
	},
	{
		code: admin.ReasonDisk, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "a node could not write or sync a registry file, or a write has been blocked for 30 seconds. It stops using its registry, and resumes automatically when the drive works again",
		risk:  "the registry has one copy fewer until the drive works again",
		do:    "check the drive that holds `data_dir`, and the kernel log (`dmesg`)",
		found: func(s *admin.Status) string {
			return when(len(s.Faulty) > 0, "the registry cannot be written to disk on: "+names(s.Faulty))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Faulty },
		cure:  askDoctor,
	},
	{
		code: admin.ReasonOutdated, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 30 * time.Minute,
		means: "a node runs a release that is too old for the cluster version, usually after a downgrade. It serves chunks from its drives, keeps its registry unchanged and waits",
		risk:  "this node's copy of the registry is not updated",
		do:    "[upgrade that node](../guides/upgrade.md) to the release that the others run",
		found: func(s *admin.Status) string {
			return when(len(s.Outdated) > 0, "the release is too old for this cluster and must be upgraded on: "+names(s.Outdated))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Outdated },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "upgrade", "status") },
	},
	{
		code: admin.ReasonRoom, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 10 * time.Minute,
		means: "the named nodes are low on disk space for the registry",
		risk: "uploads will be refused when most voters are low on space. A voter without any space cannot vote, " +
			"so fewer other voters can fail before all reads and writes are refused",
		do: "free up space on [the drive that holds `data_dir`](../guides/troubleshooting.md#the-registrys-drive-is-full), " +
			"or move `data_dir` to a dedicated drive",
		found: func(s *admin.Status) string {
			return when(s.Quorum().MayGrow() && (len(s.Tight) > 0 || admin.LittleRoom(s.Room)),
				"low disk space for the registry on: "+cmp.Or(names(s.Tight), s.Node.Name)+quorumWarning(s, s.Tight))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Tight },
	},
	{
		code: admin.ReasonVotePending, health: admin.HealthDegraded, severity: admin.SeverityWarning,
		means: "the registry has too few voters, and the leader has not given the named nodes a vote yet",
		risk:  "stopping another voter may cost the registry its quorum",
		do:    "wait a few seconds, and stop no node meanwhile. If it lasts, check the network and the logs of the named nodes",
		found: func(s *admin.Status) string {
			return when(len(s.PendingVoters) > 0, "not yet a registry voter: "+names(s.PendingVoters))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.PendingVoters },
	},
	{
		code: admin.ReasonVote, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 30 * time.Minute,
		means: "a node that is permanently lost is still a registry voter, and no other node can take its vote yet",
		risk:  "the registry tolerates fewer node failures before it loses its quorum",
		do:    "start the node if it still exists, or add a node. If at least three other voters remain, you can remove the lost node instead",
		found: func(s *admin.Status) string {
			return when(len(s.Absentees) > 0, "permanently lost, but still a registry voter: "+labelsOf(s, s.Absentees))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Absentees },
		cure:  removeAbsentees,
	},
	{
		code: admin.ReasonDriveHung, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "a drive is offline because its I/O has made no progress for 30 seconds. If there is a spare drive, its data is rebuilt there after `out_grace`",
		risk:  "redundancy is reduced until the drive responds or its data is rebuilt",
		do:    "check the drive, its cable and the kernel log (`dmesg`). The node uses the drive again as soon as it responds. If it does not, [replace it](../guides/drives.md#replace-a-drive)",
		found: func(s *admin.Status) string { return lapsesMessage(s.Upkeep.DrivesHung, "drives are not responding") },
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.DrivesHung) },
	},
	{
		code: admin.ReasonWithoutMargin, health: admin.HealthDegraded, severity: admin.SeverityCritical, alertAfter: 5 * time.Minute, outage: true,
		means: "some placement groups have no redundancy left. Their data can still be read. A fenced drive counts as failed",
		risk:  "one more drive failure will lose data",
		do:    startOrWait + ". If it is lost permanently, [replace the node](../guides/nodes.md#replace-a-dead-node) or [the drive](../guides/drives.md#replace-a-drive)",
		found: func(s *admin.Status) string {
			return when(s.Groups.WithoutMargin > 0, words.Count(s.Groups.WithoutMargin, "group")+" with no redundancy left"+whoIsDown(s))
		},
		nodes: downNodes,
		cure:  restoreRedundancy,
	},
	{
		code: admin.ReasonGroupDegraded, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "some placement groups have a drive offline. They can tolerate at least one more drive failure",
		risk:  "fault tolerance is reduced",
		do:    startOrWait + ". If it is lost permanently, [replace the node](../guides/nodes.md#replace-a-dead-node) or [the drive](../guides/drives.md#replace-a-drive)",
		found: func(s *admin.Status) string {
			return when(s.Groups.Degraded > 0, words.Count(s.Groups.Degraded, "group")+" with reduced redundancy"+whoIsDown(s))
		},
		nodes: downNodes,
		cure:  restoreRedundancy,
	},
	{
		code: admin.ReasonWaiting, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 30 * time.Minute,
		means: "slots of drives that are marked out or dead have not been reassigned. If this lasts for minutes, no eligible drive has enough free space; the event `slots-wait` shows how much is needed",
		risk:  "redundancy stays reduced, because the data of these drives is not rebuilt",
		do:    "add a node or a drive, or delete objects. The rebuild then starts automatically",
		found: func(s *admin.Status) string {
			return when(s.Stores.Waiting > 0, words.Count(s.Stores.Waiting, "slot")+" of drives marked out or dead "+whyWaiting(s))
		},
		cure: inviteNode,
	},
	{
		code: admin.ReasonMoving, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 12 * time.Hour,
		means: "slots were reassigned to other drives, which are still copying or rebuilding the chunks",
		risk:  "none while the move makes progress. If it stalls, some chunks may be unavailable",
		do:    "wait. `partctl repair status` shows the progress",
		found: func(s *admin.Status) string {
			return when(s.Groups.Moving > 0, words.Count(s.Groups.Moving, "slot")+" being moved to other drives")
		},
		cure: func(*admin.Status) [][]string { return commands("partctl", "repair", "status") },
	},
	{
		code: admin.ReasonNarrowed, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 30 * time.Minute,
		means: "the chunks of a lost node were rebuilt on nodes that already hold chunks of the same parts, so the cluster no longer tolerates a node failure",
		risk:  "another node failure can lose data",
		do:    "add a node. The data is then rebalanced automatically",
		found: func(s *admin.Status) string {
			return when(s.Groups.NarrowNode > 0, words.Count(s.Groups.NarrowNode, "group")+" can no longer tolerate a node failure")
		},
		cure: inviteNode,
	},
	{
		code: admin.ReasonNodeDown, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 30 * time.Minute,
		means: "a node that holds no slots is down",
		risk:  "its capacity and its copy of the registry are unavailable",
		do:    "start the node, or wait if it is restarting. If you no longer need it, [remove it](../guides/nodes.md#remove-a-node)",
		found: func(s *admin.Status) string {
			return when(s.Nodes.Idle > 0, words.Count(s.Nodes.Idle, "node")+" without slots offline"+whoIsDown(s))
		},
		nodes: downNodes,
		cure:  removeIdle,
	},
	{
		code: admin.ReasonStoreDown, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "a running node could not open one of its drives, or a directory listed in `store_dirs`",
		risk:  "redundancy and capacity are reduced",
		do:    "mount the drive; the node then uses it automatically. `partctl node list` shows why the drive is not open. If it is lost permanently, [replace it](../guides/drives.md#replace-a-drive)",
		found: func(s *admin.Status) string {
			return when(s.Stores.Missing+s.Stores.NoDrives > 0, words.Count(s.Stores.Missing+s.Stores.NoDrives, "drive")+howMissing(s))
		},
		cure: forgetMissing,
	},
	{
		code: admin.ReasonStoreFenced, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "a drive is fenced: a sync failed, so it serves reads but accepts no writes",
		risk:  "redundancy and capacity are reduced",
		do:    "check the drive and the kernel log (`dmesg`). If you have fixed the cause, run `partctl drive in DRIVE`. Otherwise [replace the drive](../guides/drives.md#replace-a-drive)",
		found: func(s *admin.Status) string {
			return when(!s.Groups.Refusing && s.Stores.Fenced > 0, words.Count(s.Stores.Fenced, "drive")+" fenced (read-only after a failed sync)")
		},
		nodes: fencedNodes,
	},
	{
		code: admin.ReasonClock, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "the clocks of the named nodes differ from those of most voters by more than a minute, or no majority agrees on the time. A node that is off by 5 minutes reports itself not ready, because it would reject valid signatures",
		risk:  "these nodes reject client requests once the clock is off by 5 minutes",
		do:    "enable time synchronization (NTP) on these nodes: `timedatectl set-ntp true`. No restart is needed",
		found: func(s *admin.Status) string {
			if len(s.WrongClocks) > 0 {
				return wrongClocks(s.WrongClocks)
			}
			return when(s.ClocksDiffer, "the clocks of the nodes differ, and no majority agrees on the time")
		},
		nodes: func(s *admin.Status) (all []admin.NodeRef) {
			for _, c := range s.WrongClocks {
				all = append(all, c.NodeRef)
			}
			return all
		},
		cure: askDoctor,
	},
	{
		code: admin.ReasonDrivesFull, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 10 * time.Minute,
		means: "some drives are full. New data goes to the other drives",
		risk:  "uploads will be refused when too many drives are full",
		do:    "delete objects or add drives; see [Drives are full](../guides/troubleshooting.md#drives-are-full)",
		found: func(s *admin.Status) string {
			return when(!s.Groups.Refusing && s.Stores.Full > 0, driveCountsFull(s.Stores)+"; new data goes to the other drives")
		},
		cure: inviteNode,
	},
	{
		code: admin.ReasonDriveSlow, health: admin.HealthDegraded, severity: admin.SeverityWarning, // its alert, PartstoreDriveSlow, is based on a metric
		means: "a drive is [much slower than the others](../guides/drives.md#slow-and-hung-drives), and its load does not explain that. It stays online and keeps its data, but requests avoid it where they can",
		risk:  "the drive may be failing, and requests that need it are slow",
		do:    "check the drive (`smartctl -a`), the kernel log (`dmesg`), and whether another program uses the drive. It returns to normal use when it recovers. If it does not, [replace it](../guides/drives.md#replace-a-drive)",
		found: func(s *admin.Status) string { return lapsesMessage(s.Upkeep.DrivesSlow, "drives are slow") },
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.DrivesSlow) },
	},
	{
		code: admin.ReasonDriveIncomplete, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 30 * time.Minute,
		means: "drives of the named nodes lack chunks, because uploads continued without a stalled drive, or because a drive came back in an older state. The chunks are being rebuilt",
		risk:  "the affected objects have less redundancy, so stopping another node can make them unreadable",
		do:    "wait, and do not stop other nodes. `partctl repair status` shows the progress, and whether healing is paused",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.DrivesIncomplete, "chunks are missing and not healed yet")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.DrivesIncomplete) },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "repair", "status") },
	},
	{
		code: admin.ReasonDriveUnchecked, health: admin.HealthDegraded, severity: admin.SeverityWarning, alertAfter: 30 * time.Minute,
		means: "drives of the named nodes have not been [compared with the registry](background-work.md#healing) since they came back, or their node is not responding. This is normal right after a restart",
		risk:  "the drives may lack chunks, so stopping another node can make objects unreadable",
		do:    "wait, and do not stop other nodes. If this lasts, check that the node responds and can reach the registry leader",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.DrivesUnchecked, "drives are not checked yet")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.DrivesUnchecked) },
		cure:  askDoctor,
	},
	{
		code: admin.ReasonBackupExposed, health: admin.HealthOK, severity: admin.SeverityCritical, alertAfter: 5 * time.Minute,
		means: "the last backup went to a mount that does not keep its files private",
		risk:  "other accounts can read the root key and the key-encryption keys in the backups, and with them all data",
		do:    backupExposedAdvice,
		found: backupExposed,
	},
	{
		code: admin.ReasonChunksMissing, health: admin.HealthOK, severity: admin.SeverityWarning, // its alert is in figures.yml
		means: "all drives are online, but the last healing pass on the named nodes found missing or damaged chunks that it could not rebuild. The nodes retry when a drive returns, and at least every `heal_interval`",
		risk:  "the affected objects have less redundancy, or cannot be read",
		do:    "if this remains after the next pass, search the logs of these nodes for `chunk not healed`, which gives the cause",
		found: func(s *admin.Status) string {
			return when(len(s.Unhealed) > 0 && s.Groups.AtRisk == 0, "missing or damaged chunks could not be healed on: "+names(s.Unhealed))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Unhealed },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "repair", "status") },
	},
	{
		code: admin.ReasonRepairPaused, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "an operator paused [healing](background-work.md#healing). The pause has no time limit",
		risk:  "lost redundancy is not restored, and drains do not finish",
		do:    "resume healing as soon as you can",
		found: func(s *admin.Status) string { return when(s.RepairPaused, "healing is paused") },
		cure:  always("partctl", "repair", "resume"), ends: always("partctl", "repair", "resume"),
	},
	{
		code: admin.ReasonFeedPaused, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "notifications and replication are paused, because the registry was restored or recovered",
		risk:  "new changes are not delivered, and the change feeds fill up",
		do:    "[resume delivery](replication.md#after-a-registry-restore) with `partctl feed resume`. If a bucket is replicated, first copy back what the backup lacks with `partctl feed copy-back BUCKET`; notifications do not need that",
		found: func(s *admin.Status) string {
			return feedConsumersMessage(s.Feeds.Paused, "delivery is paused after a registry restore")
		},
		cure: showFeeds, ends: always("partctl", "feed", "resume"),
	},
	{
		code: admin.ReasonFeedFilling, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "undelivered changes take more than half of `feed_bucket_limit` or `feed_total_limit`",
		risk:  "at the limit, notifications are dropped or writes are refused, and replication needs a full scan",
		do:    "repair the target that `partctl feed status` shows as behind, or [raise the limit](notifications.md#backlog-limits)",
		found: func(s *admin.Status) string { return feedHealthFilling(s.Feeds) },
		cure:  showFeeds,
	},
	{
		code: admin.ReasonFeedLag, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "a change has waited more than 15 minutes for its notification or replication. This is expected during the first copy of a large bucket",
		risk:  "applications react late, and the replication destination lacks recent changes",
		do:    "read the last error in `partctl feed status`, and check the target with `partctl target test NAME`. `partctl feed failures BUCKET` lists the keys that replication cannot copy",
		found: func(s *admin.Status) string {
			return feedConsumersMessage(s.Feeds.Lagging, "changes have waited for more than 15 minutes")
		},
		cure: showFeeds,
	},
	{
		code: admin.ReasonMigrationFailing, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "a migration cannot read its source or store the data, has stopped, could not copy some versions, or differs from its source",
		risk:  "if the source cannot be read, clients get 503 for objects that are not copied yet. While the index is incomplete, they get 503 for the whole bucket",
		do:    "run `partctl migrate status --bucket BUCKET`, or `partctl migrate volume` for a MinIO volume, and [fix the cause](migration.md#failures) that it names",
		found: func(s *admin.Status) string { return migrating(s, true) },
		cure:  migrationStatusCommands,
	},
	{
		code: admin.ReasonClock, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "the cluster's date has jumped ahead by over 35 days, because its clocks are wrong or it was off for that long",
		risk:  "objects expire late, and governance locks last longer. If the date is wrong, both end gradually too early",
		do: "if the date is wrong, correct the clocks: `timedatectl set-ntp true`. If it is right, wait until expiry has " +
			"[caught up](background-work.md#downtime-and-wrong-clocks), or run `partctl lifecycle confirm-date` with today's date",
		found: clockJump,
	},
	{
		code: admin.ReasonDeletionBlocked, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: time.Hour,
		means: "for 5 minutes, the named nodes could not confirm that it is safe to delete data, or a backup has held their chunks for a day",
		risk:  "deleted and expired objects keep using space, and drives fill up",
		do:    "fix the [cause](background-work.md#when-nothing-is-deleted) that the message names. Deletion then resumes automatically",
		found: func(s *admin.Status) string { return lapsesMessage(s.Upkeep.DeletionsBlocked, "deletion is blocked") },
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.DeletionsBlocked) },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "gc", "status") },
	},
	{
		code: admin.ReasonRestoreHold, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 12 * time.Hour,
		means: "the registry was restored or recovered. The named nodes free no chunks, so that you can still restore a newer registry backup",
		risk:  "deleted and overwritten objects keep using space, and drives fill up. Lifecycle rules are paused. No version in a bucket with object lock can be deleted",
		do:    "check that the objects you expect are there, then [release the hold](../guides/back-up-and-restore.md#release-the-hold), which permanently deletes the data that the restored registry does not reference",
		found: func(s *admin.Status) string {
			held := lapsesNodes(s.Upkeep.RestoreHolds)
			return when(len(held) > 0, "the registry was restored, so no chunks are freed on: "+names(held))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.RestoreHolds) },
		cure: func(s *admin.Status) [][]string {
			if s.AwaitingData != nil { // the objects cannot be checked yet
				return nil
			}
			return commands("partctl", "registry", "release")
		},
		ends: always("partctl", "registry", "release"),
	},
	{
		code: admin.ReasonMaintenance, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "the stop of the nodes in [maintenance](../guides/nodes.md#take-a-node-offline-for-maintenance) is not safe now, " +
			"because something else has failed since it was announced, or because it was announced with an override",
		risk: "requests fail while these nodes are stopped",
		do:   "unless you accept that, leave them running until the other findings have ended, or end the maintenance",
		found: func(s *admin.Status) string {
			what := "in maintenance, but not safe to stop (" + strings.Join(s.UnsafeMaintenance, "; ") + ")"
			return when(len(s.UnsafeMaintenance) > 0, lapsesMessage(s.Upkeep.Maintenance, what))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.Maintenance) },
		cure:  endMaintenance, ends: endMaintenance,
	},
	{
		code: admin.ReasonMigrating, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "a bucket has a [migration](migration.md) that is not finished, or a [MinIO volume](minio-server.md#a-minio-volume) is being copied",
		risk:  "what is not copied yet depends on the source. The bucket's lifecycle rules and replication wait",
		do:    "`partctl migrate status` shows the progress. When everything is copied, run `partctl migrate finish --bucket BUCKET`. The buckets of the node's own MinIO volume finish automatically",
		found: func(s *admin.Status) string { return migrating(s, false) },
	},
	{
		code: admin.ReasonVolumeNotFreed, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "the node has copied its [MinIO volume](minio-server.md#a-minio-volume), and MinIO's files are not freed yet",
		risk:  "MinIO's files keep using space",
		do:    "check your applications, then run `partctl migrate free`, which permanently deletes MinIO's files. If it is already running, wait",
		found: func(s *admin.Status) string {
			return when(awaitsFree(s.Takeover), admin.DescribeTakeover(s.Takeover.State))
		},
	},
	{
		code: admin.ReasonBucketRestoring, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "an operator is [restoring a bucket](bucket-restore.md) to an earlier time",
		risk:  "clients get 503 for the objects of this bucket until the restore ends",
		do:    "wait. `partctl bucket restore BUCKET --status` shows the progress",
		found: func(s *admin.Status) string { return restoringBuckets(s, false) },
	},
	{
		code: admin.ReasonMaintenance, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "an operator announced [maintenance](../guides/nodes.md#take-a-node-offline-for-maintenance) of the named nodes. Until it ends, their drives are not marked out for being offline or missing",
		risk:  "while such a node is offline, redundancy stays reduced, because its data is not rebuilt",
		do:    "when the work is done, or if the node will not come back, end the maintenance",
		found: func(s *admin.Status) string {
			return when(len(s.UnsafeMaintenance) == 0, lapsesMessage(s.Upkeep.Maintenance, "in maintenance"))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.Maintenance) },
		cure:  endMaintenance, ends: endMaintenance,
	},
	{
		code: admin.ReasonGCPaused, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "an operator paused garbage collection, usually for a [file copy](registry-backups.md#restore-a-plain-file-copy)",
		risk:  "deleted and overwritten objects keep using space until the pause ends",
		do:    "wait for the backup to finish, then resume garbage collection",
		found: func(s *admin.Status) string { return lapsesMessage(s.Upkeep.GCPauses, "garbage collection is paused") },
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.GCPauses) },
		cure:  always("partctl", "gc", "resume"), ends: always("partctl", "gc", "resume"),
	},
	{
		code: admin.ReasonSchemePaused, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "an operator paused the re-encoding of existing data",
		risk:  "existing objects keep their scheme, and the cluster does not choose a wider one when drives are added",
		do:    "resume re-encoding when the cluster can take the load",
		found: func(s *admin.Status) string { return when(s.SchemePaused, "re-encoding is paused") },
		cure:  always("partctl", "scheme", "resume"), ends: always("partctl", "scheme", "resume"),
	},
	{
		code: admin.ReasonMigrationPaused, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "an operator paused the [migration](migration.md) of the named buckets",
		risk:  "what is not copied yet depends on the source",
		do:    "resume the migration when the source can take the load",
		found: pausedMigrations, cure: resumeMigrations, ends: resumeMigrations,
	},
	{
		code: admin.ReasonUpgradeHeld, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "an operator, `partctl cluster restart` or `helm upgrade` holds the cluster version, " +
			"so that you can [downgrade](../guides/upgrade.md)",
		risk: "features that need a newer cluster version stay unavailable",
		do:   "once you want to keep the new release, run `partctl upgrade --release`. You cannot downgrade afterwards",
		found: func(s *admin.Status) string {
			return when(len(s.Upkeep.UpgradeHolds) > 0, "the cluster version is held")
		},
		ends: always("partctl", "upgrade", "--release"),
	},
	{
		code: admin.ReasonVersionsUnexpired, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "the named buckets consist mostly of noncurrent versions (over 10,000, or over 1 GiB) or delete markers (over 10,000), and no enabled lifecycle rule removes them",
		risk:  "old versions and delete markers keep filling the drives and the registry",
		do:    "add a rule that [expires old versions](../guides/lifecycle.md#expire-old-versions). If you want to keep every version, do nothing",
		found: func(s *admin.Status) string { return unexpiredVersionsMessage(s.UnexpiredVersions) },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "bucket", "list") },
	},
	{
		code: admin.ReasonProxyUntrusted, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "in the last hour, a policy tested `aws:SourceIp` for a request with a forwarding header from a public address that is not in `trusted_proxies`. Any client can send such a header, and it is ignored",
		risk:  proxyRisk,
		do:    trustOwnProxy,
		found: func(s *admin.Status) string {
			return when(len(s.Upkeep.InternalProxies) == 0, lapsesMessage(s.Upkeep.PublicProxies, proxyFound))
		},
	},
	{
		code: admin.ReasonSettingsInactive, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "the named buckets have a QingStor notification, replication, mirror or logging setting that an earlier release stored without applying it",
		risk:  "the bucket's owner may expect events, copies or logs that do not exist",
		do:    "ask the owner to put the setting again, which validates and activates it, or to delete it",
		found: func(s *admin.Status) string { return inactiveSettingsMessage(s.InactiveSettings) },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "bucket", "list") },
	},
	{
		code: admin.ReasonNoRedundancy, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "each object has only one copy, because there is one drive or the scheme is 1+0",
		risk:  "a drive failure loses all data on that drive",
		do:    "[add a drive](../guides/drives.md#add-a-drive) or [a node](../guides/nodes.md#add-a-node). It gets the second copy automatically. With scheme 1+0, also run `partctl scheme set 1+1`",
		found: func(s *admin.Status) string {
			if s.Scheme == layout.SingleCopy {
				return "scheme 1+0 keeps one copy of each object; a drive failure will lose data"
			}
			return when(s.Groups.Empty > 0, "each object has only one copy, on one drive")
		},
		cure: addSecondCopy,
	},
	{
		code: admin.ReasonDrivesShared, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "several drives are directories on one file system or one disk. The fault tolerance counts them as one drive, and space that they share counts once",
		risk:  "these drives fail together, which can lose data",
		do:    "check that each drive is mounted, and [move each directory to its own disk](../guides/drives.md#drives-that-share-a-disk). A test cluster needs no change",
		found: func(s *admin.Status) string { return s.Sharing.DescribeDisks() },
		nodes: func(s *admin.Status) []admin.NodeRef { return nodesOnDisks(s.Sharing) },
	},
	{
		code: admin.ReasonHostShared, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "several nodes run on one host, for example in containers. The fault tolerance says whether that host can fail",
		risk:  "these nodes fail together, which can lose data",
		do:    "run each node on its own host. A test cluster needs no change",
		found: func(s *admin.Status) string { return s.Sharing.DescribeHosts() },
		nodes: func(s *admin.Status) []admin.NodeRef { return slices.Concat(s.Sharing.Hosts...) },
	},
	{
		code: admin.ReasonCapacityLimited, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "a small drive limits the usable capacity: more than 20% of the total space cannot be used with the current scheme",
		risk:  "when that drive is full, uploads are refused or take more space, although other drives have free space",
		do:    "to keep the mirror or erasure coding, add a drive or replace the small one. On a single node you can instead [use all drives without redundancy](../guides/drives.md#use-all-drives-without-redundancy); a drive failure then loses data",
		found: capacityLimit,
		cure:  useAllDrives,
	},
	{
		code: admin.ReasonOneDrive, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "a single-node cluster keeps its registry only on the drive that holds the data directory",
		risk:  "if this drive fails, all objects are lost, unless you have a backup of the registry and their chunks are on other drives",
		do:    "[add a drive](../guides/drives.md#add-a-drive), which mirrors the registry automatically, or add a node. Until then, [back up the node](../guides/back-up-and-restore.md#back-up) with `partctl backup create DIR`, or at least the registry",
		found: func(s *admin.Status) string {
			return when(registryOnOneDrive(s) && s.Groups.Total > 0 && !s.MirrorIOError,
				"the registry is on only one drive, in the data directory of "+names(s.Voters)+
					when(s.MirrorFault != "", ", and cannot be mirrored to another drive: "+s.MirrorFault))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Voters },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "registry", "backup", "registry.backup") },
	},
	{
		code: admin.ReasonNarrowed, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "the cluster used to tolerate the failure of a rack or a zone, and no longer does",
		risk:  "a rack or zone failure can lose data",
		do:    "to restore that tolerance, add nodes to the racks or zones that have the fewest",
		found: func(s *admin.Status) string {
			return when(s.Groups.NarrowNode == 0 && s.Groups.Narrow > 0, words.Count(s.Groups.Narrow, "group")+" can no longer tolerate a rack or zone failure")
		},
	},
	{
		code: admin.ReasonSetting, health: admin.HealthOK, severity: admin.SeverityInfo,
		means: "this node's `scheme` setting differs from the cluster's scheme. The setting only applies when a cluster is created",
		risk:  "none",
		do:    "remove or correct the setting, or change the cluster's scheme with `partctl scheme set`",
		found: otherSetting,
		cure: func(s *admin.Status) [][]string {
			return commands("partctl", "scheme", "set", s.Setting.String(), "--dry-run")
		},
	},
	{
		code: admin.ReasonLinkSlow, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "in the last 30 seconds, [uploads waited](../guides/troubleshooting.md#uploads-are-slow) for a node's network link " +
			"that is much slower than the others",
		risk: "uploads that need the node are slow, and others leave its chunks to healing",
		do: "check the speed and errors of the node's interface (`ethtool`, `ip -s link`), its cable and switch port, " +
			"and whether other traffic fills the link",
		found: func(s *admin.Status) string { return when(slowLinks(s).Slow, "uploads wait for "+slowLinks(s).Message) },
		nodes: func(s *admin.Status) []admin.NodeRef { return slowLinks(s).Nodes },
	},
	{
		code: admin.ReasonSlow, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "a voter repeatedly stalls for at least twice `election_timeout`. Its machine is overloaded, or the CPU limit of its container is too low. It votes late, and leadership is moved away from it",
		risk:  "the registry may be briefly without a leader",
		do:    "give the node more CPU time. If enough other nodes can vote, you can instead make it a non-voter with `partctl node demote`",
		found: func(s *admin.Status) string {
			return when(len(s.Slow) > 0, "repeated stalls delay the registry votes of: "+names(s.Slow))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Slow },
		cure:  demoteSlow,
	},
	{
		code: admin.ReasonCertificateExpires, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: time.Hour,
		means: "the TLS certificate of the named nodes, or one in its chain, expires within 14 days. " +
			"A certificate that is valid for a week or less is reported in the last 25% of its lifetime",
		risk: "clients will refuse to connect to these nodes when it expires",
		do:   "[replace the files](../guides/tls.md) that `client_tls_cert` and `client_tls_key` point to. No restart is needed",
		found: func(s *admin.Status) string {
			return when(len(invalidCertificates(&s.Upkeep)) == 0, lapsesMessage(s.Upkeep.CertificatesExpiring, "the TLS certificate expires soon"))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.CertificatesExpiring) },
	},
	{
		code: admin.ReasonCertificateUnusable, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "the TLS certificate files have changed and no longer contain a valid certificate and key. The node keeps serving the previous certificate",
		risk:  "the node will not start after its next restart",
		do:    "put [a matching certificate and key](../guides/tls.md) in these files, readable by the user that runs partd",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.CertificatesUnusable, "the TLS certificate files are unusable, so the previous certificate is served")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.CertificatesUnusable) },
	},
	{
		code: admin.ReasonCertificateUnusable, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "the TLS certificate file has intermediate certificates that belong to another certificate",
		risk:  "clients that lack the right intermediate certificate refuse to connect",
		do:    "write the certificate, followed by the chain that came with it, to `client_tls_cert`. No restart is needed",
		found: func(s *admin.Status) string {
			return when(len(s.Upkeep.CertificatesUnusable) == 0, lapsesMessage(s.Upkeep.ChainsWrong, "the TLS certificate has a wrong chain"))
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.ChainsWrong) },
	},
	{
		code: admin.ReasonAdminTokenUnusable, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 15 * time.Minute,
		means: "`admin_token_file` has become empty, too short, too large or unreadable. The node keeps accepting the previous token",
		risk:  "the previous token is not revoked, and the node may not start after its next restart",
		do: "[write a token](../guides/admin-access.md#change-the-admin-token) of 16 to 4096 bytes to the file, " +
			"readable by the user that runs partd. No restart is needed",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.AdminTokensUnusable, "the admin token file is unusable, so the previous token stays valid")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.AdminTokensUnusable) },
	},
	{
		code: admin.ReasonRebuildWait, health: admin.HealthOK, severity: admin.SeverityWarning, // the rebuild has its own alerts
		means: "a pod [replaces a lost volume](../guides/kubernetes.md#replace-a-lost-volume), and stays unready until its data is rebuilt",
		risk: "the pod gets no client requests, and evictions wait. " +
			"Do not restart other pods, because kubectl rollout restart may not wait",
		do: "wait for the rebuild. If you override the wait with `partctl node skip-wait`, " +
			"Kubernetes may evict another pod, which can make objects unreadable or lose them",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.RebuildWaits, "pods are not ready until their lost volumes are rebuilt")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.RebuildWaits) },
	},
	{
		code: admin.ReasonProxyUntrusted, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "in the last hour, a policy tested `aws:SourceIp` for a request with a forwarding header, such as `X-Forwarded-For`, " +
			"from a private or loopback address that is not in `trusted_proxies`. The header is ignored",
		risk:  proxyRisk,
		do:    trustOwnProxy,
		found: func(s *admin.Status) string { return lapsesMessage(s.Upkeep.InternalProxies, proxyFound) },
	},
	{
		code: admin.ReasonAccessKeyExpires, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: time.Hour,
		means: "access keys expire within 7 days. Keys that are disabled or have already expired are not reported",
		risk:  "clients that still use these keys will be refused when they expire",
		do:    "create a new key with `partctl key create`, switch the clients to it, and delete the old key. If the access is meant to end, do nothing",
		found: func(s *admin.Status) string { return expiringKeysMessage(s.ExpiringKeys) },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "key", "list") },
	},
	{
		code: admin.ReasonVaultTokenExpires, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "the named nodes have a token for Vault or OpenBao that they cannot replace. Either the token in `vault_token_file` reaches its maximum lifetime within 7 days, or a new login has failed",
		risk:  "when the token expires, downloads and uploads with the KMS keys in that server get 503",
		do:    "write a new periodic token to `vault_token_file`, or a new secret ID to `vault_approle_secret_file`, or correct the Kubernetes role. No restart is needed; see [Keep the token valid](../guides/kms.md#keep-the-token-valid)",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.VaultExpiring, "a Vault token will expire")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.VaultExpiring) },
	},
	{
		code: admin.ReasonOldKeySaved, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "`secrets.json` on the named nodes holds a key-encryption key that the settings have replaced. " +
			"It was replaced before release 0.8, a restore brought it back, or the node cannot erase it by itself, as without registry backups",
		risk: "whoever gets the drive can decrypt objects with that key and an older registry backup",
		do: "registry backups from before the rotation need the key. If you keep any, copy `sealing_keys` from `secrets.json` to a safe place. " +
			"Then run `partctl key re-encrypt --erase-old-keys`",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.OldKeysSaved, "secrets.json still holds an old key-encryption key; keep a copy if older backups need it")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.OldKeysSaved) },
	},
	{
		code: admin.ReasonKMSGrantMissing, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "a bucket's default KMS key is not granted to its owner or to an access key for the bucket, or the bucket is public and the key is not",
		risk:  "their uploads get 400 and their downloads get 403, for objects with that key",
		do:    "[grant the key](../guides/kms.md#find-missing-grants), also in the provisioning document if that lists it. If they are not meant to use those objects, do nothing",
		found: func(s *admin.Status) string { return missingGrantsMessage(s.MissingGrants) },
		cure:  func(s *admin.Status) [][]string { return missingGrantsCommands(s.MissingGrants) },
	},
	{
		code: admin.ReasonTooManyUploads, health: admin.HealthOK, severity: admin.SeverityWarning, // any client can cause it, so it has no alert
		means: "the named buckets have as many incomplete multipart uploads as `max_open_uploads` allows",
		risk:  "new multipart uploads to those buckets get 503. Open uploads and other requests continue",
		do:    "[abort abandoned uploads](../guides/lifecycle.md#abort-old-uploads-in-all-buckets), or raise `max_open_uploads`",
		found: func(s *admin.Status) string { return openUploadsMessage(s.OpenUploads) },
		cure:  func(s *admin.Status) [][]string { return openUploadsCommands(s.OpenUploads) },
	},
	{
		code: admin.ReasonBackupFailed, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "a scheduled backup failed, is incomplete or was killed, or its off-site copy failed or was left out",
		risk:  backupRisk,
		do:    backupAdvice,
		found: backupFailed,
	},
	{
		code: admin.ReasonBackupOverdue, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "no run has succeeded for the scheduled interval and 45 minutes. The limit is 1.5 intervals if that is shorter, " +
			"or while a run is working. The job does not start, fails, hangs or is still copying",
		risk:  backupRisk,
		do:    backupAdvice,
		found: backupOverdue,
	},
	{
		code: admin.ReasonBackupDamaged, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: 5 * time.Minute,
		means: "the last backup run into a directory knew of damage in backups that it has kept, and could not repair it",
		risk:  "a restore from one of those backups fails, or lacks objects",
		do: "check the backup drive. `partctl backup verify DIR --backup NUMBER` lists the objects. " +
			"The finding ends with the first run into that directory after those backups have expired or you have deleted them. " +
			"If you have given the directory up, run `partctl backup schedule` with the new one, or with `--off`",
		found: backupDamaged,
	},
	{
		code: admin.ReasonBackupOld, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: time.Hour,
		means: "a scheduled registry backup failed on the named nodes, or is an hour overdue. Earlier backups are kept",
		risk:  "if every copy of the registry is lost, you lose all writes since the newest registry backup",
		do:    "check that `backup_dir` is mounted, writable and has free space. The node retries within 15 minutes. Until then, [back up the registry manually](registry-backups.md#back-up-the-registry)",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.BackupsOld, "scheduled registry backups are failing or overdue")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.BackupsOld) },
		cure:  func(*admin.Status) [][]string { return commands("partctl", "registry", "backup", "registry.backup") },
	},
	{
		code: admin.ReasonTaskOverdue, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: time.Hour,
		means: "a drive has not been fully scrubbed for three times `scrub_period`, or a lifecycle or orphan scan began two days ago and has not succeeded since",
		risk:  "damage goes unnoticed, or expired and unreferenced data keeps using space",
		do:    "leave the node running until the task has [caught up](background-work.md#downtime-and-wrong-clocks). If it makes no progress, check the node's clock, check that healing is not paused, and search the log for `will retry`",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.TasksOverdue, "background tasks are overdue")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.TasksOverdue) },
		cure: func(*admin.Status) [][]string {
			return [][]string{{"partctl", "scrub", "status"}, {"partctl", "lifecycle", "status"}}
		},
	},
	{
		// Health stays ok, because the restarts that end this finding wait for that.
		code: admin.ReasonSettingsDiffer, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: time.Hour,
		means: "nodes use different root keys, or different values of a setting that changes the responses to clients, " +
			"or a setting is outside its [range](configuration.md)",
		risk: "where nodes differ, an upload can be refused, stored unencrypted, or stored in the wrong bucket, depending on the node. " +
			"A value that is out of range still applies, and can drop notifications or stall healing",
		do: "give all nodes the same root key. For another setting, set one value with `partctl config set`, and " +
			"[remove the nodes' own values](../guides/settings.md#remove-an-override). `partctl health` shows the steps",
		found: func(s *admin.Status) string { return settingDifferencesMessage(s.SettingsDiffer) },
		cure:  func(s *admin.Status) [][]string { return settingDifferencesCommands(s.SettingsDiffer) },
	},
	{
		code: admin.ReasonProvisioning, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: time.Hour,
		means: "the provisioning document of the named nodes differs from the registry. Its revision was already applied, an item has a conflict, or the cluster is not fully upgraded",
		risk:  "the named buckets, users or keys are missing, or are not as the document declares",
		do:    "to apply the document, raise its `revision` and restart the node, or run `partctl apply`. To keep the current state, update the document and restart the node. The node's log lists every item; see [provisioning conflicts](provisioning.md#conflicts)",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.ProvisioningDiffers, "the provisioning document differs from the registry")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.ProvisioningDiffers) },
	},
	{
		code: admin.ReasonOneDrive, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "the registry's mirror has I/O errors. The node keeps a mirror that it cannot read, because it may have newer metadata",
		risk:  "the registry is on only one drive, and the mirror's drive may be failing",
		do: "check that drive and the kernel log (`dmesg`). If the error persists and your latest objects are listed, " +
			"rename the `mirror` directory on that drive. The node then writes a new mirror, and you can delete the old one",
		found: func(s *admin.Status) string {
			return when(registryOnOneDrive(s) && s.MirrorIOError, "the registry cannot be mirrored to another drive: "+s.MirrorFault)
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return s.Voters },
	},
	{
		code: admin.ReasonDriveUnreadable, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "a drive failed to read some files when it was opened. Its node keeps them, and reads them again from time to time. " +
			"While their chunks are missing, health also reports `drive_incomplete`",
		risk: "the drive may be failing, and it does not compact its older data",
		do: "check the drive (`smartctl -a`), its cable and the kernel log (`dmesg`). " +
			"If chunks stay missing, see [A drive cannot read some files](../guides/troubleshooting.md#a-drive-cannot-read-some-files)",
		found: func(s *admin.Status) string {
			return lapsesMessage(s.Upkeep.DrivesUnreadable, "drives cannot read some files")
		},
		nodes: func(s *admin.Status) []admin.NodeRef { return lapsesNodes(s.Upkeep.DrivesUnreadable) },
	},
	{
		code: admin.ReasonDriveChunks, health: admin.HealthOK, severity: admin.SeverityWarning,
		means: "a drive holds more than 100 million chunks. Its node keeps an index of them in memory, and reads it at every start",
		risk:  "the node starts slowly and may run out of memory",
		do:    "add nodes or drives, or delete objects. Allow 24 MB of memory per million chunks on a node. `partctl node list -o json` shows the `chunks` of each drive",
		found: func(s *admin.Status) string {
			return when(s.Stores.TooManyChunks > 0, fmt.Sprintf("%s with more than %d million chunks", words.Count(s.Stores.TooManyChunks, "drive"), admin.MaxDriveChunks/1_000_000))
		},
		cure: inviteNode,
	},
	{
		code: admin.ReasonDrivesFilling, health: admin.HealthOK, severity: admin.SeverityWarning, alertAfter: time.Hour,
		means: "some drives are more than 80% full",
		risk:  "uploads will be refused when too many drives are full",
		do:    "add drives or delete objects; see [Drives are full](../guides/troubleshooting.md#drives-are-full)",
		found: func(s *admin.Status) string {
			var all []string
			if s.Stores.Over90 > 0 {
				all = append(all, words.Count(s.Stores.Over90, "drive")+" more than 90% full")
			}
			if s.Stores.Over80 > 0 {
				all = append(all, words.Count(s.Stores.Over80, "drive")+" more than 80% full")
			}
			return strings.Join(all, ", ")
		},
		cure: inviteNode,
	},
}

func downNodes(s *admin.Status) []admin.NodeRef { return s.Down }

// OthersDown reports whether the only voter is without the other copies of the registry.
func OthersDown(s *admin.Status) bool {
	return s.Quorum().Single() && len(s.Copies) > 0 &&
		!slices.ContainsFunc(s.Copies, func(n admin.NodeRef) bool { return !isOffline(s, n) })
}

func cutOff(s *admin.Status) string {
	return when(len(s.CutOff) > 0, "cannot connect to the registry leader, so every request gets 503: "+names(s.CutOff))
}

func whyWaiting(s *admin.Status) string {
	if len(s.Rebuilds) > 0 && len(s.Evidence.Stuck) == 0 {
		return "queued for the rebuild"
	}
	return "waiting for another drive with enough free space"
}

func howMissing(s *admin.Status) string {
	if len(s.Rebuilds) > 0 && len(s.Lost)+s.Stores.NoDrives == 0 {
		return " marked dead and not rebuilt yet"
	}
	return " missing on a running node"
}

func whoIsDown(s *admin.Status) string { return when(len(s.Down) > 0, "; down: "+names(s.Down)) }

func commands(words ...string) [][]string { return [][]string{words} }

func always(words ...string) func(*admin.Status) [][]string {
	return func(*admin.Status) [][]string { return commands(words...) }
}

func askDoctor(*admin.Status) [][]string { return commands("partctl", "doctor") }

func inviteNode(*admin.Status) [][]string { return commands("partctl", "node", "invite") }

func fencedNodes(s *admin.Status) (all []admin.NodeRef) {
	for _, f := range s.Fenced {
		all = append(all, f.Node)
	}
	return all
}
