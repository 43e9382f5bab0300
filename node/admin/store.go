package admin

import (
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// StoreState is the state of a store.
type StoreState string

// The values of StoreState.
const (
	StoreUp     StoreState = "up"
	StoreDown   StoreState = "down"
	StoreFenced StoreState = "fenced"
)

// FaultKind classifies the fault of a drive. It is empty for any other fault, and in the reports of earlier releases.
type FaultKind string

// The values of FaultKind.
const (
	FaultMissing  FaultKind = "missing"   // the directory does not hold the drive
	FaultFenced   FaultKind = "fenced"    // a write has failed
	FaultReadOnly FaultKind = "read_only" // fenced, because the file system became read-only
	FaultIO       FaultKind = "io_error"  // the disk returns errors
)

// DriveSetting is the setting that makes a node look for a drive.
type DriveSetting string

// The values of DriveSetting.
const (
	DriveInStoreDirs DriveSetting = "store_dirs"
	DriveInDataDir   DriveSetting = "chunks_in_data_dir"
)

// Store describes one store of a node.
type Store struct {
	ID            layout.DriveID `json:"id"`
	State         StoreState     `json:"state"`
	CapacityBytes int64          `json:"capacity_bytes"`
	FreeBytes     int64          `json:"free_bytes"` // that chunks may take; -1 if unknown
	Full          bool           `json:"full"`       // has no free space for new chunks

	// Only the drive's node knows these fields. They are empty if it could not be queried.
	Dir       string    `json:"dir"`             // where it is, or was seen last
	Fault     string    `json:"fault,omitempty"` // why it is not open, or takes no writes
	FaultKind FaultKind `json:"fault_kind,omitempty"`
	Freed     *Amount   `json:"freed"` // since the node started
	Scrub     *Scrub    `json:"scrub"`

	Chunks int `json:"chunks,omitempty"` // in the drive's index; only the node knows

	// UncompactedBytes is the same as in GarbageShare.
	UncompactedBytes int64 `json:"uncompacted_bytes,omitempty"`

	// Volume is absent if the drive is missing, or its node does not report it.
	Volume DriveVolume `json:"volume,omitzero"`

	// Model and Serial describe the disk on which the node last opened the drive, if the system gave them.
	Model  string `json:"model,omitempty"`
	Serial string `json:"serial,omitempty"`
	// Setting is empty if no setting of the node refers to the drive.
	Setting DriveSetting `json:"setting,omitempty"`
	// Replaces is the drive that this one was added to replace.
	Replaces layout.DriveID `json:"replaces,omitzero"`
	// Retiring says that the drive is being replaced or removed, and is marked dead once it is empty.
	Retiring bool `json:"retiring,omitempty"`
	// Closing says that the node has stopped using the drive, but still has files open on it.
	Closing bool `json:"closing,omitempty"`
	// SecretsLeft says that the node has retired the drive, but could not erase its secrets from it.
	SecretsLeft bool `json:"secrets_left,omitempty"`

	// MissingSeconds is how long a running node has been without the drive. Earlier releases omit it.
	MissingSeconds float64 `json:"missing_seconds,omitempty"`
	// DirEmpty says that the drive is missing, and that Dir is ready for a new one.
	DirEmpty bool `json:"dir_empty,omitempty"`
	// Sandbox is set if the cause of Fault is the sandbox of the node's systemd service, and not the disk.
	Sandbox *Sandbox `json:"sandbox,omitempty"`

	// Hung says that the drive is offline because its I/O makes no progress.
	Hung bool `json:"hung,omitempty"`
	// SlowLatencySeconds is the mean duration of an operation, if the drive is much slower than the others.
	SlowLatencySeconds float64 `json:"slow_latency_seconds,omitempty"`

	Unfence Unfence `json:"unfence,omitzero"`

	// Unchecked says that the drive has not been compared with the registry since it came back, or that
	// its node does not respond. It may lack any of its chunks.
	Unchecked bool `json:"unchecked,omitempty"`
	// MissingChunks is at least how many chunks the drive was found to lack, and has not healed yet.
	MissingChunks int `json:"missing_chunks,omitempty"`
	// DamagedChunks is at least how many chunks on the drive have failed a check, and are not healed yet.
	DamagedChunks int        `json:"damaged_chunks,omitempty"`
	Lost          LostChunks `json:"lost_chunks,omitzero"`
	// Unread describes the files that the drive cannot read. Their chunks count as missing.
	Unread UnreadFiles `json:"unread,omitzero"`

	Duty     string `json:"duty"`             // drive state: in, draining, out or dead
	Reason   string `json:"reason,omitempty"` // the reason for Duty, if one was recorded
	Version  uint64 `json:"version"`          // of the decision
	Slots    int    `json:"slots"`            // of groups, that it holds
	Arriving int    `json:"arriving"`         // of those, not known to have all chunks yet
	Leaving  int    `json:"leaving"`          // former slots whose new drive may still need this one
}

// LostChunks counts the chunks of a drive that its last healing pass could not heal, because their parts are lost.
type LostChunks struct {
	Total   int `json:"total"`
	Damaged int `json:"damaged"` // the others are absent
}

// MaxDriveChunks is the most chunks that a drive should hold, because its index is in memory and
// is read at every start. Nothing is refused above it.
const MaxDriveChunks = 100_000_000

// RefusedDir is a configured drive directory that the node does not use.
type RefusedDir struct {
	Dir   string `json:"dir"`
	Fault string `json:"fault"`
}

// PercentTaken returns the percentage of the drive's capacity that is in use, or 0 if that is unknown.
func (s Store) PercentTaken() int {
	if s.CapacityBytes <= 0 || s.FreeBytes < 0 {
		return 0
	}
	return int(100 - 100*float64(s.FreeBytes)/float64(s.CapacityBytes))
}

// AwaitsCheck reports whether the cluster relies on the drive, and does not know what is on it.
func (s Store) AwaitsCheck() bool { return s.Unchecked && s.Slots+s.Leaving > 0 }

// LacksChunks reports whether the cluster relies on the drive for chunks that are not there.
func (s Store) LacksChunks() bool { return s.MissingChunks > 0 && s.Slots > 0 && s.State != StoreDown }

// Retired reports whether the cluster no longer needs the drive.
func (s Store) Retired() bool {
	return (s.Duty == "out" || s.Duty == "dead") && s.Slots == 0 && s.Leaving == 0
}

// ErrMargin reports a change that would leave parts without redundancy, or for which the other drives lack free
// space.
var ErrMargin = errors.New("not enough redundancy or free space")

// StoreDecision is an operator's request to change the state of a drive.
type StoreDecision struct {
	Store   layout.DriveID `query:"store,required"`
	Duty    string         `query:"duty"` // drive state: in, draining, out or dead
	Reason  string         `query:"reason"`
	DryRun  bool           `query:"dry_run,required"` // only return the plan
	NoRoom  bool           `query:"no_room,required"` // skip the checks of redundancy and free space
	Version uint64         `query:"version,required"`
	// Besides lists other drives that are removed at the same time, and so cannot take over any slots.
	Besides []layout.DriveID `query:"besides"`
	// Successor is the drive that has taken the place of one that is marked dead.
	Successor layout.DriveID `query:"successor,omitzero"`
}

// StorePlan describes the effects of a StoreDecision.
type StorePlan struct {
	Done    bool   `json:"done"`
	Slots   int    `json:"slots"`   // that go to other stores
	Bytes   int64  `json:"bytes"`   // of chunks in them
	Targets int    `json:"targets"` // nodes with a store that may take them
	Room    int64  `json:"room"`    // free space of the targets, in bytes
	Margin  int    `json:"margin"`  // fault tolerance of the worst group or part without this drive
	Seconds int64  `json:"seconds"` // that it takes, at the current repair bandwidth and client load
	Problem string `json:"problem,omitempty"`

	// Unfences says that the drive is fenced, and so is not returned to service at once. Unless this is a dry run, its
	// node has begun to verify it; see Store.Unfence.
	Unfences bool `json:"unfences,omitempty"`

	// Waiting is how many slots of the drives no other drive can take. That does not refuse giving up a failed drive.
	Waiting int `json:"waiting_slots,omitempty"`

	// Narrowed is how many placement groups would no longer tolerate a node failure after the rebuild. That refuses
	// nothing, because a badly placed chunk is better than a missing one.
	Narrowed int `json:"narrowed_groups,omitempty"`

	// Unchecked says that the Problem is only that the change is not known to be safe yet.
	Unchecked bool `json:"unchecked,omitempty"`

	// SharedHardware says that drives share a disk or nodes share a host, which Margin does not take into account.
	SharedHardware bool `json:"shared_hardware,omitempty"`
}

// SetDriveState changes the state of drives, or previews the change.
var SetDriveState = changes[StoreDecision, StorePlan]("POST /v1/store", metadata.EventLayout, "set drive state", "store", "duty", "no_room", DryRunParam)

// DecideStore changes the state of a drive. A dry run only returns the plan.
func (c *Client) DecideStore(ctx context.Context, d StoreDecision) (StorePlan, error) {
	return SetDriveState.Call(ctx, c, d)
}
