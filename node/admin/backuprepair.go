package admin

import (
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// MaxRepairParts limits the parts in one request of StoreParts, and the uploads in one of ListPartOwners.
const MaxRepairParts = 1024

// MaxNeededLimit is the largest page of needed parts.
const MaxNeededLimit = 8192

// NeededPartQuery selects a page of needed parts.
type NeededPartQuery struct {
	Limit int    `query:"limit,omitzero,orempty"` // 1 to MaxNeededLimit, which is the default
	After string `query:"after"`                  // Next of the previous page
}

// NeededPartList is one page of the parts that await a restore or cannot be read. Any page may be empty.
type NeededPartList struct {
	// Lineage has the ID of the cluster, after those of the clusters that it was restored from.
	Lineage []layout.ClusterID `json:"lineage"`
	Parts   []NeededPart       `json:"parts"`
	Next    string             `json:"next,omitempty"` // absent on the last page
}

// NeededPart is a part that needs its data from a backup.
type NeededPart struct {
	backuppart.Ref
	// RemnantBytes is the space of its remaining chunks, which become garbage once it is stored again.
	RemnantBytes int64 `json:"remnant_bytes,omitempty"`
}

// BackupRepairRequest announces the parts that a client is about to store.
type BackupRepairRequest struct {
	Scheme       layout.Scheme `json:"scheme,omitzero"` // for a restored cluster that has none yet; zero lets it choose
	Bytes        int64         `json:"bytes"`
	RemnantBytes int64         `json:"remnant_bytes"`
	DryRun       bool          `json:"dry_run"`
}

// BackupRepairPlan says where those parts go, and whether they fit.
type BackupRepairPlan struct {
	Restore     bool          `json:"restore"` // the cluster was restored onto other machines, and awaits its data
	Nodes       int           `json:"nodes"`
	Drives      int           `json:"drives"`
	Scheme      layout.Scheme `json:"scheme"`
	NeededBytes int64         `json:"needed_bytes"` // including parity
	FreeBytes   int64         `json:"free_bytes"`
	// WindowBytes, if set, limits the parts that a client should send at once, so that their remnants are freed in time.
	WindowBytes int64 `json:"window_bytes,omitempty"`
	// Hold says why remnants and deleted data are not freed for now, if there are any.
	Hold    string  `json:"hold,omitempty"`
	Freeing Freeing `json:"freeing,omitzero"`
	// Problem says why the repair cannot begin. Without DryRun, it is returned as an error.
	Problem string `json:"problem,omitempty"`
}

// PartOutcome is what a node did with a part from a backup.
type PartOutcome string

// The values of PartOutcome.
const (
	PartStored   PartOutcome = "stored"
	PartUnneeded PartOutcome = "unneeded" // it is readable, or was replaced or deleted
	PartRejected PartOutcome = "rejected" // the data is not that of the part
	PartNoSpace  PartOutcome = "no_space"
	PartFailed   PartOutcome = "failed" // another attempt may succeed
)

// PartResult is the outcome for one part, with its cause.
type PartResult struct {
	Outcome PartOutcome `json:"outcome"`
	Detail  string      `json:"detail,omitempty"`
}

// PartResults has a result for each part of a request, in the same order.
type PartResults struct {
	Results []PartResult `json:"results"`
	Hold    string       `json:"hold,omitempty"` // why remnants were not freed
}

// PartOwnerQuery selects a page of the object versions and open uploads that consist of the given uploads.
type PartOwnerQuery struct {
	Uploads []layout.UploadID `json:"uploads"`
	After   string            `json:"after,omitempty"` // Next of the previous page
}

// The routes of "partctl backup repair". The body of StoreParts is a stream of parts.
var (
	ListNeededParts = reveals[NeededPartQuery, NeededPartList]("GET /v1/backup/repair/parts").withToken().
			withLimit("limit", MaxNeededLimit, 1, MaxNeededLimit)

	StoreParts = UploadEndpoint[None, PartResults](
		changes[None, PartResults]("POST /v1/backup/repair/parts", NoEvent, "store parts from a backup").withToken())
	ListPartOwners = reveals[PartOwnerQuery, LostList]("POST /v1/backup/repair/objects").withToken()

	BeginBackupRepair = changes[BackupRepairRequest, BackupRepairPlan](
		"POST /v1/backup/repair/begin", metadata.EventLayout, "restore data from a backup").withToken()
)
