package oidc

import (
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const (
	minFetchInterval = 30 * time.Second // from the end of one fetch to the start of the next
	refreshAfter     = time.Hour        // older keys are fetched again before they are used
	maxKeyAge        = 24 * time.Hour   // older keys are not used, even if the provider is down

	maxKeys    = 100 // in one key set
	minRSABits = 2048
	maxRSABits = 8192
)

// algorithms are the accepted signature algorithms. All are asymmetric.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

var (
	errBadSignature = errors.New("no signing key of the provider matches the signature")
	errNoKeys       = errors.New("cannot fetch the provider's signing keys")
)

// signingKeys are the public keys of one provider.
type signingKeys []jose.JSONWebKey

// parseKeys returns the usable keys of a JSON Web Key Set. As RFC 7517 asks, it skips the others.
// secret reports whether the set contains a private or symmetric key.
func parseKeys(document []byte) (keys signingKeys, secret bool, err error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if json.Unmarshal(document, &set) != nil || set.Keys == nil {
		return nil, false, errors.New(`expected a JSON object with a "keys" list`)
	}
	if len(set.Keys) > maxKeys {
		return nil, false, fmt.Errorf("the set has %d keys; the limit is %d", len(set.Keys), maxKeys)
	}
	for _, raw := range set.Keys {
		var private struct{ D, K, Priv json.RawMessage }
		var key jose.JSONWebKey
		switch {
		case json.Unmarshal(raw, &private) != nil:
		case private.D != nil || private.K != nil || private.Priv != nil:
			secret = true
		case key.UnmarshalJSON(raw) == nil && usable(key):
			keys = append(keys, key)
		}
	}
	return keys, secret, nil
}

func usable(key jose.JSONWebKey) bool {
	if public, ok := key.Key.(*rsa.PublicKey); ok && (public.N.BitLen() < minRSABits || public.N.BitLen() > maxRSABits) {
		return false
	}
	return key.Valid() && key.IsPublic() && (key.Use == "" || key.Use == "sig")
}

// verify returns the payload if one of the keys signed it. Keys and URLs in the token's header are
// never used.
func (keys signingKeys) verify(token *jose.JSONWebSignature) ([]byte, error) {
	header := token.Signatures[0].Header
	for _, key := range keys {
		if header.KeyID != "" && key.KeyID != "" && header.KeyID != key.KeyID {
			continue
		}
		if key.Algorithm != "" && key.Algorithm != header.Algorithm {
			continue
		}
		if payload, err := token.Verify(key.Key); err == nil {
			return payload, nil
		}
	}
	return nil, fmt.Errorf("%w (algorithm %s, key ID %.80q)", errBadSignature, header.Algorithm, header.KeyID)
}

// keyCache holds the signing keys of one provider, and limits how often requests can make the node
// fetch them.
type keyCache struct {
	fetch func(context.Context) (signingKeys, error)
	now   func() time.Time // monotonic

	turn  chan struct{} // holds a value during a fetch
	state atomic.Pointer[keyState]
}

// keyState is immutable.
type keyState struct {
	keys    signingKeys
	fetched time.Time // when the last successful fetch ended
	tried   time.Time // when the last fetch ended
	err     error     // of the last fetch
}

func newKeyCache(fetch func(context.Context) (signingKeys, error), now func() time.Time) *keyCache {
	c := &keyCache{fetch: fetch, now: now, turn: make(chan struct{}, 1)}
	c.state.Store(&keyState{})
	return c
}

// verify returns the payload of a token that the provider signed. It fetches the keys if they are
// old or none matches. The error wraps errNoKeys if the provider may have a key that the node could
// not fetch.
func (c *keyCache) verify(ctx context.Context, token *jose.JSONWebSignature) ([]byte, error) {
	state := c.state.Load()
	payload, err := c.verifyWith(state, token)
	if err == nil && c.now().Sub(state.fetched) < refreshAfter {
		return payload, nil
	}
	if err == nil && state.err != nil && len(c.turn) > 0 {
		return payload, nil // the provider is down, and another request is already waiting for it
	}
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	if next := c.state.Load(); next != state {
		return c.verifyWith(next, token)
	}
	return payload, err
}

// knows reports whether a cached key signed the token. It fetches nothing.
func (c *keyCache) knows(token *jose.JSONWebSignature) bool {
	_, err := c.verifyWith(c.state.Load(), token)
	return err == nil
}

func (c *keyCache) verifyWith(state *keyState, token *jose.JSONWebSignature) ([]byte, error) {
	keys := state.keys
	if c.now().Sub(state.fetched) >= maxKeyAge {
		keys = nil
	}
	payload, err := keys.verify(token)
	if err != nil && state.err != nil {
		return nil, fmt.Errorf("%w: %w", errNoKeys, state.err)
	}
	return payload, err
}

// refresh fetches the keys, unless a fetch has just ended. It fails only if ctx ends first.
func (c *keyCache) refresh(ctx context.Context) error {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	next := *c.state.Load()
	if c.now().Sub(next.tried) < minFetchInterval {
		return nil
	}
	// A client that disconnects must not fail the fetch, which all other clients depend on.
	keys, err := c.fetch(context.WithoutCancel(ctx))
	next.tried, next.err = c.now(), err
	if err == nil {
		next.keys, next.fetched = keys, next.tried
	}
	c.state.Store(&next)
	return nil
}

// abandoned reports whether the cache was once used, but not for so long that it holds nothing useful.
func (c *keyCache) abandoned() bool {
	tried := c.state.Load().tried
	return !tried.IsZero() && c.now().Sub(tried) >= maxKeyAge
}
