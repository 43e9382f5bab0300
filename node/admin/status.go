package admin

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
)

// Health is the overall state of a cluster.
type Health string

// The values of Health, best first.
const (
	HealthOK          Health = "ok"          // all drives that parts and new writes need are available
	HealthDegraded    Health = "degraded"    // everything is served, but with less redundancy than the scheme provides
	HealthUnavailable Health = "unavailable" // some reads or writes fail
)

// Status describes a cluster as one node sees it.
type Status struct {
	Health  Health   `json:"health"`
	Reasons []Reason `json:"reasons"`
	// NeedsAttention is true unless Health is ok and there is no warning. Earlier releases omit it.
	NeedsAttention bool `json:"needs_attention,omitempty"`
	// Causes has the same findings, sorted under what causes them, worst first. Earlier releases omit it.
	Causes []Cause `json:"causes,omitempty"`

	Cluster layout.ClusterID `json:"cluster_id"`
	Scheme  layout.Scheme    `json:"scheme"` // for new parts
	Node    NodeRef          `json:"node"`   // the node that answers
	Version string           `json:"version"`

	Leader *NodeRef  `json:"leader"` // null while none is known
	Term   uint64    `json:"term"`
	Voters []NodeRef `json:"voters"`
	// CannotVote are the voters that store no log entries, for example because they are offline or their disk is full.
	CannotVote []NodeRef `json:"cannot_vote,omitempty"`
	// Needed are the voters and offline members whose removal or demotion would be refused.
	Needed []NodeRef `json:"needed_members,omitempty"`
	// Copies are the non-voters that also have every acknowledged change.
	Copies []NodeRef `json:"registry_copies,omitempty"`
	// FailedCopies are those of the Copies that store no log entries.
	FailedCopies []NodeRef `json:"failed_registry_copies,omitempty"`
	// Alone says that client writes are refused, because one of two nodes is offline or its registry lags.
	Alone bool `json:"registry_alone,omitempty"`

	// Digest is the newest comparison of the answering node's registry with
	// the others'; null before the first.
	Digest *Digest `json:"digest"`

	// Audit is absent before the first audit, and in the responses of earlier releases.
	Audit *RegistryAudit `json:"registry_audit,omitempty"`

	// Queue is the sum over the nodes that report theirs. It is absent in the responses of earlier releases.
	Queue *Queue `json:"queue,omitempty"`
	// UploadLimits are the links, drives and queues that uploads wait for.
	UploadLimits []UploadLimit `json:"upload_limits,omitempty"`

	// IndexBuild is set while the registry's index is being built.
	IndexBuild *IndexBuild `json:"registry_index_build,omitempty"`

	// Mirror, MirrorFault and MirrorIOError are those of the only voter, as in Node.
	Mirror        string `json:"registry_mirror,omitempty"`
	MirrorFault   string `json:"registry_mirror_fault,omitempty"`
	MirrorIOError bool   `json:"registry_mirror_io_error,omitempty"`

	// Damaged are the nodes that discarded a damaged registry and have not resynced yet.
	Damaged []NodeRef `json:"damaged,omitempty"`
	// PendingVoters must still get a vote, because a resync has left the registry with too few voters.
	PendingVoters []NodeRef `json:"pending_voters,omitempty"`

	// Recovery is set while the registry serves nothing until an operator recovers it.
	Recovery *Recovery `json:"recovery,omitempty"`

	// Faulty are the nodes that wait until the disk of their registry takes
	// writes again.
	Faulty []NodeRef `json:"faulty,omitempty"`

	// Outdated are the nodes whose program is too old for their registry.
	Outdated []NodeRef `json:"outdated,omitempty"`

	// Split are the nodes whose metadata has diverged from that of the others.
	Split []NodeRef `json:"split,omitempty"`

	// CutOff are the nodes that hear from the registry leader but cannot connect to it.
	CutOff []NodeRef `json:"cut_off,omitempty"`

	// Down are the nodes that are down and not retired.
	Down []NodeRef `json:"down,omitempty"`

	// Former are the former identities that still have data or a vote. They count as voters, and their drives count, but
	// they are not in Nodes or Down.
	Former []NodeRef `json:"former_identities,omitempty"`

	// Offline says where the nodes in Down were last seen.
	Offline []OfflineNode `json:"offline,omitempty"`

	// WrongClocks are the nodes whose clocks differ from the majority's. ClocksDiffer is true if clocks differ, but it is
	// not known which are wrong.
	WrongClocks  []WrongClock `json:"wrong_clocks,omitempty"`
	ClocksDiffer bool         `json:"clocks_differ,omitempty"`
	ClockJump    *ClockJump   `json:"clock_jump,omitempty"`

	// Absentees are the retired nodes that still vote.
	Absentees []NodeRef `json:"absentees,omitempty"`

	// Slow are the voters that stall repeatedly, for longer than the registry waits for its leader.
	Slow []NodeRef `json:"slow,omitempty"`

	Upkeep Upkeep `json:"upkeep,omitzero"`

	// UnsafeMaintenance says why requests would fail if the nodes in maintenance that still run were stopped now.
	UnsafeMaintenance []string `json:"unsafe_maintenance,omitempty"`
	// RepairPaused and SchemePaused say that an operator has paused healing, or re-encoding.
	RepairPaused bool `json:"repair_paused,omitempty"`
	SchemePaused bool `json:"scheme_paused,omitempty"`
	// Removed says that the answering node was removed from the cluster, so the other fields are out of date.
	Removed bool `json:"removed,omitempty"`

	// LastBackup is absent below cluster version 10, which records no backups.
	LastBackup *LastBackup `json:"last_backup,omitempty"`
	// BackupSchedule is absent unless backups are expected.
	BackupSchedule *BackupSchedule `json:"backup_schedule,omitempty"`

	SettingsDiffer SettingDifferences `json:"settings_differ,omitempty"`
	// AwaitingData is set until a restore onto new drives has finished.
	AwaitingData *AwaitingData `json:"awaiting_data,omitempty"`

	Freeing Freeing `json:"freeing,omitzero"`

	// Usage is absent without a quorum, and in the responses of earlier releases.
	Usage *SpaceUsage `json:"usage,omitempty"`

	ExpiringKeys ExpiringKeys `json:"expiring_keys,omitzero"`

	MissingGrants MissingGrants `json:"missing_kms_grants,omitzero"`

	Feeds FeedHealth `json:"change_feeds,omitzero"`

	// Restores are the bucket restores that have not ended.
	Restores []RunningRestore `json:"bucket_restores,omitempty"`

	// Migrations are the migrations that are not finished.
	Migrations []OpenMigration `json:"migrations,omitempty"`
	// Takeover is set while the node that reports runs on a MinIO volume whose files are not freed.
	Takeover OpenTakeover `json:"minio_volume,omitzero"`

	UnexpiredVersions UnexpiredVersions `json:"unexpired_versions,omitzero"`
	InactiveSettings  InactiveSettings  `json:"inactive_settings,omitzero"`
	OpenUploads       OpenUploads       `json:"too_many_uploads,omitzero"`

	// Unhealed are the nodes whose last pass left chunks that it could not heal.
	Unhealed []NodeRef `json:"unhealed,omitempty"`

	// Fenced are the stores that take no writes after a failed sync.
	Fenced []StoreRef `json:"fenced,omitempty"`

	// Lost are the drives that are offline and have not been marked dead or replaced.
	Lost []LostStore `json:"lost,omitempty"`

	// LongOffline says that everything in Down and Lost has been offline for out_grace or longer.
	LongOffline bool `json:"long_offline,omitempty"`

	// DataDir is the data directory of the answering node.
	DataDir string `json:"data_dir,omitempty"`

	// Room is the level of free space on the disk of the responding node's registry: "enough", "low" or "none".
	Room string `json:"registry_room"`

	// Tight lists the nodes whose registry is low on free space, and TightVoters is how many of them are voters.
	// While they are a majority of the voters, changes that grow the registry are refused.
	Tight       []NodeRef `json:"registry_tight,omitempty"`
	TightVoters int       `json:"registry_tight_voters,omitempty"`

	Nodes  NodeCounts  `json:"nodes"`
	Stores StoreCounts `json:"stores"`
	Groups GroupCounts `json:"groups"`

	// Rebuilds are the drives that are receiving data. Earlier releases omit them.
	Rebuilds []Rebuild `json:"rebuilds,omitempty"`
	// Work is the progress of all those drives together, and of re-encoding. Earlier releases omit it.
	Work []Work `json:"work,omitempty"`
	// Traffic is absent in the responses of earlier releases.
	Traffic *Traffic `json:"traffic,omitempty"`

	// Usable is absent while the cluster forms, and in the answers of earlier releases.
	Usable *Usable `json:"usable,omitempty"`

	Margins Margins `json:"margins,omitzero"`
	// NarrowParts is about how many parts were written with a smaller scheme, and are not re-encoded yet.
	NarrowParts int64 `json:"narrow_parts,omitempty"`
	// PartsUncounted says that the node could not count the newest parts in time, so some may lack chunks.
	PartsUncounted bool `json:"parts_uncounted,omitempty"`

	// Survives is like Groups.Survives, but also requires that the registry survives.
	Survives string `json:"survives"`
	// Tolerance is absent in the responses of earlier releases.
	Tolerance *Tolerance `json:"fault_tolerance,omitempty"`
	// Sharing is absent unless drives are known to share a disk, or nodes a host.
	Sharing *Sharing `json:"sharing,omitempty"`
	// Setting is the scheme that the answering node is set to, if that is not the cluster's.
	Setting *layout.Scheme `json:"scheme_setting,omitempty"`

	// Evidence lets health.Assess find the causes of its findings. It stays on the node.
	Evidence Evidence `json:"-"`
}

// Digest is a hash of a registry's whole state at one log index, and what the
// other members found there.
type Digest struct {
	Index uint64    `json:"index"`
	Sum   string    `json:"sum"` // hex
	Equal int       `json:"equal"`
	Asked int       `json:"asked"`
	Other []NodeRef `json:"other"` // members with a different hash
}

// WrongClock says how far a node's clock is ahead of the majority's.
type WrongClock struct {
	NodeRef
	AheadSeconds float64 `json:"ahead_seconds"`
}

// NodeCounts counts nodes. Former identities and nodes that were replaced do not count.
type NodeCounts struct {
	Total int `json:"total"`
	Up    int `json:"up"`
	Down  int `json:"down"`
	Idle  int `json:"idle"` // of those down, nodes without a slot
	// Retired nodes are down and no longer needed: their drives are out or dead, and other drives have all their data.
	Retired int `json:"retired"`
}

// StoreCounts counts drives and adds up their space. A fenced drive is neither up nor down: its node responds, and
// it serves reads but refuses writes. Drives that were replaced are not counted, and retired drives add no space.
type StoreCounts struct {
	Total int `json:"total"`
	Up    int `json:"up"`
	// Full, Over90 and Over80 count the drives that are up by how much of their space is in use.
	Full     int `json:"full"`      // no space for new chunks
	Over90   int `json:"over_90"`   // percent, and not full
	Over80   int `json:"over_80"`   // percent, and not over 90
	NoDrives int `json:"no_drives"` // drive directories in which a running node has no drive

	TooManyChunks int `json:"too_many_chunks,omitempty"` // drives with more than MaxDriveChunks

	Down          int   `json:"down"`
	Missing       int   `json:"missing"` // of those down, stores that a running node is without
	Fenced        int   `json:"fenced"`
	Retired       int   `json:"retired"` // out or dead, and other drives have all their data
	CapacityBytes int64 `json:"capacity_bytes"`
	FreeBytes     int64 `json:"free_bytes"` // of the stores that are up
	// Waiting is the number of slots that are still assigned to drives that are out or dead, because no other
	// drive has taken them over yet or has enough free space for them.
	Waiting int `json:"waiting"`
}

// GroupCounts classifies groups by the number of slots that are up, compared with their scheme k+m, or with the number
// of assigned slots if some are still empty. A slot is up if its drive is readable and not fenced, even if it is full.
// This does not prove that its chunks are intact; inspecting an object does.
type GroupCounts struct {
	Total         int `json:"total"`
	Whole         int `json:"whole"`          // all slots up
	Degraded      int `json:"degraded"`       // a slot is down; one more loss is survived
	WithoutMargin int `json:"without_margin"` // readable, but without redundancy
	Unreadable    int `json:"unreadable"`     // fewer than k slots can be read
	// AtRisk is every group that is not whole. Parts in these groups, and no
	// others, count as at risk. Parts are spread evenly over groups, so
	// AtRisk/Total estimates the share of parts.
	AtRisk int `json:"at_risk"`
	// Moving is the number of slots that were reassigned and have not settled, so the new drive may still lack chunks. Such
	// a slot counts as up while both drives are up.
	Moving int `json:"moving"`
	// Narrow is the number of groups that have a lower fault tolerance than they once had, even with all slots up.
	// NarrowNode is how many of those no longer survive the loss of a node.
	Narrow     int `json:"narrow"`
	NarrowNode int `json:"narrow_node"`
	// Survives is the largest failure that all groups currently survive: "nothing", or any "drive", "node", "rack" or
	// "zone".
	Survives string `json:"survives"`
	// Empty is the number of slots that have no drive yet. The parts in their groups have fewer chunks.
	Empty int `json:"empty"`
	// Refusing is true if no group accepts new parts. Uploads are then refused, but other requests work.
	Refusing bool `json:"refusing"`
}

// ShowStatus returns the state of the cluster.
var ShowStatus = shows[None, Status]("GET /v1/status").beforeStart()

// Status returns the state of the cluster.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return ShowStatus.Call(ctx, c, None{})
}
