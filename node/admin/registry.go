package admin

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/partstore/partstore/metadata"
)

// RegistryService measures and backs up the registry.
type RegistryService interface {
	// RegistryCapacity counts the rows of this node's copy of the registry.
	RegistryCapacity(ctx context.Context) (RegistryCapacity, error)

	// RegistryBackup writes a backup of the registry. An error before the first byte becomes an error response, and a later
	// one aborts the response.
	RegistryBackup(ctx context.Context, w io.Writer) error
}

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

var (
	showCapacity   = shows[None, RegistryCapacity]("GET /v1/registry/capacity")
	backUpRegistry = reveals[None, None]("GET /v1/registry/backup") // the response is a binary stream
)

// RegistryCapacity asks how full the node's copy of the registry is.
func (c *Client) RegistryCapacity(ctx context.Context) (RegistryCapacity, error) {
	return showCapacity.Call(ctx, c, None{})
}

// RegistryBackup writes a backup of the registry to w. After an error, the output is not a valid backup.
func (c *Client) RegistryBackup(ctx context.Context, w io.Writer) error {
	resp, err := backUpRegistry.route.send(ctx, c, None{})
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

func (h *handler) registryBackup(w http.ResponseWriter, r *http.Request) {
	h.stream(w, r, func(out io.Writer) Binding {
		return backUpRegistry.run(func(ctx context.Context, _ None) error { return h.cfg.Service.RegistryBackup(ctx, out) })
	})
}

// stream serves an endpoint with a binary response. An error after the first byte cuts the
// connection, so that the response lacks its end.
func (h *handler) stream(w http.ResponseWriter, r *http.Request, bind func(out io.Writer) Binding) {
	w.Header().Set("Content-Type", "application/octet-stream")
	out := &started{w: w}
	switch _, err := bind(out).answer(r); {
	case err == nil:
	case !out.yes:
		h.writeError(w, r, err)
	default:
		h.log.WarnContext(r.Context(), "backup download was interrupted", "path", r.URL.Path, "err", err)
		panic(http.ErrAbortHandler)
	}
}

// started is a writer that knows whether anything was written.
type started struct {
	w   io.Writer
	yes bool
}

func (s *started) Write(p []byte) (int, error) {
	s.yes = true
	return s.w.Write(p)
}
