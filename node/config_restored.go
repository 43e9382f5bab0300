package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/node/cluster/keycheck"
	"github.com/partstore/partstore/node/datadir"
)

// A cluster that is restored to other machines runs with the settings of those machines, but must keep the secrets
// of its backup.

// checkRestoredSecrets refuses the first start of a restored node whose settings would lock out its clients, or
// could not decrypt its data. Another cluster secret does neither. c must be a result of withSecrets.
func (c Config) checkRestoredSecrets() error {
	if c.DataDir == "" || !datadir.AwaitsFirstStart(c.DataDir) {
		return nil
	}
	restored, err := datadir.LoadSecrets(c.DataDir)
	if err != nil {
		return err
	}
	var errs []error
	check := func(setting string, same bool) {
		if !same {
			errs = append(errs, fmt.Errorf("%s differs from that of the restored backup; remove the setting, or give it the value in %s. "+
				"You can change it after the first start", setting, filepath.Join(c.DataDir, datadir.SecretsFile)))
		}
	}
	keys := sealing.SplitKeys(c.SealingKeys)
	isMissing := func(key string) bool { return !slices.Contains(keys, key) }
	check("access_key_id", c.AccessKeyID == restored.AccessKeyID)
	check("secret_access_key", c.SecretAccessKey == restored.SecretAccessKey)
	check("sealing_keys", !slices.ContainsFunc(sealing.SplitKeys(restored.SealingKeys), isMissing))
	return errors.Join(errs...)
}

// withRestoredKeys returns c with the saved key-encryption keys that a restored registry may need, after its other
// keys. See Identity.RestoredKeys.
func (c Config) withRestoredKeys(saved datadir.Secrets) Config {
	id, err := datadir.Load(c.DataDir, "")
	if err != nil || datadir.AwaitsFirstStart(c.DataDir) { // opening the directory reports a damaged identity
		return c
	}
	for _, key := range sealing.SplitKeys(saved.SealingKeys) {
		mayBeNeeded := id.RestoreHold || slices.Contains(id.RestoredKeys, keycheck.KeyID(key))
		if mayBeNeeded && !slices.Contains(sealing.SplitKeys(c.SealingKeys), key) {
			c.SealingKeys = joinKeys(c.SealingKeys, key)
		}
	}
	return c
}

// withRestoredTokens returns c with the admin tokens that a restore has saved, unless c configures access to the
// admin API itself.
func (c Config) withRestoredTokens() Config {
	path, err := filepath.Abs(filepath.Join(c.DataDir, datadir.TokensName))
	if err != nil || c.requiresAdminToken() || c.AdminLocalAccess == LocalAccessOpen {
		return c
	}
	if _, err := os.Stat(path); err == nil {
		c.AdminTokensFile = path
		c.SettingFiles = append(slices.Clone(c.SettingFiles), path) // for the next backup
	}
	return c
}
