package drives

import (
	"context"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/storage/repair"
)

// checkInterval is how often the node checks the state and size of its drives.
const checkInterval = time.Second

// Drive is an open drive of this node: its chunk store, its background workers, and the results of the latest
// health checks.
type Drive struct {
	*chunkstore.Disk
	Dir   string
	Freed FreedCounts // chunks deleted as garbage or orphans

	workers atomic.Pointer[Workers]
	probes  driveProbes
	watch   paceWatch
	fill    fillLevel // how full the drive was when the node last computed its drive states for gossip
	// true if the node leaves the drive unregistered, because the cluster version does not allow this many drives
	// per node; see drivelimit.go
	heldBack atomic.Bool

	realDir   string      // Dir as an absolute path, with symbolic links resolved
	separate  bool        // true if the drive and the data directory are on different file systems
	mirroring atomic.Bool // true while Set.copyToMirror is copying the data directory's files to this drive
	copying   atomic.Bool // true while a backupCopier is working on this drive
	stop      func()      // stops the drive's workers; guarded by table.mu

	secretsMu    sync.Mutex          // held while the secrets on the drive change
	leaving      atomic.Bool         // the drive is dead or about to be closed, so it gets no secrets
	erasure      vfs.Probe[struct{}] // see Manager.eraseBeforeClose
	erasureEnded atomic.Bool

	// why the drive was fenced, from when it is reopened for healing until its marker file is removed
	formerFence atomic.Pointer[error]
	rereadPause time.Duration // the latest pause of Manager.rereadLater, which alone uses it
	rereadNow   chan struct{}

	absentSince atomic.Pointer[time.Time] // when the drive was found missing or hung; nil while it is present
	// the stat result of the file that holds the drive's ID; Drive.checkPresence compares it with a new one to
	// detect a swapped drive
	identityFile fs.FileInfo
	// the error that Drive.checkPresence found, for example after the drive was unmounted or swapped; nil until
	// then
	gone            atomic.Pointer[error]
	reportedMissing atomic.Bool // true once the node has reported that the drive is missing, so that it reports each absence only once
	unneededSince   time.Time   // when the cluster stopped needing the drive, or zero while it is needed; used only by Manager.Run
}

func (ds *Set) newDrive(opened datadir.Drive) *Drive {
	ds.recordLabel(opened)
	info, _ := chunkstore.StatIdentity(opened.Dir) // if this fails, Drive.checkPresence later finds and reports the cause
	abs, _ := filepath.Abs(opened.Dir)             // the error is ignored because the directory has just been opened
	return &Drive{
		Disk: opened.Disk, Dir: opened.Dir, realDir: vfs.Resolve(abs), identityFile: info,
		separate: datadir.OnOtherDrive(opened.Dir, ds.cfg.DataDir), stop: func() {}, rereadNow: make(chan struct{}, 1),
	}
}

// Fenced is like chunkstore.Disk.Fenced, but a drive counts as fenced until the last step of lifting its fence.
func (d *Drive) Fenced() error {
	err := d.Disk.Fenced()
	if former := d.formerFence.Load(); err == nil && former != nil {
		return *former
	}
	return err
}

// Workers are the background workers of one drive.
type Workers struct {
	Orphans   *repair.Orphans
	Healer    *repair.Healer
	Reencoder *repair.Reencoder
	Scrub     *repair.Scrub
	// Discard gives up the drive's unread files once no part needs them.
	Discard func(context.Context) error
}

// Workers returns the background workers of the drive. It returns nil until NewManager has created them.
func (d *Drive) Workers() *Workers { return d.workers.Load() }

// Present reports whether the drive was neither missing nor hung at its last check.
func (d *Drive) Present() bool { return d.absence() == nil }

// FreedCounts counts the chunks and bytes that were deleted from a drive since the drive was opened.
type FreedCounts struct{ chunks, bytes atomic.Int64 }

// Add counts one deleted chunk of the given size. A negative size counts as zero.
func (f *FreedCounts) Add(bytes int64) {
	f.chunks.Add(1)
	f.bytes.Add(max(0, bytes))
}

// Amount returns the totals.
func (f *FreedCounts) Amount() admin.Amount {
	return admin.Amount{Chunks: int(f.chunks.Load()), Bytes: f.bytes.Load()}
}

// ScrubStatus returns the progress of the drive's scrub, which reads all chunks to find corruption.
func (d *Drive) ScrubStatus() admin.Scrub {
	state := d.Workers().Scrub.State()
	return admin.Scrub{
		Began: state.Began, Read: state.Read, Total: state.Total, Hurried: state.Hurried,
		Verified: state.Verified, Damaged: state.Damaged, PeriodSeconds: d.Workers().Scrub.Period().Seconds(),
	}
}
