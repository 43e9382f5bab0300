package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// CreateOptions are the choices for one backup.
type CreateOptions struct {
	Keep     int  // how many backups the directory keeps from now on; 0: as before
	Quick    bool // do not read the chunks that earlier backups copied
	Progress Progress
}

// Created describes a new backup.
type Created struct {
	Summary  `json:"backup"`
	Damage   Damage   `json:"damage"`
	Repaired int      `json:"repaired_chunks"` // damaged in the directory, and copied again
	Deleted  []int    `json:"deleted_backups,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// creation is a backup in progress.
type creation struct {
	*Dir
	CreateOptions
	node     *admin.Client
	hold     string
	manifest *Manifest
	result   Created
	status   Status

	last *Manifest // the newest earlier backup that can be read, if any

	// The results of the last attempt to delete backups from a full drive.
	spoiled    []int // the backups that have lost data since they were made
	noneIntact bool
}

// Create backs up the node of c into the directory at path.
func Create(ctx context.Context, c *admin.Client, path string, o CreateOptions) (_ Created, err error) {
	if u, err := c.Upgrade(ctx); err == nil && u.Version > metadata.Known {
		return Created{}, fmt.Errorf("%w: the node has cluster version %d, but this partctl reads up to %d; upgrade partctl", metadata.ErrNewer, u.Version, metadata.Known)
	}
	begun, err := admin.BeginBackup.Call(ctx, c, admin.None{})
	if err != nil {
		return Created{}, err
	}
	defer keepHold(ctx, c, begun)()
	var drives []string
	for _, drive := range begun.Node.Drives {
		drives = append(drives, drive.Dir)
	}
	to, err := CheckDestination(path, begun.Node.DataDir, drives)
	if err != nil {
		return Created{}, err
	}
	d, err := Make(path)
	if err != nil {
		return Created{}, err
	}
	d.to = to
	if err := d.lockForWriting(); err != nil {
		return Created{}, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	b := &creation{Dir: d, CreateOptions: o, node: c, hold: begun.Hold, manifest: &Manifest{Node: begun.Node}}
	switch err = b.run(ctx); {
	case isFull(err):
		err = b.giveUp(ctx, err)
	case errors.Is(err, syscall.EROFS):
		err = fmt.Errorf("%s is on a read-only file system; mount it read-write, or check its drive if it was. Earlier backups can still be restored: %w", d.path, err)
	case errors.Is(err, chunkstore.ErrFenced):
		err = fmt.Errorf("a write to %s has failed, so it takes no more backups; check its drive and use a new directory. Earlier backups can still be restored: %w", d.path, err)
	}
	if err != nil && len(b.result.Deleted) > 0 {
		err = fmt.Errorf("%w. The old backups %v were deleted to free space", err, b.result.Deleted)
	}
	return b.result, err
}

// keepHold renews a hold until end is called. Requests for chunks report a hold that has expired.
func keepHold(ctx context.Context, c *admin.Client, b admin.NodeBackup) (end func()) {
	renewing, stop := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for tick.Sleep(renewing, max(time.Second, time.Duration(b.HoldSeconds)*time.Second/8)) == nil {
			_, _ = admin.RenewBackup.Call(renewing, c, b.Hold)
		}
	}()
	return func() {
		stop()
		<-stopped
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_, _ = admin.EndBackup.Call(ending, c, b.Hold) // or else it expires
	}
}

func (b *creation) warn(format string, args ...any) {
	b.result.Warnings = append(b.result.Warnings, fmt.Sprintf(format, args...))
}

func (b *creation) run(ctx context.Context) error {
	m := b.manifest
	addUnitFiles(&m.Node, slices.ContainsFunc(m.Node.Drives, isLocal))
	for _, why := range m.Node.Unreadable {
		m.Omissions = append(m.Omissions, "the settings in the backup are incomplete: "+why)
	}
	if err := errors.Join(m.parseNode(), b.chunks.Fenced()); err != nil {
		return err
	}
	var err error
	if b.last, err = b.follow(); err != nil {
		return err
	}
	newKeep := b.Keep != 0 && (b.Keep != b.marker.Keep || b.markerLost)
	b.marker.Keep = cmp.Or(b.Keep, b.marker.Keep) // already for withSpace
	if err := b.copyRegistry(ctx); err != nil {
		return err
	}
	if newKeep {
		if err := b.withSpace(ctx, func() error { return b.setKeep(b.Keep) }); err != nil {
			return err
		}
	}
	if err := b.withSpace(ctx, func() error { return b.checkSharedSpace(ctx) }); err != nil {
		return err
	}
	if err := b.withSpace(ctx, func() error { return b.duplicateBase(ctx, m) }); err != nil {
		return err
	}
	if _, m.Bytes, err = b.measure(ctx, m); err != nil {
		return err
	}
	b.status = Status{Stage: "Copying and verifying data", Total: m.Bytes}
	b.Progress(b.status)
	if b.result.Damage, err = b.pass(ctx, m, func(chunks batch) error { return b.copyBatchWithSpace(ctx, chunks) }, nil); err != nil {
		return err
	}
	if b.result.Damage.MissingChunks+b.result.Damage.LostParts > 0 { // it matters only then whether the hold lasted
		if _, err := admin.RenewBackup.Call(ctx, b.node, b.hold); err != nil {
			return err
		}
	}
	m.LostParts = b.result.Damage.LostParts
	if err := b.withSpace(ctx, b.commit); err != nil {
		return err
	}
	b.result.Summary = m.Summary
	b.checkCoverage()
	kept, err := b.prune(ctx)
	if err != nil {
		b.warn("old backups were not cleaned up: %v", err)
	}
	for _, old := range slices.CompactFunc(kept.usable, func(a, b *Manifest) bool { return a.Base == b.Base }) {
		if err := b.duplicateBase(ctx, old); err != nil {
			b.warn("the registry file of backup %d has no second copy: %v", old.Number, err)
		}
	}
	return nil
}

// follow numbers the new backup and returns the last readable one, if any. It refuses a node whose
// backups would push out those of another, such as one that was reinstalled empty.
func (b *creation) follow() (last *Manifest, _ error) {
	numbers, err := b.Numbers()
	if err != nil {
		return nil, err
	}
	b.manifest.Number = 1
	for _, n := range numbers {
		b.manifest.Number = n + 1
		if m, err := b.Manifest(n); err != nil {
			b.warn("backup %d cannot be restored: %v", n, err)
		} else {
			last = m
		}
	}
	if last != nil && last.origin() != b.manifest.origin() {
		return nil, fmt.Errorf("%s has the backups of another cluster (node %s, cluster %s); use a new directory", b.path, last.NodeName, last.identity.Cluster)
	}
	if b.markerLost && b.Keep == 0 {
		b.warn("%s is damaged, so up to %d backups are kept; set the number again with --keep", b.file(markerName), MaxKeep)
	}
	return last, nil
}

// verifyNewRegistry also refuses a node that has gone back in time.
func (b *creation) verifyNewRegistry(ctx context.Context) (metadata.BackupReport, error) {
	report, err := b.VerifyRegistry(ctx, b.manifest, b.Progress)
	if last := b.last; err == nil && last != nil && last.identity.Cluster == report.Cluster && last.Index > report.Index {
		err = fmt.Errorf("the node is in an earlier state than backup %d in %s, as after a rollback of its machine; restore that backup, or use a new directory", last.Number, b.path)
	}
	return report, err
}

func (b *creation) copyRegistry(ctx context.Context) error {
	m := b.manifest
	b.Progress(Status{Stage: "Copying metadata"})
	base, err := b.chooseBase(ctx, b.last)
	if err != nil {
		b.warn("backup %d, and earlier ones that share its registry file, cannot be restored: %v", b.last.Number, err)
	}
	m.Base = cmp.Or(base, m.Number)
	m.download = func(w io.Writer) error { return b.node.RegistryBackup(ctx, w) }
	err = b.withSpace(ctx, func() (err error) {
		m.Copied, err = b.saveRegistry(ctx, m)
		return err
	})
	if err != nil {
		return err
	}
	m.download = nil
	report, err := b.verifyNewRegistry(ctx)
	if err != nil {
		return err
	}
	m.Index, m.Created, m.NodeName = report.Index, report.Created, m.identity.Name
	m.Buckets, m.Objects, m.Versions, m.Users = report.Rows.Buckets, report.Rows.Objects, report.Rows.Versions, report.Rows.Users
	for _, bucket := range report.Pending.Unmigrated {
		m.Omissions = append(m.Omissions, fmt.Sprintf("bucket %s is being migrated, and the backup lacks the objects that are only at the source; keep the source until a later backup has them", bucket))
	}
	return b.findMissingKeys(ctx, m)
}

func (b *creation) copyBatchWithSpace(ctx context.Context, chunks batch) error {
	done, quick := b.status.Done, b.Quick
	return b.withSpace(ctx, func() error {
		b.status.Done = done
		err := b.copyBatch(ctx, chunks, quick)
		quick = false // what this attempt copied has not been read back
		return err
	})
}

// copyBatch copies the chunks that the directory lacks or has damaged, and reads them back.
func (b *creation) copyBatch(ctx context.Context, chunks batch, quick bool) error {
	advance := func(bytes int64) {
		b.status.Done += bytes
		b.Progress(b.status)
	}
	if quick {
		for _, c := range b.stored(chunks) {
			c.intact = true
			advance(c.size)
		}
	} else if err := b.check(ctx, chunks, func(_ *chunk, n int) { advance(int64(n)) }); err != nil {
		return err
	}
	wanted := maps.Clone(chunks)
	maps.DeleteFunc(wanted, func(_ layout.ChunkID, c *chunk) bool { return c.intact })
	if len(wanted) == 0 {
		return nil
	}
	copied, err := b.fetch(ctx, wanted, func(n int) { advance(int64(n / 2)) }) // reading them back is the other half
	if err != nil {
		return err
	}
	if err := b.check(ctx, copied, func(_ *chunk, n int) { advance(int64(n - n/2)) }); err != nil {
		return err
	}
	for id, c := range copied {
		if !c.intact {
			return fmt.Errorf("chunk %s was written to %s but cannot be read back; check that drive", id, b.path)
		}
	}
	return nil
}

// fetch stores the wanted chunks that the node can read, and returns them.
func (b *creation) fetch(ctx context.Context, wanted batch, received func(bytes int)) (copied batch, err error) {
	q := admin.BackupChunksRequest{Hold: b.hold}
	for id := range wanted {
		q.Chunks = append(q.Chunks, id.String())
	}
	commits, ctx := newCommits(ctx)
	defer func() { err = cmp.Or(commits.Wait(), err) }()
	body, err := b.node.BackupChunks(ctx, q)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	copied = batch{}
	for stream := newChunkStream(body); ; {
		info, err := stream.next()
		if err == io.EOF {
			return copied, nil
		}
		if err != nil {
			return nil, err
		}
		if c := wanted[info.ID]; c == nil || copied[info.ID] != nil || c.size != info.Size {
			if _, err := stream.blocks(info, func([]byte) error { return nil }); err != nil {
				return nil, err
			}
			continue // it is not the chunk that the registry describes
		}
		begin := b.chunks.Create
		_, damaged := b.chunks.Size(info.ID)
		if damaged {
			begin = b.chunks.Replace
		}
		w, err := begin(ctx, info.ID, info.Label)
		if err != nil {
			return nil, err
		}
		whole, err := stream.blocks(info, func(block []byte) error {
			received(len(block))
			return w.WriteBlock(block)
		})
		if !whole {
			if w.Abort(); err != nil {
				return nil, err
			}
			continue
		}
		commits.Go(w.Commit)
		copied[info.ID] = wanted[info.ID]
		if b.manifest.Copied += info.Size; damaged {
			b.result.Repaired++
		}
	}
}

// commit makes the backup exist.
func (b *creation) commit() error {
	text, err := b.manifest.encode()
	if err == nil {
		err = writeBytes(b.numbered(b.manifest.Number, manifestSuffix), text)
	}
	if err == nil {
		_, err = b.Manifest(b.manifest.Number)
	}
	return err
}

// isLocal reports whether a drive is on this machine.
func isLocal(drive admin.BackupDrive) bool {
	id, _, err := chunkstore.Identify(vfs.OS{}, drive.Dir)
	return err == nil && id == drive.ID
}

// checkCoverage warns of what the backup does not protect.
func (b *creation) checkCoverage() {
	node := b.manifest.Node
	if b.to.SharedWith != "" && slices.ContainsFunc(node.Drives, isLocal) {
		b.warn("%s is on the same file system as %s, so one drive failure loses both; check that the backup drive is mounted", b.path, b.to.SharedWith)
	}
	if info, err := os.Stat(b.numbered(b.manifest.Number, manifestSuffix)); err == nil && info.Mode().Perm()&0o077 != 0 {
		b.warn("the file system of %s has no permissions, so other users can read the secrets in the backup", b.path)
	}
}
