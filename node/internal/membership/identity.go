package membership

import (
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
)

// identityStore holds the contents of node.json. A change is durable before any caller can see it.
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

// Cluster is the cluster the node belongs to, zero until it is formed.
func (s *identityStore) Cluster() layout.ClusterID {
	if id := s.Identity(); id.Formed {
		return id.Cluster
	}
	return layout.ClusterID{}
}

// set changes the identity, on disk first.
func (s *identityStore) set(change func(*datadir.Identity)) error {
	next := s.id
	change(&next)
	if err := s.save(next); err != nil {
		return err
	}
	s.id = next
	return nil
}

// Update is set for those who do not hold mu.
func (s *identityStore) Update(change func(*datadir.Identity)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.set(change)
}
