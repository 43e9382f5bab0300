package partstoretest

import (
	"fmt"
	"time"

	"github.com/partstore/partstore/node"
)

// maxNodes limits a cluster, whose nodes share the memory and open files of one process.
const maxNodes = 16

// Option changes what Start and Open run.
type Option func(*settings)

// Nodes sets the number of nodes, from 1 to 16. The default is 1. A cluster of three or more keeps
// serving reads and writes while any one node is stopped.
func Nodes(n int) Option { return func(s *settings) { s.nodes = n } }

// Buckets creates empty, private buckets. A node that starts again creates those that are missing.
func Buckets(names ...string) Option {
	return func(s *settings) { s.buckets = append(s.buckets, names...) }
}

type settings struct {
	nodes   int
	buckets []string
}

func newSettings(options []Option) (settings, error) {
	s := settings{nodes: 1}
	for _, apply := range options {
		apply(&s)
	}
	if s.nodes < 1 || s.nodes > maxNodes {
		return s, fmt.Errorf("invalid number of nodes %d; use 1 to %d", s.nodes, maxNodes)
	}
	return s, nil
}

// spareNodes is how many nodes can be stopped, whichever they are, while most Raft voters run.
func (s settings) spareNodes() int { return min((s.nodes-1)/2, 2) }

// configure allows for the pauses of a machine that is busy with other tests.
func (s settings) configure(cfg *node.Config) {
	cfg.Buckets, cfg.BackupDir = s.buckets, "off"
	cfg.RegistryTimeout, cfg.DrainTimeout = 15*time.Second, 5*time.Second
	if s.nodes > 1 {
		cfg.ElectionTimeout, cfg.GossipProbeTimeout = time.Second, 250*time.Millisecond
	}
}
