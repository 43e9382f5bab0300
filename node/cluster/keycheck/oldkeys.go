package keycheck

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// This file erases the key-encryption keys that a rotation leaves in secrets.json. With such a key and an older registry
// backup, the drive alone decrypts objects. See "Old key-encryption keys" in node/datadir/DESIGN.md.

// SavedKeys gives a Scanner access to the keys in the node's secrets.json.
type SavedKeys struct {
	Old []string // the saved keys that the settings have replaced

	// MayErase reports whether the node may erase a key without an operator's command.
	MayErase func(id string) bool
	// IsSpare reports whether a key is known never to have encrypted anything. Health does not report such a key.
	IsSpare func(id string) bool
	// IsRestored reports whether a key decrypts because of a restore. Health reports it even while records need it.
	IsRestored func(id string) bool
	// Blocked returns an error if something other than the registry's records may still need an old key.
	Blocked func(context.Context) error
	// BackUp backs up the registry, and waits for the copies on the drives. It does nothing if backups are off.
	BackUp func(context.Context) error
	// Erase erases keys from every copy on the node.
	Erase func(ctx context.Context, keys []string) error
}

const (
	// eraseRetry and longestEraseRetry bound the pause after an attempt that was blocked or has failed.
	eraseRetry        = 2 * time.Second
	longestEraseRetry = 5 * time.Minute
	// eraseTimeout limits the backup and the erasure.
	eraseTimeout = 30 * time.Minute
	// reportAfter is how long attempts may fail before health reports the keys. A rolling restart blocks them for a while.
	reportAfter = 10 * time.Minute
)

// KeyID returns the ID of a key-encryption key, or "" if it is invalid.
func KeyID(key string) string {
	ring, _ := sealing.ParseRing(key)
	return ring.First()
}

// EraseOldKeys erases the old keys that no record needs, as far as SavedKeys.MayErase allows. It repeats failed attempts
// until ctx ends. It leaves a key that is needed, until the next start.
func (sc *Scanner) EraseOldKeys(ctx context.Context) error {
	backoff := tick.Backoff{First: eraseRetry, Max: longestEraseRetry}
	var blocked time.Time
	for pause := eraseRetry; ; pause = backoff.Next(pause) {
		err := sc.eraseUnattended(ctx, !blocked.IsZero() && time.Since(blocked) > reportAfter)
		if err == nil || ctx.Err() != nil {
			return nil
		}
		if blocked.IsZero() {
			blocked = time.Now()
		}
		sc.cfg.Logger.Info("cannot erase the old key-encryption keys from "+datadir.SecretsFile+" yet; will retry", "err", err)
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

// eraseUnattended makes one attempt. It reports the keys that it must leave to an operator, or all if overdue is true.
func (sc *Scanner) eraseUnattended(ctx context.Context, overdue bool) error {
	sc.erasing.Lock()
	defer sc.erasing.Unlock()
	if !slices.ContainsFunc(sc.old, func(key string) bool { return !sc.cfg.Saved.IsSpare(KeyID(key)) }) {
		return nil
	}
	blocked := sc.cfg.Saved.Blocked(ctx) // before the scan, so that no node adds a record behind it
	inUse, err := sc.keysInUse(ctx)
	if err != nil {
		return err
	}
	var allowed, reported []string
	for _, key := range sc.old {
		id := KeyID(key)
		if slices.Contains(inUse, id) {
			if sc.cfg.Saved.IsRestored(id) {
				reported = append(reported, id)
			}
			continue
		}
		// While nothing is encrypted, a start without the new setting must still find a key.
		mayErase := len(inUse) > 0 && sc.cfg.Saved.MayErase(id)
		if mayErase {
			allowed = append(allowed, key)
		}
		if (!mayErase || overdue) && !sc.cfg.Saved.IsSpare(id) {
			reported = append(reported, id)
		}
	}
	sc.leftOver.Store(&reported)
	if len(allowed) == 0 {
		return nil
	}
	if blocked != nil {
		return blocked
	}
	return sc.erase(ctx, allowed)
}

// HandleErase serves calls.EraseKeys. It erases all old keys, and returns their IDs.
func (sc *Scanner) HandleErase(ctx context.Context, _ layout.NodeID, _ struct{}) (ids []string, _ error) {
	sc.erasing.Lock()
	defer sc.erasing.Unlock()
	if len(sc.old) == 0 {
		return nil, nil
	}
	if err := sc.cfg.Saved.Blocked(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	unneeded, needed, err := sc.sortOldKeys(ctx)
	if err != nil {
		return nil, err
	}
	if len(needed) > 0 {
		return nil, fmt.Errorf(`%w: stored keys are still encrypted with key %s; add it to sealing_keys, and run "partctl key re-encrypt"`,
			admin.ErrRefused, strings.Join(needed, ", "))
	}
	for _, key := range unneeded {
		ids = append(ids, KeyID(key))
	}
	return ids, sc.erase(ctx, unneeded)
}

// keysInUse scans the registry, and returns the IDs of the keys that its records need.
func (sc *Scanner) keysInUse(ctx context.Context) ([]string, error) {
	ids, _, err := sc.findMissingKeys(ctx, nil, func([]string) {}) // an empty ring lacks every key
	return ids, err
}

// sortOldKeys scans the registry. It returns the old keys that no record needs, and the IDs of the others.
func (sc *Scanner) sortOldKeys(ctx context.Context) (unneeded, neededIDs []string, _ error) {
	needed, err := sc.keysInUse(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, key := range sc.old {
		if id := KeyID(key); slices.Contains(needed, id) {
			neededIDs = append(neededIDs, id)
		} else {
			unneeded = append(unneeded, key)
		}
	}
	return unneeded, neededIDs, nil
}

// erase first makes a registry backup that does not need the keys.
func (sc *Scanner) erase(ctx context.Context, keys []string) error {
	ctx, cancel := context.WithTimeout(ctx, eraseTimeout)
	defer cancel()
	if err := sc.cfg.Saved.BackUp(ctx); err != nil {
		return fmt.Errorf("back up the registry: %w", err)
	}
	if err := sc.cfg.Saved.Erase(ctx, keys); err != nil {
		return err
	}
	sc.old = slices.DeleteFunc(slices.Clone(sc.old), func(key string) bool { return slices.Contains(keys, key) })
	left := slices.Clone(sc.LeftOver())
	for _, key := range keys {
		left = slices.DeleteFunc(left, func(id string) bool { return id == KeyID(key) })
		sc.cfg.Logger.Info("erased an old key-encryption key from this node; earlier registry backups need your own copy", "key_id", KeyID(key))
	}
	sc.leftOver.Store(&left)
	return nil
}

// LeftOver returns the IDs of the old keys that the node leaves to an operator.
func (sc *Scanner) LeftOver() []string {
	if ids := sc.leftOver.Load(); ids != nil {
		return *ids
	}
	return nil
}
