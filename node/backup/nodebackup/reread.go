package nodebackup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
)

// This file reads again what earlier backups have copied. See "Verification" in DESIGN.md.

// Extent says how much of its data a new backup has read.
type Extent string

// The values of Extent.
const (
	ReadAll   Extent = "all"
	ReadShare Extent = "share" // the new data, and the part of the rest that was due
	ReadNew   Extent = "new"
)

func (b *creation) extent() Extent {
	switch {
	case !b.Quick || b.result.Verified.Equal(b.began):
		return ReadAll
	case b.Every > 0:
		return ReadShare
	}
	return ReadNew
}

// saveInterval is about how much reading a killed run loses.
const saveInterval = time.Minute

// verifyBeforeCopy finds the damage that a quick backup must copy again. Any other reads its data as it copies.
func (b *creation) verifyBeforeCopy(ctx context.Context) (err error) {
	if b.last == nil || b.record.Overflow {
		b.Quick = false
	}
	if !b.Quick {
		return nil
	}
	if b.unproven, err = b.unneededChunks(ctx, b.storeFor(b.manifest), []*Manifest{b.last}); err != nil {
		b.Quick = false // nothing says what the last backup has read back
		return context.Cause(ctx)
	}
	if b.Every == 0 {
		return nil
	}
	return b.readDueShares(ctx)
}

// isTrusted reports whether a quick backup may use a stored chunk without reading it.
func (b *creation) isTrusted(id layout.ChunkID) bool {
	_, unproven := slices.BinarySearchFunc(b.unproven, id, layout.ChunkID.Compare)
	return !unproven && !b.corrupt[id]
}

// readDueShares also reads the chunks with known damage, because a read error may have passed.
func (b *creation) readDueShares(ctx context.Context) error {
	turn := &b.record.Rotation
	due := turn.begin(b.began, b.Every)
	shares := b.chunksOf(due)
	damaged := slices.Collect(maps.Keys(b.corrupt))
	b.beginReread(append(slices.Collect(maps.Values(shares)), damaged)...)
	if err := b.reread(ctx, damaged); err != nil {
		return err
	}
	saved := time.Now()
	deadline := saved.Add(cmp.Or(b.catchUp, catchUpTime))
	for i, share := range due {
		if i >= leastCatchUp(b.Every) && time.Now().After(deadline) {
			break // the rest stays owed
		}
		if err := b.reread(ctx, shares[share]); err != nil {
			return err
		}
		b.markRead(share)
		turn.advance()
		if time.Since(saved) >= saveInterval {
			_ = b.saveRecord(b.record) // the save at the end reports the error
			saved = time.Now()
		}
	}
	return nil
}

func (b *creation) markRead(share int) {
	if b.unreadSegment() == nil { // else the stores did not list all chunks
		b.record.Rotation.Read[share] = b.began
	}
}

// chunksOf returns the stored chunks of the given shares.
func (d *Dir) chunksOf(due []int) map[int][]layout.ChunkID {
	shares := map[int][]layout.ChunkID{}
	for _, drive := range d.writableDrives() {
		for page := drive.Index(layout.ChunkID{}, chunkPage); len(page) > 0; page = drive.Index(page[len(page)-1].ID, chunkPage) {
			for _, info := range page {
				if share := shareOf(info.ID); slices.Contains(due, share) {
					shares[share] = append(shares[share], info.ID)
				}
			}
		}
	}
	return shares
}

func (b *creation) beginReread(lists ...[]layout.ChunkID) {
	b.status = Status{Stage: "Verifying the data of earlier backups"}
	for _, ids := range lists {
		for _, id := range ids {
			size, _ := b.storeOf(id).Size(id)
			b.status.Total += size
		}
	}
}

// reread verifies stored chunks, whichever backups need them.
func (b *creation) reread(ctx context.Context, ids []layout.ChunkID) error {
	for _, drive := range b.writableDrives() {
		own := slices.DeleteFunc(slices.Clone(ids), func(id layout.ChunkID) bool { return b.driveOf(id) != drive })
		drive.SortByPosition(own)
		for some := range slices.Chunk(own, chunkPage) {
			if err := b.check(ctx, b.batchOf(some), b.checkContent, func(n int) { b.advance(int64(n)) }); err != nil {
				return err
			}
		}
	}
	return context.Cause(ctx)
}

// batchOf describes stored chunks without an inventory.
func (d *Dir) batchOf(ids []layout.ChunkID) batch {
	chunks := batch{}
	for _, id := range ids {
		c := &chunk{id: id}
		c.size, _ = d.storeOf(id).Size(id)
		if id.Index == wholePart && c.size >= sha256.Size {
			c.part = &backupinventory.Part{Ref: backuppart.Ref{ID: backuppart.ID(id.Attempt), Size: c.size - sha256.Size}}
		}
		chunks[id] = c
	}
	return chunks
}

// readOlderData follows a backup that has read all its own data, and reads the rest of the directory.
func (b *creation) readOlderData(ctx context.Context) error {
	var older []layout.ChunkID
	for _, drive := range b.writableDrives() {
		ids, err := b.unreadByCopy(ctx, drive)
		if err != nil {
			return err
		}
		older = append(older, ids...)
	}
	b.beginReread(older)
	if err := b.reread(ctx, older); err != nil {
		return err
	}
	for share := range shareCount {
		b.markRead(share)
	}
	b.record.Rotation.Owed = 0
	b.record.Rotation.LastRun = b.began
	b.record.Overflow = false
	return nil
}

// unreadByCopy returns the chunks of a store that the new backup does not use, including those of drives that are gone.
func (b *creation) unreadByCopy(ctx context.Context, drive *chunkstore.Disk) (unread []layout.ChunkID, _ error) {
	ids, err := b.unneededChunks(ctx, drive, nil) // all, sorted
	if err != nil || drive != b.storeFor(b.manifest) {
		return ids, err
	}
	read := make([]bool, len(ids))
	err = b.scanParts(ctx, b.manifest, func(p storedPart) error {
		for _, c := range p.chunks {
			if at, found := slices.BinarySearchFunc(ids, c.id, layout.ChunkID.Compare); found {
				read[at] = true
			}
		}
		return nil
	})
	for i, id := range ids {
		if !read[i] {
			unread = append(unread, id)
		}
	}
	return unread, err
}

// verifyAfterPrune records the state of every backup that stays.
func (b *creation) verifyAfterPrune(ctx context.Context) {
	if !b.Quick {
		b.record.note(b.manifest.Summary, b.result.Damage, b.began)
		if err := b.readOlderData(ctx); err != nil {
			b.warn("the data that only earlier backups need was not verified: %v", err)
		}
	}
	b.assessBackups(ctx)
	b.result.Verified = b.record.Backups[recordKey(b.manifest.Summary)].Verified
	b.result.Read = b.extent()
}

func (b *creation) assessBackups(ctx context.Context) {
	spoiled, err := b.assess(ctx, b.record, b.record.Rotation.allReadSince(), b.Progress)
	if err != nil {
		b.warn("the earlier backups were not checked for missing data: %v", err)
	}
	b.result.Spoiled = spoiled
	for _, n := range spoiled {
		b.warn(`backup %d has damaged data that could not be copied again; check the backup drive. `+
			`"partctl backup verify DIR --backup %d" lists the objects`, n, n)
	}
}

// saveFindings saves what the run has found, even if it has failed.
func (b *creation) saveFindings(ctx context.Context, result error) {
	if b.record == nil {
		return
	}
	if result != nil && len(b.corrupt)+len(b.spoiled) > 0 && !b.record.Overflow {
		b.assessBackups(ctx)
	}
	if err := b.saveRecord(b.record); err != nil {
		b.warn("the result of the verification was not saved, so the next run repeats it: %v", err)
	}
}
