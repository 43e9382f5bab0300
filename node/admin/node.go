package admin

import (
	"context"
	"net/netip"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/auth/policy"
)

// NodeRef names a node.
type NodeRef struct {
	ID   layout.NodeID `json:"id"`
	Name string        `json:"name"`
}

// Role is a node's part in the registry.
type Role string

// The values of Role.
const (
	RoleLeader   Role = "leader"
	RoleVoter    Role = "voter"    // votes and is not the leader
	RoleNonvoter Role = "nonvoter" // holds a full copy and has no vote
	RoleUnknown  Role = "unknown"
)

// Node describes one node.
type Node struct {
	ID           layout.NodeID `json:"id"`
	Name         string        `json:"name"`
	Zone         string        `json:"zone"`
	Addresses    Addresses     `json:"addresses"`
	Alive        bool          `json:"alive"`
	Role         Role          `json:"role"`
	AppliedIndex *uint64       `json:"applied_index"` // null if the node could not be asked
	Version      string        `json:"version"`       // "" if the node could not be asked
	Stores       []Store       `json:"stores"`
	Refused      []RefusedDir  `json:"refused,omitempty"` // drive directories that the node refused to use
	Freed        *Amount       `json:"freed"`             // on its stores since it started; null if the node could not be asked
	Heal         *Heal         `json:"heal"`              // null if the node could not be asked
	Scrub        *Scrub        `json:"scrub"`             // null if the node could not be asked
	// LastAddress (of the peer listener) and LastSeen locate a node that is not alive. They are
	// absent if no node that was asked remembers it.
	LastAddress string    `json:"last_address,omitempty"`
	LastSeen    time.Time `json:"last_seen,omitzero"`
	Contact     Contact   `json:"contact,omitempty"`
	// NameShared says that another node has or had the same name. Commands that remove a node then need its ID.
	NameShared bool `json:"name_shared,omitempty"`
	// Successor is set for a former identity: an offline node whose name the node with this ID has taken.
	Successor layout.NodeID `json:"successor,omitzero"`
	// DataDir is absent if the node could not be asked, or runs an earlier release.
	DataDir string `json:"data_dir,omitempty"`
	// Host is the same for nodes that run on one kernel, and DataVolume is where the data directory is.
	// They are absent if the node does not report them.
	Host       string      `json:"host,omitempty"`
	DataVolume DriveVolume `json:"data_volume,omitzero"`
	// MaintenanceUntil is absent unless the node is in maintenance. MaintenanceSince needs cluster version 12.
	MaintenanceSince time.Time `json:"maintenance_since,omitzero"`
	MaintenanceUntil time.Time `json:"maintenance_until,omitzero"`
	// Lifecycle is null if the node could not be asked.
	Lifecycle *Lifecycle `json:"lifecycle"`
	// ClockAheadSeconds is how far the node's clock is ahead of the majority's, if it is off by more than a minute.
	ClockAheadSeconds float64 `json:"clock_ahead_seconds,omitempty"`
	// Damage is the reason why the node discarded its registry. It is "" once the node has resynced, or if it could not be
	// queried.
	Damage string `json:"damage,omitempty"`

	// Room is the level of free space on the disk of the node's registry, as in Status.Room. It is "" if the node
	// could not be queried.
	Room string `json:"registry_room,omitempty"`

	// Fault is the error of the disk that holds the node's registry. It is "" unless the node is waiting for that disk.
	Fault string `json:"fault,omitempty"`
	// RegistryStalled says that a write to that disk has been running for seconds. If that lasts, Fault is set.
	RegistryStalled bool `json:"registry_stalled,omitempty"`

	// Mirror is the location of the data directory's mirror on another drive of the node. MirrorFault says why there is no
	// mirror although a drive could hold one. Both are "" if other nodes have the registry.
	Mirror      string `json:"mirror,omitempty"`
	MirrorFault string `json:"mirror_fault,omitempty"`
	// MirrorIOError says that MirrorFault is an I/O error of the mirror's drive.
	MirrorIOError bool `json:"mirror_io_error,omitempty"`

	// Outdated is why the node's registry needs a newer program than the node runs;
	// "" unless the node waits for one.
	Outdated string `json:"outdated,omitempty"`

	// Alone says that the node leads the registry but refuses client writes, because no other node has an up-to-date copy.
	Alone bool `json:"registry_alone,omitempty"`

	// CutOff says that the node hears from the registry leader but cannot connect to it.
	CutOff bool `json:"cut_off,omitempty"`

	// Queue is absent if the node could not be asked, or runs an earlier release.
	Queue *Queue `json:"queue,omitempty"`

	// SlowPeers are the nodes with which this one has recently transferred chunks much more slowly than with the others.
	SlowPeers []NodeRef `json:"slow_peers,omitempty"`

	// StallSeconds is the length of the node's repeated stalls on an overloaded machine. It is 0 unless they are too long
	// for a voter.
	StallSeconds float64 `json:"stall_seconds,omitempty"`
	// OtherHistory is the evidence of diverged metadata: the other nodes lack a change that this node's registry
	// has applied. It is "" unless the node is quarantined for that reason.
	OtherHistory string `json:"other_history,omitempty"`

	// HoldsUpgrade says that the node keeps the cluster version from rising, after "partctl upgrade --hold".
	HoldsUpgrade bool `json:"holds_upgrade,omitempty"`
	// RestoreHold is true while the node frees no chunk because the registry was restored, and
	// GCPausedUntil is the end of a pause of garbage collection.
	RestoreHold   bool      `json:"restore_hold,omitempty"`
	GCPausedUntil time.Time `json:"gc_paused_until,omitzero"`

	// MissingKeys are the IDs of key-encryption keys that records need and the node lacks.
	MissingKeys []string `json:"missing_keys,omitempty"`
	// OldKeys are the IDs of key-encryption keys that the node still has in secrets.json, although nothing needs them.
	OldKeys []string `json:"old_keys,omitempty"`

	// KMSProblems names the first KMS keys that Vault or OpenBao does not decrypt for the node, with the causes.
	KMSProblems string `json:"kms_problems,omitempty"`
	// VaultWarning says why the node will be left without a token for Vault or OpenBao.
	VaultWarning string `json:"vault_warning,omitempty"`
	// AdminTokenFault says why the node cannot reload its admin token file.
	AdminTokenFault string `json:"admin_token_fault,omitempty"`
	// RebuildWait says what the node's readiness probe for Kubernetes waits for, after a volume was lost.
	RebuildWait string `json:"rebuild_wait,omitempty"`

	// DeletionBlocked says why the node has long refused to free chunks or to apply lifecycle rules.
	DeletionBlocked string `json:"deletion_blocked,omitempty"`
	// OverdueTasks names the background tasks that are far behind their schedule.
	OverdueTasks []string `json:"overdue_tasks,omitempty"`

	// UntrustedProxies are addresses outside trusted_proxies that sent a forwarding header in the last
	// hour, with a request for which a policy tests the source address.
	UntrustedProxies []netip.Addr `json:"untrusted_proxies,omitempty"`

	// Provisioning says how the node's provisioning document differs from the registry.
	Provisioning string `json:"provisioning,omitempty"`

	// Certificate is absent if the node has none for clients, or could not be asked.
	Certificate *Certificate `json:"certificate,omitempty"`
	// Backup is absent if the node makes none, or could not be asked.
	Backup *Backup `json:"backup,omitempty"`
}

// Heal holds the results of a node's last healing pass, and the totals since the node started.
type Heal struct {
	Chunks      int `json:"chunks"`   // that the records place on the node's drives
	Recorded    int `json:"recorded"` // found intact, but not yet listed in their record
	Rebuilt     int `json:"rebuilt"`
	Left        int `json:"left"`   // could not be healed
	Narrow      int `json:"narrow"` // parts with their first chunk here that still have a smaller scheme than the cluster
	AllRecorded int `json:"all_recorded"`
	AllRebuilt  int `json:"all_rebuilt"`
	AllWidened  int `json:"all_widened"` // parts re-encoded with the full scheme
	// RebuildSeconds is the total time spent rebuilding chunks, including pauses for the bandwidth limit.
	RebuildSeconds float64 `json:"rebuild_seconds"`
	// Totals for reassigned slots, since the node started.
	AllCopied  int `json:"all_copied"`  // of those rebuilt, chunks copied from the former holder
	AllSettled int `json:"all_settled"` // slots that have all their chunks here
	AllLetGo   int `json:"all_let_go"`  // chunks freed here that another store has
	// AuditAgeSeconds is how long ago the last complete drive audit began. It is absent if there
	// was none since the node started.
	AuditAgeSeconds float64 `json:"audit_age_seconds,omitempty"`
	// LostParts is how many unreadable parts the node has recorded. Several nodes can record the same part.
	LostParts int `json:"lost_parts,omitempty"`
	// LostPartsFault says why the node cannot read the parts that it recorded before it started.
	LostPartsFault string `json:"lost_parts_fault,omitempty"`
	// LimitedBy is what keeps the node from healing, moving and re-encoding faster: paused, bandwidth,
	// concurrency, clients, memory or hardware. It is absent if the node has no such work.
	LimitedBy string `json:"limited_by,omitempty"`
}

// Lifecycle is a node's progress in applying the lifecycle rules of all buckets, and what it has deleted since it
// started. Only the leader applies the rules. Times are from the node's clock.
type Lifecycle struct {
	Began   time.Time `json:"began"`  // the start of the running pass; zero if there is none
	Bucket  string    `json:"bucket"` // the bucket being processed
	Passed  time.Time `json:"passed"` // end of the last pass without a failure; zero: none yet
	Failed  int       `json:"failed"` // buckets left out by the last pass
	Expired int64     `json:"expired"`
	Aborted int64     `json:"aborted"`

	ExpiredVersions int64     `json:"expired_versions"` // noncurrent versions
	ExpiredMarkers  int64     `json:"expired_markers"`  // delete markers
	Locked          int64     `json:"locked"`           // expired versions that the last pass kept because they are locked
	Next            time.Time `json:"next,omitzero"`    // when the next pass begins if the node leads then
}

// Addresses are a node's listeners as others reach them, host:port; "" if unknown.
type Addresses struct {
	S3     string `json:"s3"`
	Client string `json:"client"` // of the QingStor API
	Peer   string `json:"peer"`
	Gossip string `json:"gossip"`
	Admin  string `json:"admin"`
}

// NodeList is the answer to "node list".
type NodeList struct {
	Nodes []Node `json:"nodes"`
	// Former has the former identities that still have data or a vote. A list of all nodes has them in Nodes instead.
	Former []Node `json:"former_identities,omitempty"`
}

// ListNodes lists the nodes and their drives.
var ListNodes = shows[*string, NodeList]("GET /v1/nodes").parameter("all").inConsole(policy.ViewCluster)

// Nodes lists the nodes and their drives, except those that were replaced.
func (c *Client) Nodes(ctx context.Context) (NodeList, error) {
	return ListNodes.Call(ctx, c, nil)
}

// AllNodes lists every node and store that the registry knows.
func (c *Client) AllNodes(ctx context.Context) (NodeList, error) {
	return ListNodes.Call(ctx, c, new("true"))
}

// Ref names the node.
func (n Node) Ref() NodeRef { return NodeRef{ID: n.ID, Name: n.Name} }

// Needed counts the slots whose chunks may be needed from this node.
func (n Node) Needed() (slots int) {
	for _, s := range n.Stores {
		slots += s.Slots + s.Leaving
	}
	return slots
}

// Retired reports whether the cluster no longer needs the node.
func (n Node) Retired() bool {
	for _, s := range n.Stores {
		if !s.Retired() {
			return false
		}
	}
	return !n.Alive && len(n.Stores) > 0
}

// Replaced drives and nodes stay in the registry, because they may still have chunks. They are shown to operators only
// on request.

// replaced reports whether the drive was permanently replaced: it is marked dead, it is offline, and other drives have
// all its data.
func (s Store) replaced() bool { return s.Duty == "dead" && s.State == StoreDown && s.Retired() }

// replaced reports whether the node is permanently gone: its drives were replaced, or it was removed from the registry
// or has a successor, and other nodes have taken over its data.
func (n Node) replaced() bool {
	if !n.Retired() || n.Role.Votes() {
		return false
	}
	for _, s := range n.Stores {
		if !s.replaced() && n.Role != RoleUnknown && !n.IsFormer() {
			return false
		}
	}
	return true
}

// Present returns the nodes that were not replaced, without stores that were.
func Present(all []Node) []Node {
	nodes := make([]Node, 0, len(all))
	for _, n := range all {
		if n.replaced() {
			continue
		}
		stores := make([]Store, 0, len(n.Stores))
		for _, s := range n.Stores {
			if !s.replaced() || !n.Alive { // all drives of an offline node appear offline, whatever their state
				stores = append(stores, s)
			}
		}
		n.Stores = stores
		nodes = append(nodes, n)
	}
	return nodes
}
