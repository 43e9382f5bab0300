package membership

import (
	"path/filepath"
	"sync"

	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/probe"
)

// ownToken is the bearer token that the node makes for its operator API.
type ownToken struct {
	mu    sync.Mutex
	token string // "" until it was needed
}

// AdminToken returns the node's own token, and its file. There is none before the node
// has a cluster: until then nothing is written to the data directory, and there is
// nothing to protect.
func (d *Dir) AdminToken() (token, file string) {
	d.token.mu.Lock()
	defer d.token.mu.Unlock()
	path, err := filepath.Abs(filepath.Join(d.cfg.Path, datadir.TokenName))
	if err == nil && d.token.token == "" && d.Identity().Formed {
		d.token.token, err = datadir.Token(d.cfg.Path)
		// If the mirror's drive hangs or sleeps, the copy finishes in the background.
		_, _ = new(probe.Probe[struct{}]).Start(func() (struct{}, error) {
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
