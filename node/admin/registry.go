package admin

import (
	"context"
	"errors"
	"io"

	"github.com/partstore/partstore/metadata"
)

// RegistryCapacity is how full one node's copy of the registry is.
type RegistryCapacity struct {
	Node NodeRef            `json:"node"`
	Rows metadata.RowCounts `json:"rows"`
	// Estimated says that the memory and internal rows were too many to count, and are estimates.
	Estimated bool `json:"estimated,omitempty"`

	MaxParts      int     `json:"max_parts"`      // what one registry was measured to hold
	PercentFull   float64 `json:"percent_full"`   // of max_parts: parts, or objects and versions if those are more
	RowsBytes     int64   `json:"rows_bytes"`     // on disk
	LogBytes      int64   `json:"log_bytes"`      // on disk; this file never shrinks
	LogEntries    uint64  `json:"log_entries"`    // in it
	Snapshots     int     `json:"snapshots"`      // kept
	SnapshotBytes int64   `json:"snapshot_bytes"` // most of them shared with the rows
	MemoryBytes   int64   `json:"memory_bytes"`   // of the rows: caches, and what is not on disk yet
	AppliedIndex  uint64  `json:"applied_index"`
}

// The routes of the registry.
var (
	ShowCapacity   = shows[None, RegistryCapacity]("GET /v1/registry/capacity")
	BackUpRegistry = DownloadEndpoint[None](reveals[None, None]("GET /v1/registry/backup"))
)

// RegistryCapacity asks how full the node's copy of the registry is.
func (c *Client) RegistryCapacity(ctx context.Context) (RegistryCapacity, error) {
	return ShowCapacity.Call(ctx, c, None{})
}

// RegistryBackup writes a backup of the registry to w. After an error, the output is not a valid backup.
func (c *Client) RegistryBackup(ctx context.Context, w io.Writer) error {
	resp, err := BackUpRegistry.route.send(ctx, c, None{})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	out := &failing{w: w}
	if _, err := io.Copy(out, resp.Body); err != nil {
		if out.err != nil {
			return out.err
		}
		return unreachable(ctx, err)
	}
	return nil
}

// failing is a writer that remembers its error, which io.Copy mixes with those
// of the reader.
type failing struct {
	w   io.Writer
	err error
}

func (f *failing) Write(p []byte) (n int, err error) {
	n, err = f.w.Write(p)
	f.err = errors.Join(f.err, err)
	return n, err
}
