package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// CreateOptions are the choices for one backup.
type CreateOptions struct {
	Keep     int  // how many backups the directory keeps from now on; 0: as before
	Quick    bool // do not read the data that earlier backups copied
	Progress Progress
	// Timeout is how long a node of a cluster may be silent, or a part unavailable. Default 30s.
	Timeout time.Duration
	// StallTimeout is how long the backup may make no progress before it fails. Default DefaultStallTimeout.
	StallTimeout time.Duration
	// SkipSpaceCheck tries a first backup that is larger than the free space, because the file system may compress it.
	SkipSpaceCheck bool
	// Mount, if set, is the absolute path at which the drive of the directory must be mounted.
	Mount string
	// Every is the interval of a scheduled backup, or 0.
	Every time.Duration

	catchUp time.Duration // replaces catchUpTime in tests
}

// Created describes a new backup.
type Created struct {
	Summary  `json:"backup"`
	Damage   Damage   `json:"damage"`
	Repaired int      `json:"repaired_chunks"` // or parts: damaged in the directory, and copied again
	Deleted  []int    `json:"deleted_backups,omitempty"`
	Warnings []string `json:"warnings,omitempty"`

	Read     Extent    `json:"data_read"`
	Verified time.Time `json:"last_verified,omitzero"` // all its data has been read since then
	Spoiled  []int     `json:"backups_with_damaged_data,omitempty"`
	Broken   []int     `json:"damaged_backups,omitempty"` // they stay, but cannot be restored
	Pins     []Pin     `json:"pins,omitempty"`

	Exposed bool `json:"exposed,omitempty"`     // other accounts can read the backup
	Cached  bool `json:"write_cache,omitempty"` // the mount may not have stored the backup yet, so nothing is verified
}

// creation is a backup in progress.
type creation struct {
	*Dir
	CreateOptions
	source   *source
	manifest *Manifest
	result   Created

	mu     sync.Mutex // guards status, the calls of Progress and the counts of what was copied, while several streams run
	status Status

	waitedInVain bool // for unavailable parts

	last *Manifest // the newest earlier backup that can be read, if any

	began    time.Time        // before any data was read
	unproven []layout.ChunkID // sorted; the last backup does not have them, so they may never have been read back

	// The results of the last attempt to delete backups from a full drive.
	spoiled    []int // the backups that have lost data since they were made
	noneIntact bool
}

// Create backs up the cluster of c into the directory at path.
func Create(ctx context.Context, c *admin.Client, path string, o CreateOptions) (_ Created, err error) {
	from := &source{client: c, timeout: cmp.Or(o.Timeout, defaultTimeout), watch: newWatchdog(vfs.OS{})}
	if err := from.start(ctx); err != nil {
		return Created{}, err
	}
	from.endHold = sync.OnceFunc(from.keepHold(ctx))
	defer from.endHold()
	return from.watch.run(ctx, cmp.Or(o.StallTimeout, DefaultStallTimeout), func(ctx context.Context) (Created, error) {
		watched := o
		watched.Progress = from.watch.observe(ctx, o.Progress)
		return writeBackup(ctx, from, path, watched)
	})
}

// writeBackup does everything that touches the directory, and so may hang.
func writeBackup(ctx context.Context, from *source, path string, o CreateOptions) (_ Created, err error) {
	if err := o.checkMount(path); err != nil {
		return Created{}, err
	}
	to, err := from.checkDestination(path)
	if err != nil {
		return Created{}, err
	}
	d, err := makeSafe(path)
	if err != nil {
		return Created{}, err
	}
	d.to = to
	d.watch = from.watch
	defer func() { err = errors.Join(err, d.Close()) }()
	if err := d.lockForWriting(); err != nil {
		return Created{}, err
	}
	b := &creation{Dir: d, CreateOptions: o, source: from, manifest: &Manifest{}}
	b.Quick = o.Quick || o.Every > 0
	if cache := d.WriteCache(); cache != "" {
		b.result.Cached = true
		b.warn("%s. No older backup is deleted there. %s", cache, cacheAdvice)
	}
	switch err = b.run(ctx); {
	case isFull(err):
		err = b.giveUp(ctx, err)
	case errors.Is(err, syscall.EROFS):
		err = fmt.Errorf("%s is on a read-only file system; mount it read-write, or check its drive if it was. Earlier backups can still be restored: %w", d.path, err)
	case errors.Is(err, chunkstore.ErrFenced):
		err = fmt.Errorf("a write to %s has failed; check its drive and try again. Earlier backups can still be restored: %w", d.path, err)
	}
	if err != nil && len(b.result.Deleted) > 0 {
		err = fmt.Errorf("%w. The old backups %v were deleted to free space", err, b.result.Deleted)
	}
	b.saveFindings(ctx, err)
	if b.result.Cached {
		b.result.Verified = time.Time{}
	}
	b.result.Pins, _ = b.Pins() // pruning reports that error
	if isFull(err) {
		err = explainPins(err, b.result.Pins)
	}
	return b.result, err
}

func (b *creation) warn(format string, args ...any) {
	b.result.Warnings = append(b.result.Warnings, fmt.Sprintf(format, args...))
}

func (b *creation) run(ctx context.Context) (err error) {
	m := b.manifest
	if err := b.describeNodes(); err != nil {
		return err
	}
	reopened, err := b.reopenFenced(ctx)
	if err != nil {
		return err
	}
	if err := b.finishRemovals(); err != nil {
		return err
	}
	if b.last, err = b.follow(); err != nil {
		return err
	}
	b.began = time.Now()
	record := b.loadRecord() // only now is the directory known to be this cluster's
	record.LastNumber = max(record.LastNumber, m.Number-1)
	m.Number = record.LastNumber + 1
	b.keepOfflineSettings()
	if err := b.prepare(ctx); err != nil {
		return err
	}
	if err := b.verifyBeforeCopy(ctx); err != nil {
		return err
	}
	if err := b.copyData(ctx); err != nil {
		return err
	}
	for _, drive := range reopened {
		if err := drive.RemoveFence(); err != nil {
			return err
		}
	}
	if err := b.withSpace(ctx, func() error { return b.commit(ctx) }); err != nil {
		return err
	}
	b.source.endHold() // the rest may take hours, and needs no data from the cluster
	b.result.Summary = m.Summary
	b.checkCoverage()
	b.checkPrivate()
	b.report(ctx)
	b.unpinExtractions(Pin.isOld)
	kept, err := b.prune(ctx)
	if err != nil {
		b.warn("old backups were not cleaned up: %v", err)
	}
	b.result.Broken = kept.damaged
	b.repairCopies(ctx, kept.usable)
	if unread := b.unreadSegment(); unread != nil {
		b.warn(`a file that earlier backups may need could not be read; check that drive, and run "partctl backup verify": %v`, unread)
		if err == nil {
			b.discardUnread(ctx, kept.usable)
		}
	}
	b.verifyAfterPrune(ctx)
	b.checkCopyFits()
	return nil
}

// prepare saves the registry, and gets the directory ready for the data.
func (b *creation) prepare(ctx context.Context) error {
	saved := b.marker
	if b.markerLost {
		saved.Keep = 0 // it stays unknown
	}
	b.marker.Keep = cmp.Or(b.Keep, b.marker.Keep) // already for withSpace
	if b.result.Cached {
		b.marker.Keep = math.MaxInt // the older backups may be the only ones that have left the cache
	}
	if err := b.copyRegistry(ctx); err != nil {
		return err
	}
	if err := b.withSpace(ctx, func() error { return b.updateFormat(saved) }); err != nil {
		return err
	}
	if err := b.withSpace(ctx, func() error { return b.checkSpace(ctx) }); err != nil {
		return err
	}
	for _, f := range b.registryTwins(ctx, b.manifest) {
		if err := b.withSpace(ctx, func() error { return b.duplicate(ctx, f) }); err != nil {
			return err
		}
	}
	return nil
}

// format returns the format of the directory with the new backup.
func (b *creation) format() int {
	if b.writesParts || b.manifest.OfCluster() {
		return partsFormat
	}
	return chunksFormat
}

// updateFormat writes the marker if it has changed, and only then creates the store for parts.
func (b *creation) updateFormat(saved marker) error {
	addsParts := b.manifest.OfCluster() && !b.writesParts
	mayBeCurrent := b.markerUnread && b.Keep == 0 && !addsParts
	if now := (marker{b.format(), cmp.Or(b.Keep, saved.Keep)}); now != saved && !mayBeCurrent {
		if err := b.writeMarker(now); err != nil {
			return err
		}
	}
	if !addsParts {
		return nil
	}
	err := b.openParts(b.openForWriting)
	b.writesParts = err == nil
	return err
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
		if m, err := b.Manifest(n); errors.Is(err, metadata.ErrNewer) {
			return nil, err
		} else if vfs.Inconclusive(err) {
			b.warn("backup %d could not be read: %v", n, err)
		} else if err != nil {
			b.warn("backup %d cannot be restored: %v", n, err)
		} else {
			last = m
		}
	}
	if last != nil && !last.sameOrigin(b.manifest) {
		return nil, fmt.Errorf("%s has the backups of another cluster (node %s, cluster %s); use a new directory", b.path, last.NodeName, last.identity.Cluster)
	}
	if last != nil && last.succeeds(b.manifest) {
		return nil, fmt.Errorf("backup %d in %s is of cluster %s, which was restored from this one; stop this cluster, or use a new directory",
			last.Number, b.path, last.identity.Cluster)
	}
	if b.markerUnread && b.Keep == 0 {
		b.warn("%s could not be read, so up to %d backups are kept; if that persists, use --keep", b.file(markerName), MaxKeep)
	} else if b.markerLost && b.Keep == 0 {
		b.warn("%s is damaged, so up to %d backups are kept; set the number again with --keep", b.file(markerName), MaxKeep)
	}
	return last, nil
}

// verifyNewRegistry also refuses a node that has gone back in time.
func (b *creation) verifyNewRegistry(ctx context.Context) (backupinventory.Summary, error) {
	report, err := b.summarize(ctx, b.manifest, b.Progress)
	if last := b.last; err == nil && last != nil && last.identity.Cluster == report.Cluster && last.Index > report.Index {
		err = fmt.Errorf("the node is in an earlier state than backup %d in %s, as after a rollback of its machine; restore that backup, or use a new directory", last.Number, b.path)
	}
	return report, err
}

func (b *creation) copyRegistry(ctx context.Context) error {
	m := b.manifest
	b.Progress(Status{Stage: "Copying metadata"})
	base, err := b.chooseBase(ctx, b.last)
	if vfs.Inconclusive(err) {
		b.warn("the registry of backup %d could not be read: %v", b.last.Number, err)
	} else if err != nil {
		b.warn("backup %d, and earlier ones that share its registry file, cannot be restored: %v", b.last.Number, err)
	}
	m.Base = cmp.Or(base, m.Number)
	failures := 0
	m.download = func(w io.Writer) error { return b.source.snapshot(ctx, w, failures) }
	err = b.withSpace(ctx, func() (err error) {
		for err == nil {
			if m.Copied, err = b.saveRegistry(ctx, m); !isTransient(err) {
				break
			}
			failures++
			err = b.source.resume(ctx, err, failures)
		}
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
	m.Index = report.Index
	m.Created = report.Created
	m.ClusterVersion = report.Version
	m.Inventory = report.FromNode
	m.Buckets = report.Buckets
	m.Objects = report.Objects
	m.Versions = report.Versions
	m.Stored = report.Stored
	m.Users = report.Users
	m.Omissions = append(m.Omissions, report.Omissions...)
	return m.findMissingKeys(report)
}

// commit makes the backup exist.
func (b *creation) commit(ctx context.Context) error {
	m := b.manifest
	text, err := m.encode(b.format())
	if err != nil {
		return err
	}
	f := b.manifestFile(m.Number)
	if err := writeBytes(f.path, text); err != nil {
		return err
	}
	if _, err := readManifest(f.path, m.Number); err != nil {
		return err
	}
	b.record.LastNumber = m.Number
	_ = b.duplicate(ctx, f) // repairCopies tries again after pruning, and warns
	return nil
}

// isLocal reports whether a drive is on this machine.
func isLocal(drive admin.BackupDrive) bool {
	id, _, err := chunkstore.Identify(vfs.OS{}, drive.Dir)
	return err == nil && id == drive.ID
}

// checkCoverage warns of what the backup does not protect.
func (b *creation) checkCoverage() {
	local := slices.ContainsFunc(b.manifest.members(), func(n OtherNode) bool { return slices.ContainsFunc(n.Node.Drives, isLocal) })
	if b.to.SharedWith != "" && local {
		b.warn("%s is on the same file system as %s, so one drive failure loses both; check that the backup drive is mounted", b.path, b.to.SharedWith)
	}
}

// checkPrivate warns if other accounts can read the new backup.
func (b *creation) checkPrivate() {
	m := mountFor(b.path)
	if info, err := os.Stat(b.numbered(b.manifest.Number, manifestSuffix)); err == nil && m.exposes(info.Mode()) {
		b.result.Exposed = true
		b.warn("other accounts can read the root key and the other secrets in %s, because %s", b.path, m.explainExposure())
	}
}

// report tells the cluster of a backup that its health must show.
func (b *creation) report(ctx context.Context) {
	m := b.manifest
	report := admin.BackupReport{
		Cluster: m.identity.Cluster, Created: m.Created, Directory: b.path, Number: m.Number,
		Exposed: b.result.Exposed && b.source.Version >= metadata.Version12, Incomplete: !m.Complete() || b.result.Cached,
	}
	if report.Incomplete && !report.Exposed {
		return
	}
	if err := b.source.report(ctx, report); err != nil {
		b.warn("the cluster has not recorded this backup, so its health does not show it: %v", err)
	}
}
