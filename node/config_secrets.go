package node

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/datadir"
)

// This file determines a node's secrets: the root access key, the cluster secret and the key-encryption keys
// (SealingKeys). The secrets need not be configured. A node that bootstraps a cluster alone generates them. A node
// that joins with a join token receives them from the cluster, in Config.JoinToken. In both cases, the node saves
// the secrets in secrets.json in the data directory. A configured value takes precedence over a saved value.

// withSecrets returns a copy of c whose unset secrets are filled in from secrets.json. That file can also supply
// the seeds (the addresses of nodes to join).
//
// A node that has no cluster yet may generate or receive new secrets; see newSecrets. The copy of c is then filled
// in from the new secrets, and they are also returned as the second result, `unsaved`. The caller must save them
// once the node has a cluster, because withSecrets writes nothing to disk. `unsaved` is nil if there are no new
// secrets.
func (c Config) withSecrets() (_ Config, unsaved *datadir.Secrets, err error) {
	if c.DataDir == "" {
		return c, nil, nil
	}
	saved, err := datadir.LoadSecrets(c.DataDir)
	if err != nil {
		return c, nil, err
	}
	unsaved = c.secretsToSave(saved)
	if unsaved != nil {
		saved = *unsaved
	}
	c = c.withJoinSettings(saved)
	c = c.withSavedSecrets(saved)
	return c.withRestoredKeys(saved).withRestoredTokens(), unsaved, nil
}

// secretsToSave returns the new content of secrets.json, or nil if the file stays as it is. Configured values are
// left out.
func (c Config) secretsToSave(saved datadir.Secrets) *datadir.Secrets {
	next, ok := c.newSecrets(saved)
	if !ok || datadir.HasCluster(c.DataDir) {
		return nil
	}
	next = next.Without(c.secretsAndSeeds())
	if reflect.DeepEqual(next, saved) {
		return nil
	}
	return &next
}

// withJoinSettings returns a copy of c with the settings that follow from a join token, which is where saved seeds
// come from. c.Seeds must still hold only the configured seeds.
func (c Config) withJoinSettings(saved datadir.Secrets) Config {
	hadToken := len(saved.Seeds) > 0
	usesSavedSeeds := hadToken && len(c.Seeds) == 0
	if c.Invitation != nil || usesSavedSeeds {
		c.BootstrapExpect = 0 // join the cluster that issued the token, instead of bootstrapping a new one
	}
	if hadToken && (c.PeerTLS == "" || c.PeerTLS == "auto") {
		c.PeerTLS = "on" // only clusters that use peer TLS issue join tokens
	}
	return c
}

// withSavedSecrets returns a copy of c whose unset secrets and seeds are taken from `saved`.
func (c Config) withSavedSecrets(saved datadir.Secrets) Config {
	merged := c.secretsAndSeeds().Or(saved)
	if c.SecretAccessKey == "" && merged.SecretAccessKey == iam.DefaultRootKey { // from a join token, a backup or a drive
		c.ImplicitRootKey = true
	}
	c.AccessKeyID = merged.AccessKeyID
	c.SecretAccessKey = merged.SecretAccessKey
	c.ClusterSecret = merged.ClusterSecret
	c.Seeds = merged.Seeds
	c.SealingKeys = merged.SealingKeys
	if c.usesSavedKeys() {
		c.SealingKeys = joinKeys(c.PrimarySealingKey, c.SealingKeys, saved.SealingKeys)
	}
	return c
}

func (c Config) secretsAndSeeds() datadir.Secrets {
	s := c.secrets()
	s.Seeds = c.Seeds
	return s
}

// usesSavedKeys reports whether the node decrypts with the key-encryption keys in secrets.json even if SealingKeys
// is configured.
func (c Config) usesSavedKeys() bool { return c.PrimarySealingKey != "" || c.KeepSavedSealingKeys }

// joinKeys concatenates lists of key-encryption keys, and removes duplicates.
func joinKeys(lists ...string) string {
	var keys []string
	for _, key := range sealing.SplitKeys(strings.Join(lists, ",")) {
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return strings.Join(keys, ",")
}

// checkEncryption validates the key-encryption keys and the key service. c must be a result of withSecrets.
func (c Config) checkEncryption() error {
	if err := c.Vault.Validate(); err != nil {
		return err
	}
	if primary, err := sealing.ParseRing(c.PrimarySealingKey); err != nil || len(primary) > 1 {
		return errors.New("primary_sealing_key must be one key of 32 bytes, encoded in base64")
	}
	return c.checkSealingKeys()
}

func (c Config) checkSealingKeys() error {
	ring, err := sealing.ParseRing(c.SealingKeys)
	if err == nil && len(ring) == 0 && c.DefaultEncryption {
		return errors.New(`default_encryption needs a key-encryption key; set sealing_keys to the output of "openssl rand -base64 32", the same on every node`)
	}
	return err
}

// SamePeerSecurity reports whether the node would have the same cluster secret, and the same choice of TLS between
// nodes, if its settings changed from c to next. If either would differ, the change must be made on all nodes
// together, because nodes that disagree on them cannot communicate.
func (c Config) SamePeerSecurity(next Config) bool {
	next.DataDir = c.DataDir
	return c.PeerSecurity() == next.PeerSecurity()
}

// PeerSecurity returns a digest of what SamePeerSecurity compares. Different releases compare their digests before a
// restart, so its form must not change.
func (c Config) PeerSecurity() string {
	c, _, _ = c.withSecrets() // if the saved secrets are unreadable, only the settings are compared
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "peer security %t %s", c.WithDefaults().peerTLS(), c.ClusterSecret)))
}

// missingSecrets returns an error if the data directory dir belongs to a cluster but has no secrets.json. Call it
// only if the settings lack a required secret, because the error message claims that they do.
func missingSecrets(dir string) error {
	path := filepath.Join(dir, datadir.SecretsFile)
	if _, err := os.Stat(path); dir == "" || !errors.Is(err, os.ErrNotExist) || !datadir.HasCluster(dir) {
		return nil
	}
	return fmt.Errorf("%s is missing, and the settings lack one of access_key_id, secret_access_key and cluster_secret. Set them and sealing_keys to their previous values, or %s",
		path, datadir.RestoreAdvice(dir, datadir.SecretsFile))
}

// newSecrets returns the secrets for a node that has no cluster yet. If JoinToken is set, the result is the
// secrets of the invitation, and ok is true.
//
// Without an JoinToken, newSecrets returns the secrets in `saved`, with a generated value for each missing
// secret. ok is then true only if the node bootstraps a cluster alone: it has no configured cluster secret, has no
// seeds, and expects no other nodes. Any other node must not use generated secrets, because all nodes of a cluster
// need the same secrets.
func (c Config) newSecrets(saved datadir.Secrets) (_ datadir.Secrets, ok bool) {
	if c.Invitation != nil {
		received := *c.Invitation
		if c.PrimarySealingKey != "" { // PrimarySealingKey is never saved to disk, so remove it from the received keys
			others := slices.DeleteFunc(sealing.SplitKeys(received.SealingKeys), func(key string) bool { return key == strings.TrimSpace(c.PrimarySealingKey) })
			received.SealingKeys = strings.Join(others, ",")
		}
		return received, true
	}
	alone := c.ClusterSecret == "" && len(c.Seeds)+len(saved.Seeds) == 0 && c.BootstrapExpect <= 1
	return saved.Or(datadir.NewSecrets()), alone
}

// secrets returns the secrets in c that all nodes of a cluster share.
func (c Config) secrets() datadir.Secrets {
	return datadir.Secrets{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, ClusterSecret: c.ClusterSecret, SealingKeys: c.SealingKeys}
}
