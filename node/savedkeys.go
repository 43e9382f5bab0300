package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/backup/registrybackup"
	"github.com/partstore/partstore/node/cluster/keycheck"
	"github.com/partstore/partstore/node/datadir"
)

// This file decides which key-encryption keys in secrets.json are old, and lets package keycheck erase them. See "Old
// key-encryption keys" in datadir/DESIGN.md.

// keyOrigins says where the node's key-encryption keys came from at its start.
type keyOrigins struct {
	saved      []string // in secrets.json
	configured []string // in the settings
	generated  bool     // the saved keys were generated at this start
}

// keyOrigins must be called on the settings, not on a result of withSecrets, and before new secrets are saved.
func (c Config) keyOrigins(saved datadir.Secrets) keyOrigins {
	before, err := datadir.LoadSecrets(c.DataDir)
	return keyOrigins{
		saved: sealing.SplitKeys(saved.SealingKeys), configured: sealing.SplitKeys(joinKeys(c.PrimarySealingKey, c.SealingKeys)),
		generated: err == nil && before.SealingKeys == "" && c.Invitation == nil,
	}
}

// replaced returns the saved keys that the settings lack, if those have a key.
func (o keyOrigins) replaced() []string {
	if len(o.configured) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.saved), func(key string) bool { return slices.Contains(o.configured, key) })
}

// configuredOnly returns the keys that the node would lack without its settings, as a comma-separated list.
func (o keyOrigins) configuredOnly(usesSaved bool) string {
	isSaved := func(key string) bool { return usesSaved && slices.Contains(o.saved, key) }
	return strings.Join(slices.DeleteFunc(slices.Clone(o.configured), isSaved), ",")
}

// record adds the saved keys to the lists in id, and reports whether that has changed it.
func (o keyOrigins) record(id *datadir.Identity) (changed bool) {
	add := func(ids *[]string, key string) {
		if keyID := keycheck.KeyID(key); !slices.Contains(*ids, keyID) {
			*ids, changed = append(slices.Clip(*ids), keyID), true
		}
	}
	for _, key := range o.saved {
		switch {
		case !slices.Contains(o.replaced(), key):
			add(&id.UsedKeys, key)
		case o.generated:
			add(&id.SpareKeys, key)
		case id.RestoreHold:
			add(&id.RestoredKeys, key)
		}
	}
	return changed
}

func (c *core) recordKeys() error {
	if id := c.dir.Identity(); !c.keyOrigins.record(&id) {
		return nil
	}
	return c.dir.Update(func(id *datadir.Identity) { c.keyOrigins.record(id) })
}

func (c *core) savedKeys() keycheck.SavedKeys {
	wasUsed := func(id string) bool { return slices.Contains(c.dir.Identity().UsedKeys, id) }
	return keycheck.SavedKeys{
		Old:        c.keyOrigins.replaced(),
		MayErase:   func(id string) bool { return c.backups != nil && wasUsed(id) },
		IsSpare:    func(id string) bool { return slices.Contains(c.dir.Identity().SpareKeys, id) && !wasUsed(id) },
		IsRestored: func(id string) bool { return slices.Contains(c.dir.Identity().RestoredKeys, id) },
		Blocked:    c.oldKeysMayBeNeeded, BackUp: c.backUpForKeys, Erase: c.eraseKeys,
	}
}

// eraseOldKeys is a worker.
func (c *core) eraseOldKeys(ctx context.Context) error {
	if err := c.recordKeys(); err != nil { // after a rotation, health then asks for a command
		c.log.Warn("cannot record which key-encryption keys are in use", "err", err)
	}
	return c.keys.EraseOldKeys(ctx)
}

func (c *core) oldKeysMayBeNeeded(ctx context.Context) error {
	if c.dir.Identity().RestoreHold {
		return errors.New(`the registry was restored, and another backup may need the key; first run "partctl registry release"`)
	}
	if others := c.status.OtherKeyUsers(ctx); len(others) > 0 {
		return fmt.Errorf("node %s encrypts with another key, or does not respond", others[0].Name)
	}
	return nil
}

func (c *core) backUpForKeys(ctx context.Context) error {
	if c.backups == nil {
		return nil
	}
	// A backup of the same second would have the name of the last one, and the drives would keep their copy of that.
	if err := tick.Sleep(ctx, registrybackup.MinInterval); err != nil {
		return err
	}
	file, err := c.backups.BackUpNow(ctx)
	if err != nil {
		return err
	}
	return c.driveManager.AwaitCopies(ctx, file)
}

// eraseKeys changes secrets.json after the files that do not follow it, so that the next start repeats an interrupted run.
func (c *core) eraseKeys(ctx context.Context, keys []string) error {
	if err := errors.Join(datadir.EraseKeysFromCopies(c.cfg.DataDir, keys), c.drives.EraseKeys(ctx, keys)); err != nil {
		return err
	}
	err := c.dir.ChangeSecrets(func(s *datadir.Secrets) {
		kept := slices.DeleteFunc(sealing.SplitKeys(s.SealingKeys), func(key string) bool { return slices.Contains(keys, key) })
		s.SealingKeys = strings.Join(kept, ",")
	})
	if err != nil {
		return err
	}
	return c.driveManager.AwaitCopies(ctx, "")
}
