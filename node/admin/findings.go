package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Severity says how soon somebody should look at a finding.
type Severity string

// The values of Severity.
const (
	SeverityCritical Severity = "critical" // now, at any hour
	SeverityWarning  Severity = "warning"  // today
	SeverityInfo     Severity = "info"     // good to know
)

// Reason is one finding behind a verdict. One that is only a warning leaves it at HealthOK.
type Reason struct {
	Code     string   `json:"code"` // one of the Reason constants
	Message  string   `json:"message"`
	Severity Severity `json:"severity,omitempty"` // earlier programs say none of what follows
	Risk     string   `json:"risk,omitempty"`     // what is lost or refused if nothing is done
	Do       string   `json:"do,omitempty"`
	// Commands help, or do it, word by word.
	Commands [][]string `json:"commands,omitempty"`
	Nodes    []NodeRef  `json:"nodes,omitempty"` // it is about
	Since    *time.Time `json:"since,omitempty"` // absent: for less than half a minute, or for longer than the events reach
}

// Codes of Reason.
const (
	ReasonNoLeader      = "no_leader"
	ReasonNoGroups      = "no_groups"
	ReasonNodeDown      = "node_down"
	ReasonStoreDown     = "store_down"
	ReasonStoreFenced   = "store_fenced"
	ReasonGroupDegraded = "group_degraded"
	ReasonWithoutMargin = "group_without_margin"
	ReasonUnreadable    = "group_unreadable"
	ReasonSplit         = "registry_split"
	ReasonDiffers       = "registry_differs"
	ReasonDamaged       = "registry_damaged"
	ReasonDisk          = "registry_disk"
	ReasonOutdated      = "node_outdated"
	ReasonRoom          = "registry_room"
	ReasonMoving        = "slots_moving"
	ReasonWaiting       = "slots_waiting"
	ReasonVote          = "registry_vote"
	ReasonDrivesFull    = "drives_full"
	ReasonDrivesFilling = "drives_filling"
	ReasonClock         = "clock_wrong"
	ReasonSlow          = "node_slow"
	ReasonNoRedundancy  = "no_redundancy"
	ReasonNarrowed      = "group_narrowed"
	ReasonOneDrive      = "registry_one_drive"
	ReasonAlone         = "registry_alone"
	ReasonSetting       = "scheme_setting"
	ReasonChunksMissing = "chunks_missing"

	ReasonCutOff          = "node_cut_off"
	ReasonUploadsRefused  = "uploads_refused"
	ReasonCapacityLimited = "capacity_limited"

	ReasonCertificateExpires  = "certificate_expires"
	ReasonCertificateUnusable = "certificate_unusable"
	ReasonBackupOld           = "backup_old"
	ReasonRestoreHold         = "restore_hold"
	ReasonGCPaused            = "gc_paused"
	ReasonKeyMissing          = "encryption_key_missing"
)

// finding is something to look for in a Status, and what is known of it beforehand. The
// manual has its table of codes from here; links are as they are there.
type finding struct {
	code     string
	health   Health
	severity Severity
	patience time.Duration // for which it lasts before somebody is called; 0: nobody is
	means    string
	risk     string
	do       string

	found func(*Status) string // says it of this cluster; "" if it is not so
	nodes func(*Status) []NodeRef
	cure  func(*Status) [][]string
}

// findings are in the order of how bad they are.
var findings = []finding{
	{
		code: ReasonDamaged, health: HealthUnavailable, severity: SeverityCritical, patience: time.Minute,
		means: "the only voter's registry is damaged or outdated, and it cannot be rebuilt automatically without risking acknowledged writes",
		risk:  "all reads and writes are refused",
		do:    "stop the node and [recover the registry](#recover-a-damaged-registry). Without `--confirm`, the command only shows what would be lost",
		found: func(s *Status) string { return s.Recovery.message() },
		nodes: func(s *Status) []NodeRef { return []NodeRef{s.Recovery.Node} },
		cure:  func(s *Status) [][]string { return s.Recovery.commands() },
	},
	{
		code: ReasonNoLeader, health: HealthUnavailable, severity: SeverityCritical, patience: time.Minute,
		means: "no majority of voters; reads and writes answer 503",
		risk:  "all reads and writes are refused",
		do:    "start the voters. If a majority is lost permanently, stop this node and [recover without a quorum](#recover-without-a-quorum): `partctl registry recover` shows what it would do",
		found: func(s *Status) string { return when(s.Leader == nil && s.Recovery == nil, "no leader is known") },
		nodes: (*Status).down,
		cure:  recoverQuorum,
	},
	{
		code: ReasonNoGroups, health: HealthUnavailable, severity: SeverityWarning, patience: 15 * time.Minute,
		means: "the cluster is still forming",
		risk:  "nothing yet: uploads wait for it",
		do:    "start the missing nodes; a scheme that was set needs k+m drives",
		found: func(s *Status) string {
			return when(s.Groups.Total == 0 && s.Recovery == nil, "there are no placement groups yet")
		},
	},
	{
		code: ReasonUnreadable, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "fewer than k slots of some group can be read, and so the parts in it cannot now",
		risk:  "objects in these groups cannot be read",
		do:    "start the nodes that are down, and mount the missing drives. Give up a drive only if it is lost permanently: objects that have no other copy stay unreadable",
		found: func(s *Status) string {
			return when(s.Groups.Unreadable > 0, count(s.Groups.Unreadable, "group")+" with too few slots up to be read"+
				when(s.Groups.Refusing, ", and uploads are refused")+s.whoIsDown())
		},
		nodes: (*Status).down,
		cure:  goOnWithoutData,
	},
	{
		code: ReasonSplit, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "the named node has acknowledged data that the others lack, because one of them was started from an earlier copy of its directory",
		risk:  "acknowledged writes are lost with the wrong choice",
		do:    "[choose](#a-directory-that-went-back-in-time); delete nothing",
		found: func(s *Status) string {
			return when(len(s.Split) > 0, "the others lack what was acknowledged and is in the registry of: "+names(s.Split)+
				"; stop it, and make its history that of all (partctl registry recover, adopt) or give it up (partctl registry discard)")
		},
		nodes: func(s *Status) []NodeRef { return s.Split },
	},
	{
		code: ReasonDrivesFull, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "uploads are refused (507), because too many drives are full. All else goes on",
		risk:  "all uploads are refused",
		do:    "delete objects, or add drives; see [full drives](#full-drives). If one drive still has free space, [scheme 1+0](operate.md#use-all-drives-of-a-node-without-redundancy) uses it, without redundancy",
		found: func(s *Status) string {
			return when(s.Groups.Refusing && s.Stores.Full > 0, s.Stores.full()+", and uploads are refused; reading and deleting go on")
		},
		cure: resumeUploads,
	},
	{
		code: ReasonStoreFenced, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "uploads are refused (503), because too many stores take no writes. All else goes on",
		risk:  "all uploads are refused, and data is lost with the next drives",
		do:    "look at the drives and the kernel's logs, add drives or nodes that take over, then [replace the drives](operate.md#drives)",
		found: func(s *Status) string {
			return when(s.Groups.Refusing && s.Stores.Fenced > 0, count(s.Stores.Fenced, "store")+" fenced, and uploads are refused; reading and deleting go on")
		},
		nodes: fencedNodes, cure: replaceFenced,
	},
	{
		code: ReasonAlone, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "one of two nodes is away, or its registry is being filled, and clients' writes are refused (503): what they acknowledge has to be in the registry of both. Reading goes on",
		risk:  "all writes are refused, and the next loss is not survived",
		do:    "start the node. If it is lost permanently, [replace it](#replace-one-of-two-nodes), or [go back to one node](operate.md#go-back-to-one-node) and one copy of each object",
		found: func(s *Status) string {
			return when(s.Alone, "the other node with a copy of the registry is away, or behind, and clients' writes are refused; reading goes on"+s.whoIsDown())
		},
		nodes: (*Status).down,
		cure:  endAlone,
	},
	{
		code: ReasonUploadsRefused, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "uploads are refused (503), because too few drives are online to store them with redundancy. Reads and deletes continue",
		risk:  "all uploads are refused, and the next drive failure loses data",
		do:    "start the node or mount the drive that is offline. If it is lost permanently, add a node or a drive: uploads resume within seconds. To continue with one drive and no redundancy, run `partctl scheme set 1+0 --override no-margin`",
		found: func(s *Status) string {
			explained := s.Leader == nil || s.Alone || s.Groups.Unreadable+s.Stores.Full+s.Stores.Fenced > 0 // by a finding above
			return when(s.Groups.Refusing && !explained, fmt.Sprintf("uploads are refused: no group has the %d writable drives that scheme %s needs%s",
				s.Scheme.FewestStores(), s.Scheme, s.whoIsDown()))
		},
		nodes: (*Status).down,
		cure:  resumeUploads,
	},
	{
		code: ReasonRoom, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "uploads are refused (507), because most voters have little room for the registry. All else goes on",
		risk:  "all uploads are refused",
		do:    "make room on the disks of the registry; see [a full disk](#a-full-disk-of-the-registry)",
		found: func(s *Status) string {
			return when(s.registryFull(), "little room for the registry on most voters, and uploads are refused; reading and deleting go on: "+names(s.Tight))
		},
		nodes: func(s *Status) []NodeRef { return s.Tight },
	},
	{
		code: ReasonCutOff, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "the node that answers hears from the registry leader but cannot connect to it, usually because of a one-way firewall rule. Leadership moves automatically if more nodes can reach another voter",
		risk:  "requests to this node fail with 503",
		do:    "allow connections to the peer and gossip ports (7071 and 7072) in both directions between all nodes; check with `partctl doctor`",
		found: func(s *Status) string { return when(slices.Contains(s.CutOff, s.Node), s.cutOff()) },
		nodes: func(s *Status) []NodeRef { return s.CutOff },
		cure:  askDoctor,
	},
	{
		code: ReasonKeyMissing, health: HealthUnavailable, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "the named nodes lack a key-encryption key that SSE-S3 objects or access keys were encrypted with",
		risk:  "these objects and access keys get 503 from those nodes",
		do:    "add the key to `sealing_keys`, or restore `secrets.json`, and restart the node. If the key is lost, delete the objects and access keys that need it",
		found: func(s *Status) string { return s.Upkeep.KeysMissing.message("a key-encryption key is missing") },
		nodes: func(s *Status) []NodeRef { return s.Upkeep.KeysMissing.nodes() },
		cure:  askDoctor,
	},
	{
		code: ReasonDiffers, health: HealthDegraded, severity: SeverityCritical, patience: 5 * time.Minute,
		means: "members have different registry states at the same log index. One that differs from a majority has left by itself",
		risk:  "nodes may answer differently",
		do:    "nothing if it passes: the node fetches another copy, or raises `registry_split`. Without a majority: keep all nodes as they are and compare their registries",
		found: func(s *Status) string { return s.Digest.differs() },
		nodes: func(s *Status) []NodeRef { return s.Digest.Other },
		cure:  func(*Status) [][]string { return commands("partctl", "support", "bundle") },
	},
	{
		code: ReasonCertificateExpires, health: HealthDegraded, severity: SeverityCritical, patience: 3 * time.Minute,
		means: "the TLS certificate of the named nodes has expired",
		risk:  "clients refuse to talk to these nodes",
		do:    "[renew the files](set-up.md#tls) that `client_tls_cert` and `client_tls_key` name; no restart is needed",
		found: func(s *Status) string { return s.Upkeep.CertificatesExpired.message("the TLS certificate has expired") },
		nodes: func(s *Status) []NodeRef { return s.Upkeep.CertificatesExpired.nodes() },
	},
	{
		code: ReasonDamaged, health: HealthDegraded, severity: SeverityWarning, patience: 15 * time.Minute,
		means: "nodes found their copy of the registry damaged, or [an earlier one](#a-directory-that-went-back-in-time), and are being filled with another; it needs a majority of the other voters",
		risk:  "one copy of the registry is missing until then",
		do:    "look at their drives, and who put old directories back; the copy that was given up is in `registry-quarantined-<n>` in the data directory, until the next one. If most voters are damaged, [recover without a quorum](#recover-without-a-quorum)",
		found: func(s *Status) string {
			return when(len(s.Damaged) > 0 && s.Recovery == nil, "found its registry damaged, or an earlier copy, and the others fill another: "+names(s.Damaged))
		},
		nodes: func(s *Status) []NodeRef { return s.Damaged },
		cure:  askDoctor,
	},
	{
		code: ReasonCutOff, health: HealthDegraded, severity: SeverityWarning, patience: 3 * time.Minute,
		means: "the named node hears from the registry leader but cannot connect to it, usually because of a one-way firewall rule. Leadership moves automatically if more nodes can reach another voter",
		risk:  "requests to that node fail with 503",
		do:    "allow connections to the peer and gossip ports (7071 and 7072) in both directions between all nodes; check with `partctl doctor`",
		found: func(s *Status) string { return when(!slices.Contains(s.CutOff, s.Node), s.cutOff()) },
		nodes: func(s *Status) []NodeRef { return s.CutOff },
		cure:  askDoctor,
	},
	{
		code: ReasonDisk, health: HealthDegraded, severity: SeverityWarning, patience: 5 * time.Minute,
		means: "a registry file could not be written or synced. The node serves no registry, tries again every 2 s, and goes on by itself",
		risk:  "one copy of the registry is missing until then",
		do:    "look at the drive and the kernel's log",
		found: func(s *Status) string {
			return when(len(s.Faulty) > 0, "the disk of the registry had a fault, and the node waits for it: "+names(s.Faulty))
		},
		nodes: func(s *Status) []NodeRef { return s.Faulty },
		cure:  askDoctor,
	},
	{
		code: ReasonOutdated, health: HealthDegraded, severity: SeverityWarning, patience: 30 * time.Minute,
		means: "the program of a node is too old for its registry, usually after a step back. It serves its store and waits; its copy is kept",
		risk:  "one copy of the registry stands still",
		do:    "start that node with the program of the others; see [Upgrade](operate.md#upgrade)",
		found: func(s *Status) string {
			return when(len(s.Outdated) > 0, "runs a program that is too old for the cluster, and waits to be upgraded: "+names(s.Outdated))
		},
		nodes: func(s *Status) []NodeRef { return s.Outdated },
		cure:  func(*Status) [][]string { return commands("partctl", "upgrade", "status") },
	},
	{
		code: ReasonRoom, health: HealthDegraded, severity: SeverityWarning, patience: 10 * time.Minute,
		means: "little room on the disks of the registry of the nodes named",
		risk:  "uploads are refused once most voters have little",
		do:    "make room, or give the registry a disk of its own; see [a full disk](#a-full-disk-of-the-registry)",
		found: func(s *Status) string {
			return when(!s.registryFull() && (len(s.Tight) > 0 || LittleRoom(s.Room)),
				"little room for the registry on the disk of: "+cmp.Or(names(s.Tight), s.Node.Name))
		},
		nodes: func(s *Status) []NodeRef { return s.Tight },
	},
	{
		code: ReasonVote, health: HealthDegraded, severity: SeverityWarning, patience: 30 * time.Minute,
		means: "a node that was lost for good has a vote in the registry, and no other member can take it yet",
		risk:  "the majority, with the next losses",
		do:    "add a node; or remove the lost one, if three voters are left",
		found: func(s *Status) string {
			return when(len(s.Absentees) > 0, "counts as lost and still has a vote in the registry: "+names(s.Absentees))
		},
		nodes: func(s *Status) []NodeRef { return s.Absentees },
		cure: func(s *Status) [][]string {
			if len(s.Voters)-len(s.Absentees) < 3 { // "member remove" would be refused
				return inviteNode(s)
			}
			return forEach(s.Absentees, "partctl", "member", "remove")
		},
	},
	{
		code: ReasonWithoutMargin, health: HealthDegraded, severity: SeverityCritical, patience: 5 * time.Minute,
		means: "readable, and the next loss is not survived; a fenced store counts as lost here",
		risk:  "parts, with the next loss",
		do:    "start the node or mount the drive at once. If it is lost permanently, [replace the node](operate.md#replace-a-dead-node) or [the drive](operate.md#drives)",
		found: func(s *Status) string {
			return when(s.Groups.WithoutMargin > 0, count(s.Groups.WithoutMargin, "group")+" would not survive another loss"+s.whoIsDown())
		},
		nodes: (*Status).down,
		cure:  restoreRedundancy,
	},
	{
		code: ReasonGroupDegraded, health: HealthDegraded, severity: SeverityWarning, patience: 15 * time.Minute,
		means: "a slot is down, and one more loss is survived",
		risk:  "these groups survive fewer losses than they should",
		do:    "start partd on the node that is down, or bring its drive back. If it is gone for good, [replace the node](operate.md#nodes) or the drive",
		found: func(s *Status) string {
			return when(s.Groups.Degraded > 0, count(s.Groups.Degraded, "group")+" with slots down"+s.whoIsDown())
		},
		nodes: (*Status).down,
		cure:  func(s *Status) [][]string { return forEach(s.Down, "partctl", "member", "replace") },
	},
	{
		code: ReasonWaiting, health: HealthDegraded, severity: SeverityWarning, patience: 30 * time.Minute,
		means: "slots of stores that are out or dead have not gone to others. If it lasts for minutes, no store that may have them has room; the event `slots-wait` says how much is missing",
		risk:  "margin: what these stores had is not made anew",
		do:    "add a node or a drive, or delete; the rest happens by itself",
		found: func(s *Status) string {
			return when(s.Stores.Waiting > 0, count(s.Stores.Waiting, "slot")+" of stores that are out or dead: no other store has taken them over, or has room for them")
		},
		cure: inviteNode,
	},
	{
		code: ReasonMoving, health: HealthDegraded, severity: SeverityWarning, patience: 12 * time.Hour,
		means: "slots of groups were given to other stores, which do not have all chunks yet",
		risk:  "nothing, unless it lasts: then a chunk cannot be had",
		do:    "wait; `partctl repair status` says how far it is",
		found: func(s *Status) string {
			return when(s.Groups.Moving > 0, count(s.Groups.Moving, "slot")+" changed hands, and the new store may not have all chunks yet")
		},
		cure: func(*Status) [][]string { return commands("partctl", "repair", "status") },
	},
	{
		code: ReasonNarrowed, health: HealthDegraded, severity: SeverityWarning, patience: 30 * time.Minute,
		means: "chunks of a lost node went to nodes that have others of the same parts: the loss of one node more may be one too many",
		risk:  "parts, with the next node",
		do:    "add a node; the rest happens by itself",
		found: func(s *Status) string {
			return when(s.Groups.NarrowNode > 0, count(s.Groups.NarrowNode, "group")+" would not survive the loss of a node, and did once: a node is to be added")
		},
		cure: inviteNode,
	},
	{
		code: ReasonNodeDown, health: HealthDegraded, severity: SeverityWarning, patience: 30 * time.Minute,
		means: "a node is down that has no slots",
		risk:  "room, and one copy of the registry",
		do:    "start it. If you no longer need it, remove it: `partctl node decommission`",
		found: func(s *Status) string {
			return when(s.Nodes.Idle > 0, count(s.Nodes.Idle, "node")+" without a slot down"+s.whoIsDown())
		},
		nodes: (*Status).down,
		cure:  removeIdle,
	},
	{
		code: ReasonStoreDown, health: HealthDegraded, severity: SeverityWarning, patience: 15 * time.Minute,
		means: "a node runs without one of its stores, or has none in a directory that `store_dirs` names",
		risk:  "margin, and room",
		do:    "mount the drive and restart the node; `partctl node list` says why it is not open. If it is lost permanently, [replace it](operate.md#drives)",
		found: func(s *Status) string {
			return when(s.Stores.Missing+s.Stores.NoDrives > 0, count(s.Stores.Missing+s.Stores.NoDrives, "store")+" missing on a node that runs")
		},
		cure: forgetMissing,
	},
	{
		code: ReasonStoreFenced, health: HealthDegraded, severity: SeverityWarning, patience: 5 * time.Minute,
		means: "a sync failed; the store serves reads and takes no writes",
		risk:  "margin, and room",
		do:    "look at the drive and the kernel's log, then [replace the drive](operate.md#drives). If no other can take over, add a drive or a node first",
		found: func(s *Status) string {
			return when(!s.Groups.Refusing && s.Stores.Fenced > 0, count(s.Stores.Fenced, "store")+" fenced, taking no writes")
		},
		nodes: fencedNodes, cure: replaceFenced,
	},
	{
		code: ReasonClock, health: HealthDegraded, severity: SeverityWarning, patience: 5 * time.Minute,
		means: "the clocks of the nodes named are off by more than a minute, by what most voters' clocks say; or the clocks differ, and no majority agrees. A node that is off by 5 minutes is not ready, for it would refuse clients",
		risk:  "clients of these nodes are refused",
		do:    "look at time synchronisation (NTP) on these nodes; the rest happens by itself",
		found: func(s *Status) string {
			if len(s.WrongClocks) > 0 {
				return wrongClocks(s.WrongClocks)
			}
			return when(s.ClocksDiffer, "the clocks of the nodes differ, and no majority agrees on the time")
		},
		nodes: func(s *Status) (all []NodeRef) {
			for _, c := range s.WrongClocks {
				all = append(all, c.NodeRef)
			}
			return all
		},
		cure: askDoctor,
	},
	{
		code: ReasonDrivesFull, health: HealthDegraded, severity: SeverityWarning, patience: 10 * time.Minute,
		means: "some drives are full; new parts go to the others",
		risk:  "uploads, once too many drives are full",
		do:    "delete, or add drives; see [full drives](#full-drives)",
		found: func(s *Status) string {
			return when(!s.Groups.Refusing && s.Stores.Full > 0, s.Stores.full()+"; new parts go to the others")
		},
		cure: inviteNode,
	},
	{
		code: ReasonChunksMissing, health: HealthOK, severity: SeverityWarning, // its alert is in figures.yml
		means: "all slots are up, but in their last pass the named nodes found chunks missing or damaged that they could not heal. They try again every `heal_interval`",
		risk:  "the parts of these chunks survive fewer losses, or cannot be read",
		do:    "if it outlasts the next pass, look for `chunk not healed` in the logs of these nodes: it has the cause",
		found: func(s *Status) string {
			return when(len(s.Unhealed) > 0 && s.Groups.AtRisk == 0, "chunks are missing or damaged, and could not be healed, on: "+names(s.Unhealed))
		},
		nodes: func(s *Status) []NodeRef { return s.Unhealed },
		cure:  func(*Status) [][]string { return commands("partctl", "repair", "status") },
	},
	{
		code: ReasonRestoreHold, health: HealthOK, severity: SeverityWarning, patience: 12 * time.Hour,
		means: "the registry was restored or recovered. The named nodes free no chunks, so a newer backup can still be restored",
		risk:  "deleted and overwritten objects keep their space, and drives fill up",
		do:    "check that the objects you expect are there, then [release the hold](#release-the-hold)",
		found: func(s *Status) string {
			held := s.Upkeep.RestoreHolds.nodes()
			return when(len(held) > 0, "chunks are on hold since the registry was restored, and none is freed on: "+names(held))
		},
		nodes: func(s *Status) []NodeRef { return s.Upkeep.RestoreHolds.nodes() },
		cure:  func(*Status) [][]string { return commands("partctl", "registry", "release") },
	},
	{
		code: ReasonGCPaused, health: HealthOK, severity: SeverityInfo,
		means: "an operator paused garbage collection, usually for a [backup](operate.md#back-up-a-single-node)",
		risk:  "deleted and overwritten objects keep their space until the pause ends",
		do:    "wait for the backup, then end the pause",
		found: func(s *Status) string { return s.Upkeep.GCPauses.message("garbage collection is paused") },
		nodes: func(s *Status) []NodeRef { return s.Upkeep.GCPauses.nodes() },
		cure:  func(*Status) [][]string { return commands("partctl", "gc", "resume") },
	},
	{
		code: ReasonNoRedundancy, health: HealthOK, severity: SeverityInfo,
		means: "each object has one copy, because there is one drive or the scheme is 1+0",
		risk:  "everything on a drive, if it fails",
		do:    "add a drive or a node; it gets the second copy automatically. With scheme 1+0, also run `partctl scheme set 1+1`",
		found: func(s *Status) string {
			if s.Scheme == layout.SingleCopy {
				return "scheme 1+0 keeps one copy of each object; a drive failure will lose data"
			}
			return when(s.Groups.Empty > 0, "there is one copy of everything, on one drive: add another drive, or a node")
		},
		cure: addSecondCopy,
	},
	{
		code: ReasonCapacityLimited, health: HealthOK, severity: SeverityInfo,
		means: "a small drive limits the usable capacity: the scheme cannot use more than 20% of the total space",
		risk:  "uploads are refused, or take more space, once that drive is full, although others have free space",
		do:    "keep the mirror or erasure coding, and add a drive or replace the small one. Or, on one node, [use all drives without redundancy](operate.md#use-all-drives-of-a-node-without-redundancy): `partctl scheme set 1+0 --override no-margin`",
		found: (*Status).capacityLimit,
		cure:  useAllDrives,
	},
	{
		code: ReasonOneDrive, health: HealthOK, severity: SeverityInfo,
		means: "a cluster of one node has its registry on one drive, that of the data directory",
		risk:  "the registry, and so everything, with this drive",
		do:    "give that node [another drive](operate.md#drives), which mirrors it; else [back it up](operate.md#back-up-the-registry), or add a node",
		found: func(s *Status) string {
			return when(len(s.Voters) == 1 && len(s.Copies) == 0 && s.Mirror == "" && s.Groups.Total > 0,
				"one drive has the registry, that of the data directory of "+names(s.Voters)+
					when(s.MirrorFault != "", ", and no other can mirror it: "+s.MirrorFault))
		},
		nodes: func(s *Status) []NodeRef { return s.Voters },
		cure:  func(*Status) [][]string { return commands("partctl", "registry", "backup", "registry.backup") },
	},
	{
		code: ReasonNarrowed, health: HealthOK, severity: SeverityInfo,
		means: "the loss of a rack or a zone would be one too many, and was not once",
		risk:  "parts, with the next rack or zone",
		do:    "nothing, or add nodes where there are fewest",
		found: func(s *Status) string {
			return when(s.Groups.NarrowNode == 0 && s.Groups.Narrow > 0, count(s.Groups.Narrow, "group")+" would not survive the loss of a rack or a zone, and did once")
		},
	},
	{
		code: ReasonSetting, health: HealthOK, severity: SeverityInfo,
		means: "the node's setting `scheme` is another than the cluster's, which counts",
		risk:  "nothing",
		do:    "change either: the setting, or the scheme by `partctl scheme set`",
		found: (*Status).otherSetting,
		cure: func(s *Status) [][]string {
			return commands("partctl", "scheme", "set", s.Setting.String(), "--dry-run")
		},
	},
	{
		code: ReasonSlow, health: HealthOK, severity: SeverityWarning, patience: 15 * time.Minute,
		means: "a node with a vote stands still again and again, for twice `election_timeout` and more. Its machine, or the CPU limit of its container, is too small for what runs there. Its vote comes late, and leadership keeps away from it",
		risk:  "short times without a leader",
		do:    "give it more CPU time, or take its vote: `partctl member demote`",
		found: func(s *Status) string {
			return when(len(s.Slow) > 0, "stands still again and again, so that its vote in the registry comes late: "+names(s.Slow))
		},
		nodes: func(s *Status) []NodeRef { return s.Slow },
		cure:  func(s *Status) [][]string { return forEach(s.Slow, "partctl", "member", "demote") },
	},
	{
		code: ReasonCertificateExpires, health: HealthOK, severity: SeverityWarning, patience: time.Hour,
		means: "the TLS certificate of the named nodes expires within 14 days; one that was issued for a week or less is in its last quarter",
		risk:  "all clients of these nodes, when it expires",
		do:    "[renew the files](set-up.md#tls) that `client_tls_cert` and `client_tls_key` name; no restart is needed",
		found: func(s *Status) string {
			return when(len(s.Upkeep.CertificatesExpired) == 0, s.Upkeep.CertificatesExpiring.message("the TLS certificate expires soon"))
		},
		nodes: func(s *Status) []NodeRef { return s.Upkeep.CertificatesExpiring.nodes() },
	},
	{
		code: ReasonCertificateUnusable, health: HealthOK, severity: SeverityWarning, patience: 15 * time.Minute,
		means: "the files of the TLS certificate have changed, and hold no valid pair. The node goes on with the pair it had",
		risk:  "the next start of the node, which has only the files",
		do:    "put [a certificate and its key](set-up.md#tls) there, readable by the node's user",
		found: func(s *Status) string {
			return s.Upkeep.CertificatesUnusable.message("the files of the TLS certificate are unusable, and the previous one is served")
		},
		nodes: func(s *Status) []NodeRef { return s.Upkeep.CertificatesUnusable.nodes() },
	},
	{
		code: ReasonBackupOld, health: HealthOK, severity: SeverityWarning, patience: time.Hour,
		means: "a scheduled backup of the registry failed on the named nodes, or is overdue by an hour. The earlier backups stay",
		risk:  "what was written since the newest backup, if every copy of the registry is lost",
		do:    "see that `backup_dir` is mounted, has room and is writable; the node tries again within 15 minutes. Meanwhile [back up by hand](operate.md#back-up-the-registry)",
		found: func(s *Status) string {
			return s.Upkeep.BackupsOld.message("scheduled backups of the registry fail or are late")
		},
		nodes: func(s *Status) []NodeRef { return s.Upkeep.BackupsOld.nodes() },
		cure:  func(*Status) [][]string { return commands("partctl", "registry", "backup", "registry.backup") },
	},
	{
		code: ReasonDrivesFilling, health: HealthOK, severity: SeverityWarning, patience: time.Hour,
		means: "drives are more than 80 %, or 90 %, full",
		risk:  "uploads, soon",
		do:    "see [full drives](#full-drives)",
		found: func(s *Status) string {
			var all []string
			if s.Stores.Over90 > 0 {
				all = append(all, count(s.Stores.Over90, "drive")+" more than 90 % full")
			}
			if s.Stores.Over80 > 0 {
				all = append(all, count(s.Stores.Over80, "drive")+" more than 80 % full")
			}
			return strings.Join(all, ", ")
		},
		cure: inviteNode,
	},
}

func when(is bool, text string) string {
	if !is {
		return ""
	}
	return text
}

func (s *Status) down() []NodeRef { return s.Down }

// OthersDown reports whether the only voter is without the other copies of the registry.
func (s *Status) OthersDown() bool {
	return len(s.Voters) == 1 && len(s.Copies) > 0 &&
		!slices.ContainsFunc(s.Copies, func(n NodeRef) bool { return !slices.Contains(s.Down, n) })
}

func (s *Status) cutOff() string {
	return when(len(s.CutOff) > 0, "cannot connect to the registry leader, so it answers every request with 503: "+names(s.CutOff))
}

func (s *Status) whoIsDown() string { return when(len(s.Down) > 0, "; down: "+names(s.Down)) }

func commands(words ...string) [][]string { return [][]string{words} }

// forEach is a command for each node, with its name at the end.
func forEach(nodes []NodeRef, words ...string) (all [][]string) {
	for _, n := range nodes {
		all = append(all, append(slices.Clone(words), n.Name))
	}
	return all
}

func askDoctor(*Status) [][]string { return commands("partctl", "doctor") }

func inviteNode(*Status) [][]string { return commands("partctl", "node", "invite") }

func fencedNodes(s *Status) (all []NodeRef) {
	for _, f := range s.Fenced {
		all = append(all, f.Node)
	}
	return all
}

// StoreRef names a store.
type StoreRef struct {
	ID   layout.StoreID `json:"id"`
	Node NodeRef        `json:"node"`
	Dir  string         `json:"dir,omitempty"` // "" if the node could not be asked
}
