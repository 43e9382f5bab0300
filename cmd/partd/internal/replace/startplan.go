package replace

import (
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/datadir"
)

// machineFacts is what can be known without the node's help.
type machineFacts struct {
	disk    disk
	dataDir string

	service bool // systemd runs the node
	enabled bool
	running bool // or restarting again and again

	member      bool     // the data directory holds a node of a cluster
	usedDrives  int      // drives with data on other disks
	absentDirs  []string // directories on other disks that have neither a drive nor a new disk
	rootDisks   []disk   // the new disks in place of all other drives that the node cannot write to yet
	lostAllData bool     // the member has no drive to start with, and one of them was in disk.dir

	// These matter only if member is false.
	vote         datadir.Vote // from the trace file
	mirror       bool
	staleMirror  bool // the trace file or a peer shows that the cluster has moved on
	silentPeer   bool // a node that the mirror lists did not respond
	joinBegun    bool // an earlier run has chosen to join
	seeds        bool // the node has seeds and the cluster secret
	token        bool // a cluster with a quorum has accepted the operator's token
	otherCluster bool // that is not the cluster in the trace file
	fromMirror   bool // --from-mirror
}

// step is one action of a startPlan.
type step string

const (
	stopService       step = "stop"
	changeOwner       step = "chown"
	changeOtherOwners step = "chown-others"
	joinCluster       step = "join"
	recoverMirror     step = "recover"
	createDrive       step = "create"
	startService      step = "start"
)

// startPlan says how the node comes to run.
type startPlan struct {
	steps   []step
	confirm bool
}

var (
	errNeedsToken = errors.New(`the node needs a join token to return to its cluster. Run "partctl node invite" on another node, ` +
		"and repeat this command with --join ADDRESS --token TOKEN")
	errNoMirror = errors.New("the registry has no other voter, and no mirror of it was found; check that all drives are mounted. " +
		`With two nodes, do step 1 of "Replace one of two nodes" in docs/guides/nodes.md on the other one, and repeat this command ` +
		"with --join ADDRESS --token TOKEN. On a single node, restore a backup")
	errUnprovenMirror = errors.New("a drive has a mirror of the data directory, but nothing shows whether the cluster has grown since. " +
		"If this was a single node or the voter of two, add --from-mirror. Otherwise add --join ADDRESS --token TOKEN")
	errSilentPeer = errors.New("a drive has a mirror of the data directory, but another node does not respond, and may have newer metadata. " +
		"Start that node, and repeat this command. Only if it was removed or is permanently lost, add --from-mirror")
	errStaleMirror = errors.New("the mirror is outdated, because the cluster has continued without it; repeat this without --from-mirror")
	errRunning     = errors.New("the node is running; stop it, and repeat this command")
)

// planStart decides how to bring the node up.
func planStart(f machineFacts) (p startPlan, err error) {
	if err := f.checkDisk(); err != nil {
		return p, err
	}
	offline, err := f.offlineStep()
	if err != nil {
		return p, err
	}
	waitsAtSeeds := offline == joinCluster && f.seeds && !f.token // it needs no restart
	if offline != "" && f.running && !f.service && !waitsAtSeeds {
		return p, errRunning
	}
	if offline != "" && f.running && f.service {
		p.steps = append(p.steps, stopService)
	}
	if offline != "" && len(f.rootDisks) > 0 {
		p.steps = append(p.steps, changeOtherOwners)
	}
	if offline != "" && !f.disk.owned { // otherwise that waits until the old drive is known
		p.steps = append(p.steps, changeOwner)
	}
	if offline != "" {
		p.steps = append(p.steps, offline)
	}
	if f.service && (offline != "" || !f.running || !f.enabled) {
		p.steps = append(p.steps, startService)
	}
	p.confirm = offline == recoverMirror || offline == joinCluster && f.otherCluster
	return p, nil
}

func (f machineFacts) checkDisk() error {
	switch d := f.disk; {
	case !d.data && !f.member:
		return fmt.Errorf("the data directory %s holds no node; mount its disk, or replace that disk first", terminal.Word(f.dataDir))
	case !d.data && f.fromMirror:
		return errors.New("--from-mirror is only for the disk of the data directory")
	case d.data && f.member && d.mounted, !d.holds.IsZero():
		return nil
	case !d.data && d.owned && d.vacant && !f.lostAllData: // no owner changes, and the node checks the mount
		return nil
	}
	return f.disk.checkNew()
}

// offlineStep returns what must happen before the node can start, or "".
func (f machineFacts) offlineStep() (step, error) {
	usableMirror := f.mirror && !f.staleMirror && f.vote != datadir.VoteOthers
	switch {
	case f.member && f.lostAllData:
		return createDrive, nil
	case f.member:
		return "", nil
	case f.usedDrives == 0 && len(f.absentDirs) > 0:
		return "", fmt.Errorf("none of the node's other drives was found in %q; mount them first, or remove unused ones from store_dirs. "+
			`If they are lost too, follow "Replace a dead node" in docs/guides/nodes.md`, f.absentDirs)
	case f.fromMirror && !f.mirror:
		return "", datadir.ErrNoMirror
	case f.fromMirror && !usableMirror:
		return "", errStaleMirror
	case f.fromMirror:
		return recoverMirror, nil
	case f.token, f.joinBegun && f.seeds:
		return joinCluster, nil
	case usableMirror && f.silentPeer:
		return "", errSilentPeer
	case usableMirror && f.vote == datadir.VoteAlone:
		return recoverMirror, nil
	case usableMirror:
		return "", errUnprovenMirror
	case f.vote == datadir.VoteAlone && !f.mirror:
		return "", errNoMirror
	case f.seeds:
		return joinCluster, nil
	}
	return "", errNeedsToken
}
