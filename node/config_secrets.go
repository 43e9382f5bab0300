package node

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/sealing"
)

// A node that founds a cluster of its own needs no settings: it makes the secrets, and
// keeps them in its data directory. So does one that was let in with what it was handed.
// Settings win.

// withSecrets returns c with the secrets that its data directory keeps. If it is to keep
// others once the node has a cluster, these count, and come as well. Nothing changes on
// disk.
func (c Config) withSecrets() (_ Config, fresh *datadir.Secrets, err error) {
	if c.DataDir == "" {
		return c, nil, nil
	}
	kept, err := datadir.LoadSecrets(c.DataDir)
	if err != nil {
		return c, nil, err
	}
	set := c.secrets()
	set.Seeds = c.Seeds
	if next, ok := c.newSecrets(kept); ok && !datadir.HasCluster(c.DataDir) {
		if next = next.Without(set); !reflect.DeepEqual(next, kept) {
			kept, fresh = next, &next
		}
	}
	if c.Invitation != nil || len(set.Seeds) == 0 && len(kept.Seeds) > 0 {
		c.BootstrapExpect = 0 // the cluster is there
	}
	if len(kept.Seeds) > 0 && (c.PeerTLS == "" || c.PeerTLS == "auto") {
		c.PeerTLS = "on" // as in every cluster that invites
	}
	if c.Advertise == "" && isOwnAddress(kept.Host) {
		c.Advertise = kept.Host
	}
	all := set.Or(kept)
	c.AccessKeyID, c.SecretAccessKey = all.AccessKeyID, all.SecretAccessKey
	c.ClusterSecret, c.SealingKeys, c.Seeds = all.ClusterSecret, all.SealingKeys, all.Seeds
	if c.usesSavedKeys() {
		c.SealingKeys = joinKeys(c.PrimarySealingKey, c.SealingKeys, kept.SealingKeys)
	}
	return c, fresh, nil
}

// usesSavedKeys reports whether the key-encryption keys in secrets.json decrypt whatever sealing_keys is.
func (c Config) usesSavedKeys() bool { return c.PrimarySealingKey != "" || c.KeepSavedSealingKeys }

// joinKeys combines lists of key-encryption keys, and leaves out repeats.
func joinKeys(lists ...string) string {
	var keys []string
	for _, key := range sealing.SplitKeys(strings.Join(lists, ",")) {
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return strings.Join(keys, ",")
}

// checkEncryption validates the key-encryption keys. c must have its secrets.
func (c Config) checkEncryption() error {
	if primary, err := sealing.ParseRing(c.PrimarySealingKey); err != nil || len(primary) > 1 {
		return errors.New("primary_sealing_key must be one key of 32 bytes, encoded in base64")
	}
	ring, err := sealing.ParseRing(c.SealingKeys)
	if err == nil && len(ring) == 0 && c.DefaultEncryption {
		return errors.New(`default_encryption needs a key-encryption key; set sealing_keys to the output of "openssl rand -base64 32", the same on every node`)
	}
	return err
}

// configuredKeys returns the key-encryption keys that the node needs from its settings.
func (c Config) configuredKeys(kept datadir.Secrets) string {
	keys := sealing.SplitKeys(c.SealingKeys)
	if c.usesSavedKeys() {
		keys = slices.DeleteFunc(keys, func(key string) bool { return strings.Contains(kept.SealingKeys, key) })
	}
	return strings.Join(keys, ",")
}

// SamePeerSecurity reports whether the node keeps its cluster secret and its use of TLS between
// peers if its settings change to next.
func (c Config) SamePeerSecurity(next Config) bool {
	next.DataDir = c.DataDir
	was, _, _ := c.withSecrets() // if the saved secrets are unreadable, only the settings are compared
	now, _, _ := next.withSecrets()
	return was.WithDefaults().peerTLS() == now.WithDefaults().peerTLS() && was.ClusterSecret == now.ClusterSecret
}

// missingSecrets returns an error if a directory belongs to a cluster and has no secrets.json.
func missingSecrets(dir string) error {
	path := filepath.Join(dir, datadir.SecretsFile)
	if _, err := os.Stat(path); dir == "" || !errors.Is(err, os.ErrNotExist) || !datadir.HasCluster(dir) {
		return nil
	}
	return fmt.Errorf("%s is missing, and the settings lack one of access_key_id, secret_access_key and cluster_secret. Set them and sealing_keys to their previous values, or %s",
		path, datadir.RestoreAdvice(dir, datadir.SecretsFile))
}

// newSecrets are those of a node without a cluster, if it was handed some, or makes what
// it lacks. It makes none where settings give the cluster secret, or call for other
// nodes: these have to have the same.
func (c Config) newSecrets(kept datadir.Secrets) (_ datadir.Secrets, ok bool) {
	if c.Invitation != nil {
		handed := *c.Invitation
		if c.PrimarySealingKey != "" { // the settings have that one
			others := slices.DeleteFunc(sealing.SplitKeys(handed.SealingKeys), func(key string) bool { return key == strings.TrimSpace(c.PrimarySealingKey) })
			handed.SealingKeys = strings.Join(others, ",")
		}
		return handed, true
	}
	alone := c.ClusterSecret == "" && len(c.Seeds)+len(kept.Seeds) == 0 && c.BootstrapExpect <= 1
	return kept.Or(datadir.NewSecrets()), alone
}

// secrets are what the nodes of a cluster have in common.
func (c Config) secrets() datadir.Secrets {
	return datadir.Secrets{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, ClusterSecret: c.ClusterSecret, SealingKeys: c.SealingKeys}
}

// isOwnAddress reports whether this machine has an address.
func isOwnAddress(host string) bool {
	addrs, err := net.InterfaceAddrs()
	return err == nil && slices.ContainsFunc(addrs, func(a net.Addr) bool {
		own, ok := a.(*net.IPNet)
		return ok && own.IP.String() == host
	})
}
