package embedded

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/internal/vfs"
)

// nodePorts are the ports of one node.
type nodePorts struct {
	Client  int `json:"client"`
	Peer    int `json:"peer"`
	Gossip  int `json:"gossip"`
	Admin   int `json:"admin"`
	S3      int `json:"s3"`      // 0 in directories of earlier releases
	Console int `json:"console"` // likewise
}

const portsFile = "ports.json"

// loadPorts returns the ports the nodes in dir had before, or picks some and
// keeps them there.
func loadPorts(pool *ports.Pool, dir string, nodes int) ([]nodePorts, error) {
	b, err := os.ReadFile(filepath.Join(dir, portsFile))
	if err == nil {
		var ps []nodePorts
		if err := json.Unmarshal(b, &ps); err != nil {
			return nil, fmt.Errorf("%s: %w", portsFile, err)
		}
		if len(ps) != nodes {
			return nil, fmt.Errorf("directory %s holds a cluster of %d nodes, not %d", dir, len(ps), nodes)
		}
		var saved []int
		for _, p := range ps {
			saved = append(saved, p.Client, p.Peer, p.Gossip, p.Admin, p.S3, p.Console)
		}
		pool.Reclaim(saved...)
		for i := range ps {
			if err := ps[i].fill(pool); err != nil {
				return nil, err
			}
		}
		return ps, savePorts(dir, ps)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	ps := make([]nodePorts, nodes)
	for i := range ps {
		if ps[i], err = freePorts(pool); err != nil {
			return nil, err
		}
	}
	return ps, savePorts(dir, ps)
}

func savePorts(dir string, ps []nodePorts) error {
	b, err := json.Marshal(ps)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return vfs.ReplaceFile(vfs.OS{}, filepath.Join(dir, portsFile), b)
}

func freePorts(pool *ports.Pool) (p nodePorts, err error) {
	err = p.fill(pool)
	return p, err
}

// fill picks the ports that are not set.
func (p *nodePorts) fill(pool *ports.Pool) (err error) {
	for _, port := range []*int{&p.Client, &p.Peer, &p.Gossip, &p.Admin, &p.S3, &p.Console} {
		if *port != 0 {
			continue
		}
		if *port, err = pool.Take(); err != nil {
			return err
		}
	}
	return nil
}
