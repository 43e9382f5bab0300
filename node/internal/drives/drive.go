package drives

import (
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/repair"
)

// storeInterval is how often the node looks at its own stores.
const storeInterval = time.Second

// Drive is a store of this node that is open, and the work on it.
type Drive struct {
	*chunkstore.Disk
	Dir   string
	Freed FreedCounts

	workers  atomic.Pointer[Workers]
	probes   driveProbes
	fill     fillLevel   // of the last look
	heldBack atomic.Bool // not registered, because the cluster version allows too few drives

	realDir   string      // dir without links
	separate  bool        // it is not on the file system of the data directory
	mirroring atomic.Bool // files are being copied to its mirror
	stop      func()      // ends its workers; of table.mu

	absentSince     atomic.Pointer[time.Time] // nil while the drive is there
	identityFile    fs.FileInfo               // belongs to checkPresence
	gone            atomic.Pointer[error]     // why the directory no longer holds what was opened
	reportedMissing atomic.Bool
	unneeded        time.Time // since when it has waited for its readers; belongs to Run
}

func (ds *Set) newLocalStore(s datadir.Store) *Drive {
	info, _ := chunkstore.StatIdentity(s.Dir) // if this fails, checkPresence finds out why
	abs, _ := filepath.Abs(s.Dir)             // it has just been opened
	return &Drive{Disk: s.Disk, Dir: s.Dir, realDir: vfs.Resolve(abs), identityFile: info, separate: datadir.OnOtherDrive(s.Dir, ds.cfg.DataDir), stop: func() {}}
}

// Workers are the background workers of one drive.
type Workers struct {
	Orphans   *repair.Orphans
	Healer    *repair.Healer
	Reencoder *repair.Reencoder
	Scrub     *repair.Scrub
}

// Workers returns the workers of the drive. It returns nil only before NewManager.
func (s *Drive) Workers() *Workers { return s.workers.Load() }

// FreedCounts is what was freed on a store since its node started.
type FreedCounts struct{ chunks, bytes atomic.Int64 }

// Add counts one freed chunk.
func (f *FreedCounts) Add(bytes int64) {
	f.chunks.Add(1)
	f.bytes.Add(max(0, bytes))
}

// Amount returns the totals.
func (f *FreedCounts) Amount() admin.Amount {
	return admin.Amount{Chunks: int(f.chunks.Load()), Bytes: f.bytes.Load()}
}

// ScrubStatus returns the progress of the scrub of the drive.
func (s *Drive) ScrubStatus() admin.Scrub {
	state := s.Workers().Scrub.State()
	return admin.Scrub{
		Began: state.Began, Read: state.Read, Total: state.Total, Hurried: state.Hurried,
		Verified: state.Verified, Damaged: state.Damaged, PeriodSeconds: s.Workers().Scrub.Period().Seconds(),
	}
}
