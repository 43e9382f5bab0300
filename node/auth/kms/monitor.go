package kms

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

const (
	monitorInterval = 2 * time.Second  // between tries of a version that fails
	probeInterval   = 30 * time.Second // between tries of a key that works
	parallelProbes  = 16
)

// Run tries the keys in the key service until ctx ends, so that Problems reports an outage before a client meets
// it. It also keeps the node's token alive.
func (k *Keys) Run(ctx context.Context) error {
	probed := map[string]time.Time{}
	for {
		k.external.dropExpired()
		if keys, err := k.cfg.Registry.LocalKMSKeys(); err == nil {
			k.keepToken(keys)
			probed = k.probe(ctx, keys, probed)
		}
		if tick.Sleep(ctx, monitorInterval) != nil {
			return nil
		}
	}
}

// keepToken keeps the node's token alive while a key needs it, and logs when it is first in danger.
func (k *Keys) keepToken(keys []metadata.KMSKey) {
	var warning string
	if k.HasService() && slices.ContainsFunc(keys, func(key metadata.KMSKey) bool { return key.Transit != "" }) {
		k.cfg.Transit.KeepAlive()
		warning = k.cfg.Transit.TokenWarning()
	}
	if warning != "" && k.TokenWarning() == "" {
		k.cfg.Logger.Warn("the node will lose access to Vault when its token expires; replace its credentials", "cause", warning)
	}
	k.tokenWarning.Store(&warning)
}

// TokenWarning says why the node will lose access to the key service unless the operator acts, or returns "".
func (k *Keys) TokenWarning() string {
	if warning := k.tokenWarning.Load(); warning != nil {
		return *warning
	}
	return ""
}

// probe tries the versions that are due. It takes and returns the time at which each key was last tried.
func (k *Keys) probe(ctx context.Context, keys []metadata.KMSKey, last map[string]time.Time) map[string]time.Time {
	probed := map[string]time.Time{}
	var calls errgroup.Group
	calls.SetLimit(parallelProbes)
	for _, key := range keys {
		if key.Transit == "" {
			continue
		}
		due := time.Since(last[key.Name]) >= probeInterval
		if probed[key.Name] = last[key.Name]; due {
			probed[key.Name] = time.Now()
		}
		for i, v := range key.Versions {
			// A rotation encrypts all older versions at once, so the newest one stands for them.
			if due && i == len(key.Versions)-1 || !key.Disabled && k.external.failure(v.ID) != nil {
				calls.Go(func() error {
					_, _ = k.external.get(ctx, &key, &v) // Problems reports the error
					return nil
				})
			}
		}
	}
	_ = calls.Wait() // always nil
	return probed
}

// Problem is an enabled key that the key service did not decrypt when this node last asked.
type Problem struct {
	Key string
	Err error
}

// Problems returns one Problem for each such key, sorted by name. It does not call the service.
func (k *Keys) Problems() (problems []Problem) {
	keys, _ := k.cfg.Registry.LocalKMSKeys() // a registry that is out of service has its own finding
	for _, key := range keys {
		for i := 0; i < len(key.Versions) && key.Transit != "" && !key.Disabled; i++ {
			if err := k.external.failure(key.Versions[i].ID); err != nil {
				problems = append(problems, Problem{key.Name, err})
				break
			}
		}
	}
	return problems
}
