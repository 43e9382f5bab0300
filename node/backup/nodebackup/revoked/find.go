// Package revoked keeps a restore from bringing back the keys and users that were revoked since its backup. It compares
// the backup with the registry that the restore replaces. Nothing but the backup itself can make it fail.
package revoked

import (
	"context"
	"fmt"
	"io"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// Kind is "key" or "user", as in the commands of partctl.
type Kind string

// The values of Kind.
const (
	Key  Kind = "key"
	User Kind = "user"
)

// Reason says what happened to a key or user after the backup.
type Reason string

// The values of Reason.
const (
	Disabled      Reason = "disabled"
	Deleted       Reason = "deleted"
	NewSecret     Reason = "new_secret"
	UnknownSecret Reason = "unknown_secret" // it was re-encrypted with a key that is not at hand, and may have changed
	UserRevoked   Reason = "user_revoked"   // below cluster version 7, a user cannot be disabled, so its keys are
)

// Item is a key or user that the restore disables.
type Item struct {
	Kind   Kind     `json:"kind"`
	ID     string   `json:"id"`
	Reason Reason   `json:"reason"`
	Enable []string `json:"enable_command"`
}

// Report is what an operator must know.
type Report struct {
	// Checked says that a registry of the cluster was read that is not older than the backup.
	Checked  bool     `json:"revocations_checked"`
	Revoked  []Item   `json:"revoked,omitempty"`
	Problems []string `json:"revocation_warnings,omitempty"`
}

// Result is a Report with the rows that the restore must write.
type Result struct {
	Report
	Amended metadata.Credentials
}

// Restore describes a restore that has not changed anything yet, or was interrupted.
type Restore struct {
	Backup  metadata.BackupInfo
	Copies  []datadir.RegistryCopy // newest first
	Scratch string                 // a data directory, in which Find uses temporary space

	SettingFiles []string // the paths at which the node may have settings now
	SealingKeys  string   // further key-encryption keys, such as those of the backup

	// RootKeyID and RootSecret are the root key in the settings or secrets that the restore brings back, if any.
	RootKeyID, RootSecret string
}

// Find compares the rows of the backup with the copies. For each key and user, the newest copy that can know it decides.
func (r Restore) Find(ctx context.Context, backup io.Reader) (Result, error) {
	if len(r.Copies) == 0 {
		return Result{}, nil
	}
	open, version, err := metadata.ReadBackupCredentials(backup)
	if err != nil {
		return Result{}, err
	}
	settings := readSettings(r.SettingFiles)
	c := newComparison(open, version, r.ring(settings))
	for _, registry := range r.Copies {
		later, err := registry.ReadAfter(ctx, r.Backup, r.Scratch)
		switch {
		case ctx.Err() != nil:
			return Result{}, context.Cause(ctx)
		case err != nil:
			c.Problems = append(c.Problems, fmt.Sprintf("%s could not be read for what was revoked since the backup: %v", registry.Dir, err))
			continue
		case later == nil:
			continue
		case !later.Complete:
			c.Problems = append(c.Problems, registry.Dir+" is damaged, so it may lack the latest revocations")
		}
		if !c.Checked {
			c.addRootKeys(later)
			if r.rootKeyReplaced(settings, registry) {
				c.disableRootKey(r.RootKeyID, NewSecret)
			}
		}
		c.Checked = true
		if c.compare(later); c.done() {
			break
		}
	}
	return c.result(), nil
}
