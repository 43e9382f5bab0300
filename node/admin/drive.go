package admin

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// DriveAddition adds a directory of a running node as a drive.
type DriveAddition struct {
	Node layout.NodeID `query:"node,required"`
	Path string        `query:"path,required"` // absolute, as the node sees it
	// AllowUnmounted accepts a directory that looks like a mount point without its drive.
	AllowUnmounted bool `query:"allow_unmounted"`
	DryRun         bool `query:"dry_run"`
}

// AddedDrive is the response to a DriveAddition.
type AddedDrive struct {
	Done          bool           `json:"done"`        // false after a dry run
	ID            layout.DriveID `json:"id,omitzero"` // absent after the dry run for a new drive
	Node          NodeRef        `json:"node"`
	Dir           string         `json:"dir"`
	CapacityBytes int64          `json:"capacity_bytes"`
	FreeBytes     int64          `json:"free_bytes"`
	Volume        DriveVolume    `json:"volume,omitzero"`
	Existing      bool           `json:"existing"` // the directory already held this drive
	Warnings      []string       `json:"warnings,omitempty"`
}

// DriveReplacement replaces a drive with a directory of the same node.
type DriveReplacement struct {
	Store          layout.DriveID `query:"store,required"`
	Path           string         `query:"path,required"`
	Reason         string         `query:"reason"`
	AllowUnmounted bool           `query:"allow_unmounted"`
	NoRoom         bool           `query:"no_room"` // skip the checks of redundancy and free space
	DryRun         bool           `query:"dry_run"`
}

// ReplacedDrive is the response to a DriveReplacement.
type ReplacedDrive struct {
	StorePlan
	// Duty is the new state of the old drive. A drive that can still be read becomes draining or out, and its node
	// marks it dead once it is empty.
	Duty string     `json:"duty"`
	New  AddedDrive `json:"new_drive"`
}

// DriveRemoval retires a drive without a replacement.
type DriveRemoval struct {
	Store  layout.DriveID `query:"store,required"`
	Reason string         `query:"reason"`
	NoRoom bool           `query:"no_room"` // skip the checks of redundancy and free space
	DryRun bool           `query:"dry_run"`
}

// RemovedDrive is the response to a DriveRemoval. Done means that the removal has begun.
type RemovedDrive struct {
	StorePlan
	// Duty is the new state of the drive: draining if it works, and otherwise out. It is dead if it was
	// so before, or if NoRoom gave up its data.
	Duty string `json:"duty"`
}

var (
	// AddDrive adds a drive, through any node. It can be repeated. If the directory holds a drive of the
	// node that is not open, it opens that. A directory that cannot be used is ErrRefused.
	AddDrive = changes[DriveAddition, AddedDrive]("POST /v1/store/add", metadata.EventLayout, "add drive", "node", "path", "allow_unmounted", DryRunParam)

	// ReplaceDrive adds a drive like AddDrive, and retires another. Unless it is a dry run, it fails
	// with ErrMargin, and changes nothing, if that is not safe.
	ReplaceDrive = changes[DriveReplacement, ReplacedDrive]("POST /v1/store/replace", metadata.EventLayout, "replace drive",
		"store", "path", "allow_unmounted", "no_room", DryRunParam)

	// RemoveDrive moves or rebuilds a drive's data elsewhere. The drive's node then marks it dead and closes it.
	// Unless it is a dry run, it fails with ErrMargin, and changes nothing, if that is not safe or cannot finish.
	RemoveDrive = changes[DriveRemoval, RemovedDrive]("POST /v1/store/remove", metadata.EventLayout, "remove drive", "store", "no_room", DryRunParam)
)
