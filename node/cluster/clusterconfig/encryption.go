package clusterconfig

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/calls"
)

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

// KeepEncryption asks the other nodes whether they encrypt. It then calls ShareEncryption until that has succeeded, which
// may be after an upgrade, or until ctx ends.
func (s *Service) KeepEncryption(ctx context.Context) error {
	for s.Await(ctx) != nil { // the registry reports its own faults
		if tick.Sleep(ctx, time.Second) != nil {
			return nil
		}
	}
	for !s.owesEncryption() && !s.peers.askRemaining(ctx) {
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return nil
		}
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

// AwaitPeers returns nil once this node knows enough of its peers' default_encryption to store plaintext, unless that
// has turned the setting on. It needs KeepEncryption to run, and fails with metadata.ErrUnavailable after a short wait.
func (s *Service) AwaitPeers(ctx context.Context) error { return s.peers.await(ctx) }

// knowsEncryption reports whether the own settings of other nodes cannot matter. They do if those nodes may have been
// unable to make default_encryption the cluster's value: nodes before 0.8 do not, and below cluster version 11 none can.
func (s *Service) knowsEncryption() bool {
	return s.registry.Knows(metadata.Version12) || isChosen(s.current()) || s.live.Explicit()[encryptionKey] != ""
}

// followPeer turns default_encryption on if the node has it in its own settings. It fails if asking again may help.
func (s *Service) followPeer(ctx context.Context, node layout.NodeID) error {
	r, err := s.ask(ctx, node, Request{})
	if err == nil && r.Profile.encryptsByItself() {
		s.log.Info("default_encryption is on, because another node has it", "peer", node)
		s.inheritEncryption()
	}
	return err
}

func (s *Service) isOnline(node layout.NodeID) bool {
	_, alive := s.cfg.Calls.Gossip.Member(node)
	return alive
}
