package repair

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file decides which garbage its readers keep. See "Readers" in DESIGN.md.

// maxOverrun is how long after its grace period a reader can keep an entry, even if there is plenty of space.
const maxOverrun = 24 * time.Hour

// readers is an inuse.Report that can be searched.
type readers struct {
	uploads  map[layout.UploadID]bool
	complete bool
}

// askReaders must be called after the entries that it is asked for were read from the queue.
func (c *Collector) askReaders(ctx context.Context) readers {
	if c.cfg.Readers == nil {
		return readers{}
	}
	report := c.cfg.Readers(ctx)
	r := readers{uploads: make(map[layout.UploadID]bool, len(report.Uploads)), complete: report.Complete}
	for _, id := range report.Uploads {
		r.uploads[id] = true
	}
	return r
}

// keptPastGrace reports whether an entry that is due stays for a reader. Only a deleted object does. A reader of a part
// that was re-encoded continues with the new chunks.
func (c *Collector) keptPastGrace(g metadata.Garbage, r readers, now layout.RegistryTime) bool {
	limit := layout.RegistryTime((c.cfg.grace().Get() + maxOverrun).Milliseconds())
	return r.uploads[g.Upload] && g.Part == nil && g.Kept == nil && now < g.Since+limit && int64(g.Since) >= c.skipBefore.Load()
}
