package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer"
)

// This file moves the data directory of a stopped node into a restored cluster, which the code calls a successor.
// A restored cluster has a new cluster ID, but reuses the nodes and drives ("stores") of an old cluster, its
// predecessor. "Moving" a data directory changes which cluster it belongs to, not its path.
//
// One node builds the new registry (the metadata store), either from a backup (a restore) or from its own copy of
// the old registry (a recovery). The other nodes are adopted: they start without a registry and resync it from
// that node.
//
// The move has these steps, each of which is durable before the next begins:
//
//	1. A registry with this node as its only voter is built in registry-successor/.
//	   An adopted node skips this step.
//	2. The node's identity file, node.json, records that a move has begun. The node now
//	   refuses to start.
//	3. The new cluster ID is written to the drive in the data directory ("relabelling").
//	4. The old registry is quarantined: registry/ is renamed to registry-quarantined-N/.
//	   N is its generation, a number that increases with each copy that the node has.
//	5. registry-successor/ is renamed to registry/.
//	6. node.json records that the node belongs to the restored cluster.
//
// A crash before step 2 leaves the old node intact. After a later crash, repeating the command finishes the move,
// because each step detects whether it has already been done.

// RestoredCluster describes the restored cluster that a directory is being moved into.
type RestoredCluster struct {
	Cluster    layout.ClusterID    `json:"cluster"`
	Generation metadata.Generation `json:"generation"` // the generation of the node's registry in the restored cluster
	By         Takeover            `json:"by"`

	// Predecessor, Index and Created identify the source of the new registry. For a restore, they are the cluster,
	// log index and creation time of the backup. For a recovery, Index is the last log index of the node's copy.
	// For an adopted node, only Predecessor is set.
	Predecessor layout.ClusterID `json:"predecessor"`
	Index       uint64           `json:"log_index,omitempty"`
	Created     time.Time        `json:"created,omitzero"`
}

// Takeover is the method by which a directory moves into a restored cluster.
type Takeover string

// The values of Takeover. They are stored in node.json.
const (
	ByRestore Takeover = "restore" // the registry is built from a backup
	ByRecover Takeover = "recover" // the registry is built from this node's surviving copy
	ByAdopt   Takeover = "adopt"   // another node has built the registry
)

func (s *RestoredCluster) unfinishedError() error {
	return fmt.Errorf("%w %s; to finish it, repeat the same \"partctl registry %s\" command", ErrHalfWay, s.Cluster, s.By)
}

// Errors from moving a directory into a restored cluster.
var (
	ErrWrongCluster = errors.New("wrong cluster")
	// ErrHalfWay reports a move that was started but not finished.
	ErrHalfWay = errors.New("has an unfinished move to restored cluster")
	// ErrNoCopy reports that a node has no copy of the registry to recover from.
	ErrNoCopy = errors.New("no copy of the registry")
	// ErrNotNode reports that a directory is not the data directory of the expected node.
	ErrNotNode = errors.New("not the data directory of a node")

	errDrive         = errors.New("wrong or missing drive")
	errAnotherBackup = errors.New("the backup file changed after it was verified; run the restore again")
)

const newRegistryDir = "registry-successor"

// Directory is the locked data directory of a stopped node.
type Directory struct {
	path   string
	id     Identity // the content of node.json, or an unsaved identity if the directory is new
	peers  []Peer
	owner  Owner
	lock   *os.File
	client *peer.Client // nil until other nodes are queried
	found  FoundDrives

	crash func() error // called before each step, so that tests can simulate a crash
}

// Open opens the data directory of a stopped node, and locks it until Close. If the directory is empty or missing
// and name is not empty, Open prepares the identity of a new node with that name. That identity is saved only when
// the directory is moved into a restored cluster.
func Open(path, name string) (*Directory, error) {
	return openAs(path, func() (Identity, error) { return identify(path, name) })
}

func openAs(path string, identify func() (Identity, error)) (_ *Directory, err error) {
	d := &Directory{path: path, crash: func() error { return nil }}
	if _, err := identify(); err != nil {
		return nil, err // fail before creating the directory or its lock file
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	d.owner = OwnerOf(path)
	if d.lock, err = Lock(path); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, d.Close())
		}
	}()
	if d.id, err = identify(); err != nil { // read again, because the identity may have changed before the lock was taken
		return nil, err
	}
	d.peers, err = LoadPeers(path)
	return d, err
}

// identify returns the identity of the node in path, or a new identity if path has no node.json.
func identify(path, name string) (Identity, error) {
	id, err := read(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return freshIdentity(path, name)
	case err == nil && name != "" && name != id.Name:
		err = fmt.Errorf("%w: directory %s belongs to node %q, not to %q", ErrNotNode, path, id.Name, name)
	case err == nil:
		err = id.CheckVersion()
	}
	return id, err
}

// freshIdentity returns a new identity for a directory without node.json.
func freshIdentity(path, name string) (Identity, error) {
	if err := checkFresh(path); err != nil {
		return Identity{}, err
	}
	if name == "" {
		return Identity{}, fmt.Errorf("%w: %s has no %s; check the path, or add --name to restore a backup onto a new node, "+
			"or --store-dirs if the node's drives are here", ErrNotNode, path, IdentityFile)
	}
	return newIdentity(name), nil
}

// checkFresh fails if a directory contains anything other than operating system entries such as lost+found, the
// leftovers of an interrupted restore, and the allowed names.
func checkFresh(path string, allowed ...string) error {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	allowed = append(allowed, lockFile, IdentityFile+vfs.TempSuffix, newRegistryDir, scratchRegistryDir)
	for _, e := range entries {
		if !slices.Contains(allowed, e.Name()) && !vfs.IsSystemEntry(e.Name()) {
			return fmt.Errorf("%w: %s has no %s but contains %q; check the path", ErrNotNode, path, IdentityFile, e.Name())
		}
	}
	return nil
}

// Close unlocks the directory. If this process runs as root, Close first transfers the files that belong to root
// to the owner of the directory.
func (d *Directory) Close() error {
	err := errors.Join(d.owner.Take(d.path), vfs.LockedFile{File: d.lock}.Close())
	if d.client != nil {
		err = errors.Join(err, d.client.Close())
	}
	return err
}

// Identity returns the identity of the directory's node.
func (d *Directory) Identity() Identity { return d.id }

// Peers returns the other nodes that the directory's node last knew.
func (d *Directory) Peers() []Peer { return d.peers }

// CheckBackup returns nil if the backup b may be restored into the directory. The backup must come from the
// directory's cluster or from a predecessor of that cluster, unless the directory has no cluster.
func (d *Directory) CheckBackup(b metadata.BackupInfo) error {
	switch {
	case d.id.Cluster.IsZero() || slices.Contains(d.id.Predecessors, b.Cluster):
		return nil
	case d.id.Cluster != b.Cluster:
		return fmt.Errorf("%w: the backup is from cluster %s, but the data directory belongs to cluster %s", ErrWrongCluster, b.Cluster, d.id.Cluster)
	}
	return d.checkFormed()
}

func (d *Directory) checkFormed() error {
	if !d.id.Formed {
		return fmt.Errorf("%w: node %q has not joined a cluster yet", ErrWrongCluster, d.id.Name)
	}
	return nil
}

// Survivor opens the node's copy of the registry, without starting Raft, so that a cluster can be recovered from
// that copy. The returned metadata.Survivor queries the other nodes at their last known addresses, and
// authenticates with secret, the cluster secret.
func (d *Directory) Survivor(secret string) (*metadata.Survivor, error) {
	if err := d.checkFormed(); err != nil {
		return nil, err
	}
	if !d.id.Made() {
		return nil, fmt.Errorf("%w: node %q has discarded its copy (%s); run the recovery on another node", ErrNoCopy, d.id.Name, d.id.Damage)
	}
	client, err := d.connect(secret)
	if err != nil {
		return nil, err
	}
	return metadata.OpenSurvivor(metadata.Config{
		Dir: filepath.Join(d.path, RegistryDir), Node: d.id.Node, Generation: d.id.CurrentGeneration(), Cluster: d.id.Cluster,
		Peers: peer.Registry{Client: client},
	})
}

// AskOthers checks that the old cluster has really lost its quorum, so that a recovery from s is needed and safe.
// It returns the nodes that did not respond.
//
// It makes two checks. First, it asks every known peer to read the registry, and fails if any peer can. Then
// s.AskOthers contacts the voters that s lists, and fails if they can still form a majority. The second check
// alone is not enough, because s may be too old to list the current voters.
func (d *Directory) AskOthers(ctx context.Context, s *metadata.Survivor) (silent []Silence, err error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	reader, err := d.findReader(ctx)
	if err != nil {
		return nil, err
	}
	if reader != nil {
		return nil, fmt.Errorf("%w: node %s can read it, so no recovery is needed; start this node instead", metadata.ErrQuorum, reader.Name)
	}
	nodes, err := s.AskOthers(ctx)
	for _, m := range s.Report().Members {
		why, ok := nodes[m.Node]
		if !ok {
			continue
		}
		p := Peer{Node: m.Node}
		if i := slices.IndexFunc(d.peers, func(p Peer) bool { return p.Node == m.Node }); i >= 0 {
			p = d.peers[i]
		}
		silent = append(silent, Silence{p, why})
	}
	return silent, err
}

// findReader returns a peer that can read the registry, or nil if there is none. Such a read requires a quorum, so
// its success proves that the cluster still has one.
func (d *Directory) findReader(ctx context.Context) (*Peer, error) {
	for i, err := range d.askAll(ctx, peer.ServiceMembers) {
		switch p := d.peers[i]; {
		case err == nil:
			return &p, nil
		case errors.Is(err, peer.ErrUnauthorized):
			return nil, p.queryError(err)
		}
	}
	return nil, nil
}

// Restore moves the directory into a restored cluster whose registry is built from backup. info must be the result
// of verifying that backup.
//
// The keys and users in amended replace those of the backup.
func (d *Directory) Restore(
	info metadata.BackupInfo, backup io.Reader, amended metadata.Credentials, progress func(rows int),
) (*RestoredCluster, error) {
	if err := d.CheckBackup(info); err != nil {
		return nil, err
	}
	return d.buildAndMove(restoredClusterOf(info), func(cfg metadata.Config) error {
		report, err := metadata.RestoreBackup(backup, cfg, amended, progress)
		if err == nil && report.BackupInfo != info {
			err = errAnotherBackup
		}
		return err
	})
}

func restoredClusterOf(b metadata.BackupInfo) RestoredCluster {
	return RestoredCluster{By: ByRestore, Predecessor: b.Cluster, Index: b.Index, Created: b.Created}
}

// Recover moves the directory into a restored cluster whose registry is built from s, the node's own copy.
func (d *Directory) Recover(s *metadata.Survivor, progress func(rows int)) (*RestoredCluster, error) {
	to := RestoredCluster{By: ByRecover, Predecessor: d.id.Cluster, Index: s.Report().Last}
	return d.buildAndMove(to, func(cfg metadata.Config) error {
		_, err := s.Recover(cfg, progress)
		return errors.Join(err, s.Close()) // close the old registry, because its directory is about to be renamed
	})
}

// buildAndMove picks the ID of the restored cluster, calls the function `fill` to build the new registry (step 1),
// and then performs the remaining steps.
func (d *Directory) buildAndMove(to RestoredCluster, fill func(metadata.Config) error) (*RestoredCluster, error) {
	to.Cluster = to.Predecessor.NewSuccessor()
	if err := d.checkDrive(to); err != nil {
		return nil, err
	}
	dir := d.newRegistryPath()
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	cfg := metadata.Config{Dir: dir, Node: d.id.Node, Generation: d.id.CurrentGeneration() + 1, Cluster: to.Cluster}
	if err := fill(cfg); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return &to, d.begin(to)
}

// Adopt moves the directory into a restored cluster whose registry another node has built. Its arguments are the
// IDs of the old cluster and of the restored cluster.
func (d *Directory) Adopt(from, to layout.ClusterID) (*RestoredCluster, error) {
	s := &RestoredCluster{Cluster: to, By: ByAdopt, Predecessor: from}
	if from.IsZero() || to.IsZero() || from == to {
		return nil, fmt.Errorf("%w: cannot move from cluster %s to cluster %s; give the old and the new cluster ID", ErrWrongCluster, from, to)
	}
	if d.id.Cluster != from {
		return nil, fmt.Errorf("%w: the data directory belongs to cluster %s, not to %s", ErrWrongCluster, d.id.Cluster, from)
	}
	if err := errors.Join(d.checkFormed(), d.checkDrive(*s)); err != nil {
		return nil, err
	}
	return s, d.begin(*s)
}

// FinishRestore finishes an interrupted Restore of the backup that info describes, and returns the restored
// cluster. It returns nil, nil if no move is in progress, and an error that wraps ErrHalfWay if a different move
// is in progress.
func (d *Directory) FinishRestore(info metadata.BackupInfo) (*RestoredCluster, error) {
	want := restoredClusterOf(info)
	return d.finishIf(func(s RestoredCluster) bool {
		return s.By == want.By && s.Predecessor == want.Predecessor && s.Index == want.Index && s.Created.Equal(want.Created)
	})
}

// FinishRecover is like FinishRestore, but finishes an interrupted Recover.
func (d *Directory) FinishRecover() (*RestoredCluster, error) {
	return d.finishIf(func(s RestoredCluster) bool { return s.By == ByRecover })
}

// FinishAdopt is like FinishRestore, but finishes an interrupted Adopt. It also succeeds if that Adopt has already
// finished.
func (d *Directory) FinishAdopt(from, to layout.ClusterID) (*RestoredCluster, error) {
	if d.id.Cluster == to && slices.Contains(d.id.Predecessors, from) {
		return &RestoredCluster{Cluster: to, By: ByAdopt, Predecessor: from}, nil
	}
	return d.finishIf(func(s RestoredCluster) bool { return s.By == ByAdopt && s.Predecessor == from && s.Cluster == to })
}

func (d *Directory) finishIf(same func(RestoredCluster) bool) (*RestoredCluster, error) {
	s := d.id.RestoredCluster
	switch {
	case s == nil:
		return nil, nil
	case !same(*s):
		return nil, fmt.Errorf("directory %s %w", d.path, s.unfinishedError())
	}
	return s, d.finish()
}

// begin performs step 2, and then the remaining steps.
func (d *Directory) begin(s RestoredCluster) error {
	s.Generation = d.id.CurrentGeneration() + 1
	if err := d.crash(); err != nil {
		return err
	}
	if err := d.restoreFiles(); err != nil {
		return err
	}
	if err := d.set(func(id *Identity) { id.RestoredCluster = &s }); err != nil {
		return err
	}
	return d.finish()
}

// finish performs steps 3 to 6.
func (d *Directory) finish() error {
	for _, step := range []func() error{d.relabelDrive, d.quarantineRegistry, d.installRegistry, d.commitIdentity} {
		if err := d.step(step); err != nil {
			return err
		}
	}
	return nil
}

func (d *Directory) set(change func(*Identity)) error {
	next := d.id
	change(&next)
	if err := Save(d.path, next); err != nil {
		return err
	}
	d.id = next
	return nil
}

func (d *Directory) drivePath() string       { return filepath.Join(d.path, StoreDir) }
func (d *Directory) newRegistryPath() string { return filepath.Join(d.path, newRegistryDir) }

// checkDrive returns an error if relabelStore would find the wrong drive, or no drive, in the data directory.
func (d *Directory) checkDrive(to RestoredCluster) error {
	if d.id.lacksOwnDrive() {
		return nil
	}
	drive, cluster, err := chunkstore.Identify(vfs.OS{}, d.drivePath())
	switch {
	case errors.Is(err, fs.ErrNotExist) && d.id.Drive.IsZero():
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: drive %s of node %q is not in %s; check that it is mounted", errDrive, d.id.Drive, d.id.Name, d.drivePath())
	case err != nil:
		return fmt.Errorf("drive %s: %w", d.drivePath(), err)
	case !d.id.Drive.IsZero() && drive != d.id.Drive:
		return fmt.Errorf("%w: found drive %s in %s, but expected drive %s", errDrive, drive, d.drivePath(), d.id.Drive)
	case cluster != d.id.Cluster && cluster != to.Cluster:
		return fmt.Errorf("%w: drive %s belongs to cluster %s, but the node belongs to cluster %s", ErrWrongCluster, drive, cluster, d.id.Cluster)
	}
	return nil
}

// relabelDrive performs step 3. For a new node, it creates the drive instead, and records the drive in node.json
// so that later starts notice if the drive is missing.
func (d *Directory) relabelDrive() error {
	if d.id.lacksOwnDrive() {
		return nil // the node's drives are all outside the data directory, and OpenDrives relabels them at the next start
	}
	to := d.id.RestoredCluster.Cluster
	if err := d.checkDrive(*d.id.RestoredCluster); err != nil {
		return err
	}
	drive, _, err := chunkstore.Identify(vfs.OS{}, d.drivePath())
	if errors.Is(err, fs.ErrNotExist) {
		disk, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: d.drivePath(), Cluster: to})
		if err != nil {
			return err
		}
		drive, err = disk.ID(), disk.Close()
		if err != nil {
			return err
		}
	} else if err != nil {
		return err
	} else if err := chunkstore.Relabel(vfs.OS{}, d.drivePath(), d.id.Cluster, to); err != nil {
		return err
	}
	return d.set(func(id *Identity) { id.Drive = drive })
}

// quarantineRegistry performs step 4, unless the new registry has already been moved into place.
func (d *Directory) quarantineRegistry() error {
	s := d.id.RestoredCluster
	if waiting, err := vfs.Exists(d.newRegistryPath()); s.By != ByAdopt && !waiting {
		return err
	}
	if err := MoveRegistryAside(d.path, s.Generation); err != nil {
		return fmt.Errorf("quarantine the old registry: %w", err)
	}
	return nil
}

// installRegistry performs step 5.
func (d *Directory) installRegistry() error {
	if d.id.RestoredCluster.By == ByAdopt {
		return os.RemoveAll(d.newRegistryPath()) // remove any leftovers of an interrupted restore or recovery
	}
	err := os.Rename(d.newRegistryPath(), filepath.Join(d.path, RegistryDir))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return syncDir(d.path)
}

// commitIdentity performs step 6.
func (d *Directory) commitIdentity() error {
	return d.set(func(id *Identity) {
		s := id.RestoredCluster
		id.Predecessors = slices.Clone(id.Predecessors)
		for _, c := range []layout.ClusterID{s.Predecessor, id.Cluster} {
			if !c.IsZero() && !slices.Contains(id.Predecessors, c) {
				id.Predecessors = append(id.Predecessors, c)
			}
		}
		id.Cluster, id.Formed, id.Bootstrapped = s.Cluster, true, false
		id.Proposer, id.Promised, id.Released = layout.NodeID{}, nil, nil
		id.Generation, id.Damage, id.RestoredCluster = s.Generation, "", nil
		id.Unusable, id.RestoreHold, id.GCPausedUntil = "", true, time.Time{}
		if s.By != ByAdopt {
			id.Registry = s.Generation
		}
		switch s.By {
		case ByRestore:
			id.RestoredFrom = RestorePoint{s.Predecessor, s.Created}
		case ByAdopt:
			id.RestoredFrom = RestorePoint{}
		case ByRecover: // the registry continues as it was
		}
	})
}

func (d *Directory) step(do func() error) error {
	if err := d.crash(); err != nil {
		return err
	}
	return do()
}
