package drives

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/peer/gossip"
)

// AddRequest asks a running node to add the drive in Dir, for "partctl drive add" or "partctl drive replace". The
// request is idempotent.
type AddRequest struct {
	Dir            string         `json:"dir"`
	Replaces       layout.DriveID `json:"replaces,omitzero"` // the drive that the new one replaces, or zero
	AllowUnmounted bool           `json:"allow_unmounted,omitempty"`
	DryRun         bool           `json:"dry_run,omitempty"`
}

// AddReply is the response to an AddRequest.
type AddReply struct {
	Drive    admin.AddedDrive `json:"drive"`
	Replaced admin.StoreState `json:"replaced,omitempty"` // state of the drive named by AddRequest.Replaces
	Refused  string           `json:"refused,omitempty"`  // why the directory cannot be used; empty if it can
	Pending  bool             `json:"pending,omitempty"`  // true if there is no result yet; the caller must repeat the request
}

// addWait is how long HandleAdd waits for the drive. It is shorter than the timeout of a call between nodes.
const addWait = 3 * time.Second

// HandleAdd serves calls.AddDrive. Unless req is a dry run, it opens or creates the drive, and adds the drive to
// the registry. The reply has Pending set if another operation is already using the directory, or if the drive
// does not respond within addWait.
func (dm *Manager) HandleAdd(ctx context.Context, _ layout.NodeID, req AddRequest) (AddReply, error) {
	if !dm.open.Attempts.Begun() {
		return AddReply{}, calls.ErrStarting
	}
	state := dm.table.claim(req.Dir, true)
	if state == nil {
		return AddReply{Pending: true}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, addWait)
	defer cancel()
	done := make(chan AddReply, 1)
	go func() { // The drive may hang, so access it in a goroutine that can outlive the request.
		defer dm.table.release(req.Dir, state)
		drive, err := dm.addDrive(ctx, req)
		switch {
		case errors.Is(err, errAskAgain):
			done <- AddReply{Pending: true}
		case err != nil:
			done <- AddReply{Refused: err.Error()}
		default:
			done <- AddReply{Drive: drive, Replaced: dm.localState(req.Replaces)}
		}
	}()
	select {
	case reply := <-done:
		if d, open := dm.Get(reply.Drive.ID); open && !req.DryRun {
			reply.Drive.Done = true
			return reply, dm.registerDrive(ctx, d)
		}
		// Unless this is a dry run, the drive is not open; it may have been closed right after it was added. Make
		// the caller retry, unless the request was refused.
		reply.Pending = reply.Pending || reply.Refused == "" && !req.DryRun
		return reply, nil
	case <-ctx.Done():
		return AddReply{Pending: true}, nil
	}
}

// errAskAgain means that the request timed out before addDrive began to open or create the drive.
var errAskAgain = errors.New("the request has ended")

// addDrive validates req.Dir. Unless req is a dry run, it then opens the drive in that directory, or creates a new
// drive there. It does not start to open or create a drive after ctx has ended, so that a slow drive is not added
// after the operator's command has already failed.
func (dm *Manager) addDrive(ctx context.Context, req AddRequest) (added admin.AddedDrive, err error) {
	cfg := dm.drivesConfig(dm.cfg.Dir.Identity())
	found, err := dm.examineDir(cfg, req)
	bootWarnings, err := dm.checkNextBoot(ctx, req.Dir, !found.ID.IsZero(), err)
	if err != nil {
		return added, err
	}
	space, err := cmp.Or[vfs.FS](dm.cfg.FS, vfs.OS{}).Space(req.Dir)
	if err != nil {
		return added, err
	}
	added = admin.AddedDrive{
		ID: found.ID, Node: dm.open.View.Ref(dm.cfg.Self), Dir: req.Dir, Existing: !found.ID.IsZero(),
		CapacityBytes: space.Capacity, FreeBytes: max(0, space.Free-layout.FixedReserve(space.Capacity)),
	}
	hardware := dm.Hardware()
	if hardware.Host != "" {
		added.Volume = new(volumeProbe).get(hardware.Host, req.Dir)
	}
	if errors.As(found.Err, &datadir.UnlistedError{}) {
		added.Warnings = []string{`the drive has data from before a restore; the node frees no chunks until you run "partctl registry release"`}
	}
	if !added.Existing {
		added.Warnings = dm.sharingWarnings(req, added.Volume.Disk, hardware)
	}
	added.Warnings = append(added.Warnings, bootWarnings...)
	if _, open := dm.Get(found.ID); !open && !req.DryRun {
		if ctx.Err() != nil {
			return added, errAskAgain
		}
		found = dm.openOrCreate(cfg, found, req)
		if err := dm.useDrive(found); err != nil {
			return added, datadir.ExplainAccess(req.Dir, err)
		}
		added.ID = found.ID
	}
	if !req.DryRun && dm.cfg.Dir.WriteTrace() != nil {
		added.Warnings = append(added.Warnings, "the node cannot write its marker file beside the data directory; if you lose that directory, add "+req.Dir+" to store_dirs before you recover the node")
	}
	return added, nil
}

// openOrCreate opens the drive that examineDir has found, or creates one.
func (dm *Manager) openOrCreate(cfg datadir.DrivesConfig, found datadir.Drive, req AddRequest) datadir.Drive {
	if found.ID.IsZero() {
		return cfg.Create(req.Dir, req.Replaces)
	}
	if unlisted := (datadir.UnlistedError{}); errors.As(found.Err, &unlisted) {
		if found = dm.accept(cfg, unlisted.UsedDrive); found.Err != nil {
			return found
		}
	}
	return dm.openFound(found)
}

// sharingWarnings returns a warning if the new drive would share a file system with the data directory, or a disk
// with another drive, because the two would then fail together.
func (dm *Manager) sharingWarnings(req AddRequest, disk string, hardware Hardware) (warnings []string) {
	if !datadir.OnOtherDrive(req.Dir, dm.cfg.DataDir) {
		warnings = append(warnings, req.Dir+" is on the same file system as the data directory, so they would fail together")
	}
	for _, other := range hardware.Drives {
		if disk != "" && other.Disk == disk && other.ID != req.Replaces {
			return append(warnings, fmt.Sprintf("%s is on the same disk as drive %s, so they would fail together. "+
				"It adds no fault tolerance, and data moves to it only where that costs none", req.Dir, other.ID))
		}
	}
	return warnings
}

// examineDir checks that req.Dir can be used. If the directory already holds a drive of this node, examineDir
// returns that drive. It also does for an unlisted drive that the node may accept (see unlisted.go).
// If a new drive can be created there, the result has a zero ID.
//
// The operator may have unmounted a drive that the node still has open, and mounted another at the same path.
// examineDir then closes the old drive.
func (dm *Manager) examineDir(cfg datadir.DrivesConfig, req AddRequest) (found datadir.Drive, err error) {
	switch info, err := os.Stat(req.Dir); {
	case errors.Is(err, fs.ErrNotExist):
		return found, errors.New("the directory does not exist; create it and mount the drive there. A container or a systemd service may see other paths than you")
	case err != nil:
		return found, datadir.ExplainAccess(req.Dir, err)
	case !info.IsDir():
		return found, errors.New("it is not a directory; create a file system on the drive, mount it, and give the mount point")
	}
	found = cfg.Identify(req.Dir)
	if d, open := dm.table.list().openIn(req.Dir); open && d.ID() != found.ID && (found.Err == nil || errors.Is(found.Err, fs.ErrNotExist)) {
		// mark the old drive as gone; the periodic check normally does this, but may be blocked on the old mount
		d.gone.CompareAndSwap(nil, &chunkstore.ErrMissing)
		dm.closeDrive(d, *d.gone.Load())
	}
	if found.Err == nil {
		return found, dm.checkExisting(found, req)
	}
	if unlisted := (datadir.UnlistedError{}); errors.As(found.Err, &unlisted) {
		found.ID = unlisted.Drive
		return found, cmp.Or(dm.checkUnclaimed(unlisted.UsedDrive), dm.checkExisting(found, req))
	}
	if !errors.Is(found.Err, fs.ErrNotExist) {
		return found, datadir.ExplainAccess(req.Dir, found.Err)
	}
	drive := datadir.NewDrive{Dir: req.Dir, Replaces: req.Replaces, AllowUnmounted: req.AllowUnmounted}
	for _, d := range dm.List() {
		drive.Others = append(drive.Others, d.realDir)
	}
	if len(drive.Others) >= gossip.MaxCompactDrives {
		return found, fmt.Errorf("a node can have at most %d drives; remove one first", gossip.MaxCompactDrives)
	}
	return found, cfg.CheckNew(drive)
}

// checkExisting is called if req.Dir already holds a drive of this node, as is normal when a request is repeated.
// `found` is that drive. checkExisting returns nil if req can proceed with it.
func (dm *Manager) checkExisting(found datadir.Drive, req AddRequest) error {
	t, _ := dm.open.Registry.LocalTopology()
	d, open := dm.Get(found.ID)
	switch {
	case found.ID == req.Replaces:
		return fmt.Errorf(`it still holds drive %s. Mount the new drive at another path. If there is no free bay, and "partctl status" shows that a drive may fail, `+
			`detach the old drive with "umount -l", mount the new one, and run this command again`, found.ID)
	case t.DriveState(found.ID).State == metadata.DriveDead:
		return fmt.Errorf(`it holds drive %s, which is marked dead. Mount an empty drive there, or return this one to service with "partctl drive in %[1]s"`, found.ID)
	case !req.Replaces.IsZero() && dm.cfg.Dir.Identity().Known(found.ID).Replaces != req.Replaces:
		return fmt.Errorf(`it holds drive %s, which is already in use. To retire drive %s without another new drive, use "partctl drive remove"`, found.ID, req.Replaces)
	case open && d.realDir != vfs.Resolve(req.Dir):
		return fmt.Errorf("it holds drive %s, which is open in %s", found.ID, terminal.Word(d.Dir))
	case !open && len(dm.List()) >= gossip.MaxCompactDrives:
		return fmt.Errorf("a node can have at most %d drives; remove one first", gossip.MaxCompactDrives)
	}
	return nil
}

// localState returns the state of one of this node's drives. It checks the drive directly, because the state in
// gossip can be out of date.
func (dm *Manager) localState(id layout.DriveID) admin.StoreState {
	switch d, open := dm.Get(id); {
	case !open || d.absence() != nil:
		return admin.StoreDown
	case d.Fenced() != nil:
		return admin.StoreFenced
	}
	return admin.StoreUp
}
