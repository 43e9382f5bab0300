package membership

import (
	"path/filepath"
	"sync"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// adminToken caches the bearer token that the node generates for its admin API.
type adminToken struct {
	mu    sync.Mutex
	token string // guarded by mu; empty until AdminToken has loaded or created it
}

// AdminToken returns the node's generated admin API token and the path of the file that holds it. It creates the
// token if necessary.
//
// Both results are empty if the file cannot be read or created, or if the node has no cluster yet. A node without
// a cluster creates no token, for two reasons. It has no data that a token would protect. It should also not write
// to its data directory, which may be empty only because its drive is not mounted.
func (d *Dir) AdminToken() (token, file string) {
	d.token.mu.Lock()
	defer d.token.mu.Unlock()
	path, err := filepath.Abs(filepath.Join(d.cfg.Path, datadir.TokenName))
	if err == nil && d.token.token == "" && d.Identity().Formed {
		d.token.token, err = datadir.Token(d.cfg.Path)
		// Copy the token file to the mirror of the data directory, which is on another drive. A vfs.Probe runs
		// the copy in a goroutine, and Result waits for it only briefly. If the mirror's drive hangs or is spun
		// down, the copy finishes in the background.
		_, _ = new(vfs.Probe[struct{}]).Start(func() (struct{}, error) {
			d.cfg.Mirror()
			return struct{}{}, nil
		}).Result()
	}
	if err != nil {
		d.log.Warn("cannot read or create the admin API token", "err", err)
		return "", ""
	}
	if d.token.token == "" {
		return "", ""
	}
	return d.token.token, path
}
