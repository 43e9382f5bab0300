package node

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

// makeToken returns the node's own token, and its file. There is none before the node
// has a cluster: until then nothing is written to the data directory, and there is
// nothing to protect.
func (n *Node) makeToken() (token, file string) {
	n.token.mu.Lock()
	defer n.token.mu.Unlock()
	path, err := filepath.Abs(filepath.Join(n.cfg.DataDir, datadir.TokenName))
	if err == nil && n.token.token == "" && n.formation.identity().Formed {
		n.token.token, err = datadir.Token(n.cfg.DataDir)
		// If the mirror's drive hangs or sleeps, the copy finishes in the background.
		_, _ = new(probe.Probe[struct{}]).Start(func() (struct{}, error) {
			n.mirrorFiles()
			return struct{}{}, nil
		}).Result()
	}
	if err != nil {
		n.log.Warn("cannot read or create the admin API token", "err", err)
		return "", ""
	}
	if n.token.token == "" {
		return "", ""
	}
	return n.token.token, path
}
