package clusterconfig

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/cluster/calls"
)

// peersTimeout limits how long a starting node waits for most of its peers to say whether they encrypt.
const peersTimeout = 5 * time.Second

// encryptsByItself reports whether the node's own settings turn default_encryption on.
func (p Profile) encryptsByItself() bool {
	own := p.Own[encryptionKey]
	return own.Value == "true" && own.overrides()
}

// ShareEncryption makes default_encryption the cluster's value, if this node has it from its own settings or from a
// peer's. It does nothing if a command has chosen a value, or if the cluster cannot have values yet.
func (s *Service) ShareEncryption(ctx context.Context) error {
	if !s.owesEncryption() || !s.registry.Knows(metadata.Version11) {
		return nil
	}
	return s.revise(ctx, "a node's own settings", func(d *draft) error {
		d.promote(map[string]string{encryptionKey: "true"})
		return s.store(ctx, d)
	})
}

func (s *Service) owesEncryption() bool {
	return !isChosen(s.current()) && (s.peerEncrypts.Load() || s.live.Explicit()[encryptionKey] == "true")
}

func isChosen(stored metadata.ClusterSettings) bool {
	return stored.Values[encryptionKey] != "" || slices.Contains(stored.Unset, encryptionKey)
}

// KeepEncryption calls ShareEncryption until it has succeeded, which may be after an upgrade, or until ctx ends.
func (s *Service) KeepEncryption(ctx context.Context) error {
	if s.Await(ctx) == nil {
		s.FollowPeers(ctx)
	}
	for ctx.Err() == nil && s.owesEncryption() {
		if err := s.ShareEncryption(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, metadata.ErrUnavailable) {
			s.log.Warn("cannot make default_encryption a cluster value; will retry", "err", err)
			_ = tick.Sleep(ctx, time.Minute)
		}
		_ = tick.Sleep(ctx, calls.StartRetry)
	}
	return nil
}

// FollowPeers turns default_encryption on if another node has it in its own settings, and has not made it the cluster's
// value: nodes before 0.8 do not, and below cluster version 11 none can. Call it after CatchUp, and before each request.
// It asks only once.
func (s *Service) FollowPeers(ctx context.Context) {
	s.askedPeers.Do(func() {
		if s.registry.Knows(metadata.Version12) || isChosen(s.current()) || s.live.Explicit()[encryptionKey] != "" {
			return
		}
		if s.anyPeerEncrypts(context.WithoutCancel(ctx)) { // other requests wait for the result too
			s.log.Info("default_encryption is on, because another node has it")
			s.inheritEncryption()
		}
	})
}

func (s *Service) anyPeerEncrypts(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, peersTimeout)
	defer cancel()
	for {
		servers := s.registry.Status().Servers
		profiles := slices.DeleteFunc(fanout.Map(servers, func(server metadata.Server) *Profile {
			if r, err := s.ask(ctx, server.Node, Request{}); err == nil {
				return &r.Profile
			}
			return nil
		}), func(p *Profile) bool { return p == nil })
		if slices.ContainsFunc(profiles, (*Profile).encryptsByItself) {
			return true
		}
		if len(profiles) > len(servers)/2 || tick.Sleep(ctx, calls.StartRetry) != nil {
			return false
		}
	}
}
