// Package kmsgrants finds those who have access to a bucket, but may not use the KMS key of its default encryption.
// Provisioning, the admin API and the health report all take their warnings from it. It never grants anything.
package kmsgrants

import (
	"errors"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// Registry is the part of *metadata.Raft that this package reads. No method waits for a leader.
type Registry interface {
	LocalBucketsWith(metadata.Setting) (map[string][]byte, error)
	LocalBucketPermissions(name string) (*metadata.BucketPermissions, error)
	LocalKMSKeys() ([]metadata.KMSKey, error)
	EachLocalKey(func(metadata.AccessKey)) error
}

var _ Registry = (*metadata.Raft)(nil)

// State has the items that are checked, by name. They may be stored, or only planned.
type State struct {
	encryption map[string]sse.Mode // of the buckets with SSE-KMS
	buckets    map[string]metadata.BucketPermissions
	kmsKeys    map[string]metadata.KMSKey
	accessKeys map[string]metadata.AccessKey
}

// Planned returns the State of an empty registry after some items were written.
func Planned(items ...metadata.ProvisionItem) *State {
	s := &State{map[string]sse.Mode{}, map[string]metadata.BucketPermissions{}, map[string]metadata.KMSKey{}, map[string]metadata.AccessKey{}}
	s.put(items)
	return s
}

// Load returns the State of a registry, as it will be after the planned items were written.
func Load(r Registry, planned ...metadata.ProvisionItem) (*State, error) {
	s, err := loadWithoutAccessKeys(r, planned)
	if err != nil || len(s.encryption) == 0 { // most clusters need no scan of their access keys
		return s, err
	}
	return s, r.EachLocalKey(func(k metadata.AccessKey) {
		if _, isPlanned := s.accessKeys[k.ID]; !isPlanned && s.concerns(k) {
			s.accessKeys[k.ID] = k
		}
	})
}

// LoadForKey returns the State of a registry with only one access key.
func LoadForKey(r Registry, k metadata.AccessKey) (*State, error) {
	s, err := loadWithoutAccessKeys(r, nil)
	if err == nil {
		s.accessKeys[k.ID] = k
	}
	return s, err
}

// concerns reports whether the scope of an access key may include a bucket with SSE-KMS.
func (s *State) concerns(k metadata.AccessKey) bool {
	if k.Scope == nil {
		return false
	}
	x := indexScopes(map[string]metadata.AccessKey{k.ID: k}, time.Time{})
	for bucket := range x.byBucket {
		if _, encrypted := s.encryption[bucket]; encrypted {
			return true
		}
	}
	return len(x.byUser) > 0
}

func loadWithoutAccessKeys(r Registry, planned []metadata.ProvisionItem) (*State, error) {
	s := Planned()
	if err := s.loadBuckets(r); err != nil {
		return nil, err
	}
	if len(s.encryption) == 0 && len(planned) == 0 {
		return s, nil
	}
	if err := s.loadKMSKeys(r); err != nil {
		return nil, err
	}
	s.put(planned)
	return s, nil
}

func (s *State) loadBuckets(r Registry) error {
	documents, err := r.LocalBucketsWith(metadata.SettingEncryption)
	if err != nil {
		return err
	}
	for name, document := range documents {
		s.setEncryption(name, document)
	}
	for name := range s.encryption {
		switch b, err := r.LocalBucketPermissions(name); {
		case err == nil:
			s.buckets[name] = *b
		case !errors.Is(err, metadata.ErrBucketNotFound):
			return err
		}
	}
	return nil
}

func (s *State) loadKMSKeys(r Registry) error {
	kmsKeys, err := r.LocalKMSKeys()
	for _, k := range kmsKeys {
		s.kmsKeys[k.Name] = k
	}
	return err
}

func (s *State) put(items []metadata.ProvisionItem) {
	for _, item := range items {
		switch it := item.(type) {
		case *metadata.KMSKey:
			s.kmsKeys[it.Name] = *it
		case *metadata.AccessKey:
			s.accessKeys[it.ID] = *it
		case *metadata.BucketSettings:
			s.buckets[it.Name] = metadata.BucketPermissions{Bucket: it.Bucket, Policy: it.Policy, Public: it.PublicAccess, ACL: s.buckets[it.Name].ACL}
		case *metadata.BucketDocument:
			if it.Setting == metadata.SettingEncryption {
				s.setEncryption(it.Bucket, it.Document)
			}
		}
	}
}

func (s *State) setEncryption(bucket string, document []byte) {
	if m := metadata.ReadEncryption(document); m.IsKMS() {
		s.encryption[bucket] = m
	} else {
		delete(s.encryption, bucket)
	}
}
