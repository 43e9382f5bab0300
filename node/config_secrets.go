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

// This file determines a node's secrets: the root access key, the cluster secret and the key-encryption keys
// (SealingKeys). They need not be configured. A node that bootstraps a cluster alone generates them, and a node
// that joins with a join token receives them in Config.Invitation. Both save them in secrets.json in the data
// directory. A configured value takes precedence over a saved one.

// withSecrets returns a copy of c that is completed from secrets.json. Besides the secrets, that file can supply
// the seeds and the advertised address.
//
// If the node has no cluster yet and generates or receives new secrets, the copy uses those instead. They are then
// also returned as unsaved, and the caller must save them once the node has a cluster. Otherwise unsaved is nil.
// withSecrets writes nothing to disk.
func (c Config) withSecrets() (_ Config, unsaved *datadir.Secrets, err error) {
	if c.DataDir == "" {
		return c, nil, nil
	}
	saved, err := datadir.LoadSecrets(c.DataDir)
	if err != nil {
		return c, nil, err
	}
	set := c.secrets()
	set.Seeds = c.Seeds
	if next, ok := c.newSecrets(saved); ok && !datadir.HasCluster(c.DataDir) {
		if next = next.Without(set); !reflect.DeepEqual(next, saved) {
			saved, unsaved = next, &next
		}
	}
	if c.Invitation != nil || len(set.Seeds) == 0 && len(saved.Seeds) > 0 {
		c.BootstrapExpect = 0 // a node with a join token joins an existing cluster
	}
	if len(saved.Seeds) > 0 && (c.PeerTLS == "" || c.PeerTLS == "auto") {
		c.PeerTLS = "on" // only clusters that use peer TLS issue join tokens
	}
	if c.Advertise == "" && isOwnAddress(saved.Host) {
		c.Advertise = saved.Host
	}
	all := set.Or(saved)
	c.AccessKeyID, c.SecretAccessKey = all.AccessKeyID, all.SecretAccessKey
	c.ClusterSecret, c.SealingKeys, c.Seeds = all.ClusterSecret, all.SealingKeys, all.Seeds
	if c.usesSavedKeys() {
		c.SealingKeys = joinKeys(c.PrimarySealingKey, c.SealingKeys, saved.SealingKeys)
	}
	return c, unsaved, nil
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

// checkEncryption validates the key-encryption keys. c must be a result of withSecrets.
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

// configuredKeys returns the key-encryption keys that must be in the node's settings, as a comma-separated list.
// If the node also uses the keys in secrets.json (saved), those are left out. c must be a result of withSecrets.
func (c Config) configuredKeys(saved datadir.Secrets) string {
	keys := sealing.SplitKeys(c.SealingKeys)
	if c.usesSavedKeys() {
		keys = slices.DeleteFunc(keys, func(key string) bool { return strings.Contains(saved.SealingKeys, key) })
	}
	return strings.Join(keys, ",")
}

// SamePeerSecurity reports whether the node would have the same cluster secret, and the same choice of TLS between
// nodes, if its settings changed from c to next. If not, the change must be made on all nodes together.
func (c Config) SamePeerSecurity(next Config) bool {
	next.DataDir = c.DataDir
	was, _, _ := c.withSecrets() // if the saved secrets are unreadable, only the settings are compared
	now, _, _ := next.withSecrets()
	return was.WithDefaults().peerTLS() == now.WithDefaults().peerTLS() && was.ClusterSecret == now.ClusterSecret
}

// missingSecrets returns an error if the data directory dir belongs to a cluster but has no secrets.json. Call it
// only if a required secret is not configured, as the error message assumes.
func missingSecrets(dir string) error {
	path := filepath.Join(dir, datadir.SecretsFile)
	if _, err := os.Stat(path); dir == "" || !errors.Is(err, os.ErrNotExist) || !datadir.HasCluster(dir) {
		return nil
	}
	return fmt.Errorf("%s is missing, and the settings lack one of access_key_id, secret_access_key and cluster_secret. Set them and sealing_keys to their previous values, or %s",
		path, datadir.RestoreAdvice(dir, datadir.SecretsFile))
}

// newSecrets returns the secrets for a node that has no cluster yet. They are those of Invitation if it is set,
// and otherwise the saved secrets with the missing ones generated. ok is false if the node must not generate
// secrets, because it has a configured cluster secret, has seeds, or expects other nodes. All nodes of a cluster
// need the same secrets, and other nodes could not know generated ones.
func (c Config) newSecrets(saved datadir.Secrets) (_ datadir.Secrets, ok bool) {
	if c.Invitation != nil {
		received := *c.Invitation
		if c.PrimarySealingKey != "" { // the primary key stays in the settings and is never saved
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

// isOwnAddress reports whether host is the IP address of one of this machine's network interfaces.
func isOwnAddress(host string) bool {
	addrs, err := net.InterfaceAddrs()
	return err == nil && slices.ContainsFunc(addrs, func(a net.Addr) bool {
		own, ok := a.(*net.IPNet)
		return ok && own.IP.String() == host
	})
}
