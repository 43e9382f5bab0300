package drives

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

// This file splits the node's secrets among its drives, if they then survive as many failures as plaintext copies do.
// See "Secrets on the drives" in node/datadir/DESIGN.md.

// disksToSplit returns how many disks must have a share, apart from that of the data directory. Plaintext copies survive
// the loss of the data directory and `parity` other disks, and two shares must be left then. Without parity, the
// mirror and the backup may still be on two disks.
func disksToSplit(parity int) int { return max(parity, 1) + 2 }

// hasShares reports whether one of the drives has a share.
func hasShares(drives []*Drive) bool {
	return slices.ContainsFunc(drives, func(d *Drive) bool {
		shares, _ := datadir.ReadShares(d.Dir) // without a share, the mirror gets a copy
		return len(shares) > 0
	})
}

var errNoSecrets = errors.New("cannot read the secrets in the data directory")

// splitSecrets makes sure that enough drives have a share of the present secrets, and then erases all other shares and
// copies. If that is impossible, it lets the mirror and the backups have plaintext copies again.
func (c *backupCopier) splitSecrets(ctx context.Context, goal copyGoal, working []*Drive) (err error) {
	files, err := datadir.ReadSecretFiles(c.cfg.DataDir)
	if err != nil { // the drives may have the only intact copy
		return fmt.Errorf("%w: %w", errNoSecrets, err)
	}
	t, _ := c.open.Registry.LocalTopology()
	changed := false
	for _, d := range working {
		dead := t.DriveState(d.ID()).State == metadata.DriveDead
		if d.leaving.Swap(dead) && !dead { // it is back in service
			d.erasureEnded.Store(false)
			changed = true
		}
	}
	var split *datadir.Share
	if goal.disks > 0 && len(files) > 0 {
		split, err = c.currentSplit(ctx, files, goal.disks, c.numberDisks(t, working), t)
	}
	if ctx.Err() != nil { // the drives were not asked
		return ctx.Err()
	}
	if goal.mirrored && (c.secretsSplit.Swap(split != nil) != (split != nil) || changed) { // a mirror that is about to go needs no copy
		c.MirrorFiles()
	}
	for _, d := range c.presentDrives() {
		errErase := c.withSecretsOf(ctx, d, func() error {
			err := datadir.EraseSetAsideCopies(d.Dir, c.cfg.DataDir, files)
			if split == nil {
				return err
			}
			return errors.Join(err, eraseCopies(d), split.EraseOthers(d.Dir))
		})
		if slices.Contains(working, d) { // a fenced drive may be read-only
			err = errors.Join(err, errErase)
		}
	}
	return err
}

// mayHoldShare reports whether a drive is in service. A draining drive is, until its data has moved.
func mayHoldShare(t metadata.Topology, id layout.DriveID) bool {
	state := t.DriveState(id).State
	return state == metadata.DriveIn || state == metadata.DriveDraining
}

// numberDisks returns the drives that should have a share, each with the number of its disk.
func (c *backupCopier) numberDisks(t metadata.Topology, working []*Drive) map[*Drive]int {
	h := c.hardware(working)
	names, numbers := map[layout.DriveID]string{}, map[string]int{}
	for _, d := range h.Drives {
		names[d.ID] = d.Disk
	}
	disks := map[*Drive]int{}
	for _, d := range working {
		name := names[d.ID()]
		if !d.separate || !mayHoldShare(t, d.ID()) || name != "" && name == h.Data.Disk {
			continue
		}
		if name == "" {
			name = d.ID().String()
		}
		if _, known := numbers[name]; !known {
			numbers[name] = len(numbers)
		}
		disks[d] = numbers[name]
	}
	return disks
}

// currentSplit returns a share of a durable split of files on at least `need` disks, or nil. It makes a new split if
// necessary, and erases no share of an earlier one.
func (c *backupCopier) currentSplit(
	ctx context.Context, files datadir.SecretFiles, need int, disks map[*Drive]int, t metadata.Topology,
) (*datadir.Share, error) {
	var found []heldShare
	for d, disk := range disks {
		shares := make(chan []datadir.Share, 1)
		if c.withSecretsOf(ctx, d, func() error { s, err := datadir.ReadShares(d.Dir); shares <- s; return err }) != nil {
			break
		}
		if s := <-shares; len(s) == 1 && s[0].Node == c.cfg.Self {
			found = append(found, heldShare{s[0], d.ID(), disk})
		}
	}
	known := c.knownDrives()
	inService := func(id layout.DriveID) bool { return slices.Contains(known, id) && mayHoldShare(t, id) }
	if len(found) == len(disks) && isCurrent(found, files, need, inService) {
		return &found[0].Share, nil
	}
	if countDisks(disks) < need {
		return nil, nil
	}
	return c.writeSplit(ctx, files, need, disks)
}

// heldShare is a share, with the drive that has it and the present number of that drive's disk.
type heldShare struct {
	datadir.Share
	drive   layout.DriveID
	diskNow int
}

// isCurrent reports whether the shares are from one split of files that can stay. A holder that is missing still counts
// until it is marked out, so that a late mount does not put plaintext on the other drives.
func isCurrent(found []heldShare, files datadir.SecretFiles, need int, inService func(layout.DriveID) bool) bool {
	var shares []datadir.Share
	for _, s := range found {
		disk, isHolder := s.Holders[s.drive]
		contradicts := func(other heldShare) bool {
			return other.Split != s.Split || (other.Disk == s.Disk) != (other.diskNow == s.diskNow)
		}
		if !isHolder || disk != s.Disk || slices.ContainsFunc(found, contradicts) {
			return false
		}
		shares = append(shares, s.Share)
	}
	if len(shares) == 0 {
		return false
	}
	for id := range shares[0].Holders {
		if !inService(id) {
			return false
		}
	}
	isOutdated := func(s datadir.Share) bool { return !files.Equal(s.Combine(shares)) }
	return countDisks(shares[0].Holders) >= need && !slices.ContainsFunc(shares, isOutdated)
}

func countDisks[Drive comparable](disks map[Drive]int) int {
	return len(slices.Compact(slices.Sorted(maps.Values(disks))))
}

// writeSplit adds the shares of a new split to the drives. If too few take theirs, it erases them again.
func (c *backupCopier) writeSplit(ctx context.Context, files datadir.SecretFiles, need int, disks map[*Drive]int) (*datadir.Share, error) {
	holders := map[layout.DriveID]int{}
	for d, disk := range disks {
		holders[d.ID()] = disk
	}
	shares, errs := files.Split(c.cfg.Self, holders)
	if errs != nil {
		return nil, errs
	}
	written := map[*Drive]int{}
	for d, disk := range disks {
		err := c.withSecretsOf(ctx, d, func() error {
			if d.leaving.Load() {
				return chunkstore.ErrMissing
			}
			return shares[disk].Write(d.Dir)
		})
		if errs = errors.Join(errs, err); err == nil {
			written[d] = disk
		}
	}
	if countDisks(written) >= need {
		return new(shares[0]), errs
	}
	for d, disk := range written {
		errs = errors.Join(errs, c.withSecretsOf(ctx, d, func() error { return shares[disk].Erase(d.Dir) }))
	}
	return nil, errs
}

// eraseShares erases the shares, once the plaintext copies are complete or other nodes have the secrets.
func (c *backupCopier) eraseShares(ctx context.Context, working []*Drive) (err error) {
	for _, d := range working {
		err = errors.Join(err, c.withSecretsOf(ctx, d, func() error { return datadir.EraseShares(d.Dir) }))
	}
	return err
}
