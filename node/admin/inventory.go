package admin

import "time"

// Stored is what all buckets hold. Sizes are those of the objects, without redundancy.
type Stored struct {
	Objects           int64 `json:"objects"` // current versions
	Bytes             int64 `json:"bytes"`
	NoncurrentObjects int64 `json:"noncurrent_objects"`
	NoncurrentBytes   int64 `json:"noncurrent_bytes"`
	UploadBytes       int64 `json:"upload_bytes"` // in incomplete multipart uploads
}

// Load is the client traffic of the nodes that respond now, per second. A request counts when it ends.
type Load struct {
	Requests float64 `json:"requests"`
	BytesIn  float64 `json:"bytes_in"`
	BytesOut float64 `json:"bytes_out"`
}

// Traffic is the Load of the current minute and the one before.
type Traffic struct {
	Load
	Failed int64 `json:"failed"` // requests that failed by the cluster's fault
	Nodes  int   `json:"nodes"`  // how many nodes reported theirs
}

// Throughput is the recent Load.
type Throughput struct {
	Load            // the mean of the last Answers.Minutes minutes
	ByMinute []Load `json:"by_minute"` // of an hour, oldest first; the last minute is still being counted
}

// NodeSummary is a node with its address and drives.
type NodeSummary struct {
	NodeBrief
	Zone     string         `json:"zone"`
	Address  string         `json:"address"`            // of its peer listener; the last known one if it is down
	LastSeen time.Time      `json:"last_seen,omitzero"` // only if it is down
	Version  string         `json:"version"`            // "" if it could not be asked
	Drives   []DriveSummary `json:"drives"`

	MaintenanceUntil time.Time `json:"maintenance_until,omitzero"`
}

// DriveSummary is a drive's state and size.
type DriveSummary struct {
	Name          string `json:"name"`  // its directory, or its ID if that is not known
	State         string `json:"state"` // up, full, fenced, down, draining, out or dead
	CapacityBytes int64  `json:"capacity_bytes"`
	FreeBytes     int64  `json:"free_bytes"` // -1 if unknown
	// Space is the same for drives that use the same free space, as in DriveVolume.
	Space string `json:"space,omitempty"`
}
