package kms

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/transit"
)

const (
	// secretLifetime is how long a node uses a secret that the key service has decrypted. It is therefore also how
	// long a key keeps working after the service has revoked it or gone down.
	secretLifetime = 10 * time.Second
	// failureLifetime is how long a node repeats an error before it asks the service again.
	failureLifetime = time.Second
)

var errNoService = errors.New("vault_address is not set on this node")

// externalSecrets caches what the key service has decrypted. Concurrent requests for a version share one call.
type externalSecrets struct {
	client *transit.Client
	log    *slog.Logger

	mu      sync.Mutex
	entries map[sse.VersionID]*externalSecret
}

// externalSecret is the state of one key version. externalSecrets.mu guards its fields.
type externalSecret struct {
	secret  []byte // nil after an error, and soon after it expires
	err     error  // of the last call
	expires time.Time
	call    chan struct{} // closed when the running call ends; nil if none runs
}

// get returns the secret of a version.
func (s *externalSecrets) get(ctx context.Context, key *metadata.KMSKey, v *metadata.KMSKeyVersion) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[v.ID]
	if e == nil {
		e = &externalSecret{}
		s.entries[v.ID] = e
	}
	for !time.Now().Before(e.expires) {
		if e.call == nil {
			e.call = make(chan struct{})
			go s.refresh(context.WithoutCancel(ctx), e, key, v) // others wait for it too; the client sets a deadline
		}
		call := e.call
		s.mu.Unlock()
		select {
		case <-call:
		case <-ctx.Done():
		}
		if s.mu.Lock(); ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	return e.secret, e.err
}

func (s *externalSecrets) refresh(ctx context.Context, e *externalSecret, key *metadata.KMSKey, v *metadata.KMSKeyVersion) {
	secret, err := s.decrypt(ctx, key.Transit, v.Sealed)
	lifetime := secretLifetime
	if err != nil {
		secret, lifetime = nil, failureLifetime
	}
	s.mu.Lock()
	failedBefore := e.err != nil
	e.secret, e.err, e.expires = secret, err, time.Now().Add(lifetime)
	close(e.call)
	e.call = nil
	s.mu.Unlock()
	if err != nil && !failedBefore {
		s.log.WarnContext(ctx, "the key service cannot decrypt a KMS key", "kms_key", key.Name, "err", err)
	} else if err == nil && failedBefore {
		s.log.InfoContext(ctx, "the key service decrypts a KMS key again", "kms_key", key.Name)
	}
}

func (s *externalSecrets) decrypt(ctx context.Context, transitKey string, sealed []byte) ([]byte, error) {
	if s.client == nil {
		return nil, errNoService
	}
	name, err := transit.ParseKey(transitKey)
	if err != nil {
		return nil, err
	}
	secret, err := s.client.Decrypt(ctx, name, sealed)
	if err == nil && len(secret) != secretSize {
		err = errors.New("the key service returned a secret of the wrong size")
	}
	return secret, err
}

// failure returns the error of the last call for a version, or nil.
func (s *externalSecrets) failure(id sse.VersionID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.entries[id]; e != nil {
		return e.err
	}
	return nil
}

// dropExpired removes expired secrets from memory. It keeps errors longer, because Problems reports them.
func (s *externalSecrets) dropExpired() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.entries, func(_ sse.VersionID, e *externalSecret) bool {
		return e.call == nil && time.Now().After(e.expires) && (e.err == nil || time.Since(e.expires) > time.Hour)
	})
}
