package membership

import (
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
)

// identityStore holds the node's identity: its ID, name, cluster and other durable state, which are stored in the
// file node.json in the data directory. A change is durable before any caller can see it.
type identityStore struct {
	save func(datadir.Identity) error

	mu sync.Mutex
	id datadir.Identity
}

// Identity returns the current contents of node.json.
func (s *identityStore) Identity() datadir.Identity {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.id
}

// Cluster returns the ID of the node's cluster. It returns the zero ID if the node has no cluster, or has only
// promised to join a cluster that is still being bootstrapped.
func (s *identityStore) Cluster() layout.ClusterID {
	if id := s.Identity(); id.Formed {
		return id.Cluster
	}
	return layout.ClusterID{}
}

// set applies change to a copy of the identity and saves the copy. The identity in memory changes only if the save
// succeeds. The caller must hold s.mu.
func (s *identityStore) set(change func(*datadir.Identity)) error {
	next := s.id
	change(&next)
	if err := s.save(next); err != nil {
		return err
	}
	s.id = next
	return nil
}

// Update applies change to the identity and saves it. It is like set, but acquires s.mu.
func (s *identityStore) Update(change func(*datadir.Identity)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.set(change)
}
