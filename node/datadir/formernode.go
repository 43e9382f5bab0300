package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// This file lets a machine that has lost its data directory become the node that it was, when a registry backup
// is restored there. The drives are the proof: a name alone never gives a machine a node's identity. See "Restoring
// into a lost data directory" in DESIGN.md.

// OpenForRestore is like Open, for the restore of a backup that has the given nodes. If the drives in storeDirs, or
// those that the trace file lists, belong to one of them, an empty directory gets the identity of that node. The
// name may then be empty. Nothing is saved before Restore.
func OpenForRestore(path, name string, storeDirs []string, backup metadata.BackupNodes) (*Directory, error) {
	var former *formerNode
	d, err := openAs(path, func() (id Identity, err error) {
		if former, err = findFormerNode(path, name, storeDirs, backup); err != nil {
			return id, err
		}
		if former == nil {
			return identify(path, name)
		}
		return former.id, former.id.CheckVersion()
	})
	if err != nil || former == nil {
		return d, err
	}
	d.found = former.FoundDrives
	if d.found.secrets, err = former.findSecrets(path); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	if d.peers == nil && d.found.FilesFrom != "" {
		if d.peers, err = LoadPeers(d.found.FilesFrom); err != nil {
			return nil, errors.Join(err, d.Close())
		}
	}
	return d, nil
}

// FoundDrives describes the drives with which OpenForRestore has identified a node.
type FoundDrives struct {
	Dirs      []string `json:"drive_dirs,omitempty"`
	FilesFrom string   `json:"files_from,omitempty"` // the directory from which the node gets its identity and its other small files

	secrets SecretFiles
}

// Secrets returns the secrets.json that the node gets from the drives. It is nil if they have none, or if the data
// directory has its own.
func (f FoundDrives) Secrets() *Secrets {
	if f.secrets[SecretsFile] == nil {
		return nil
	}
	return new(f.secrets.secrets())
}

// Found returns the zero value unless the directory is getting its identity from its drives.
func (d *Directory) Found() FoundDrives { return d.found }

// formerNode is the node that a machine was.
type formerNode struct {
	FoundDrives
	id     Identity
	copies []string // the directories with its small files, newest first
}

// findFormerNode returns nil if the directory keeps its identity, or the drives do not give it one.
func findFormerNode(path, name string, storeDirs []string, backup metadata.BackupNodes) (*formerNode, error) {
	current, err := read(path)
	isEmpty := errors.Is(err, fs.ErrNotExist)
	if !isEmpty && (err != nil || !current.mayBeStandIn(backup)) {
		return nil, err
	}
	s := surveyDrives(path, storeDirs, backup, current)
	if len(s.drives) == 0 {
		return nil, nil
	}
	owner, err := s.owner()
	switch {
	case !isEmpty && (err != nil || owner.Name != current.Name):
		return nil, nil
	case err != nil:
		return nil, err
	case owner.ID.IsZero() && name == "":
		return nil, nil
	case owner.ID.IsZero(): // all drives are newer than the backup
		owner = metadata.Member{ID: layout.NewNodeID(), Name: name}
	case name != "" && name != owner.Name:
		return nil, fmt.Errorf("%w: the drives belong to node %q, not to %q; leave out --name, or correct --store-dirs",
			ErrNotNode, owner.Name, name)
	}
	if err := s.checkUsable(isEmpty); err != nil {
		return nil, err
	}
	return s.restore(owner, current), nil
}

// mayBeStandIn reports whether an earlier restore may have created this node because it did not find the drives.
func (id Identity) mayBeStandIn(backup metadata.BackupNodes) bool {
	isMember := slices.ContainsFunc(backup.Members, func(m metadata.Member) bool { return m.ID == id.Node })
	return !isMember && id.RestoredCluster == nil && slices.Contains(id.Predecessors, backup.Cluster)
}

// driveSurvey holds the drives of a machine that belong to the cluster of a backup.
type driveSurvey struct {
	path   string
	backup metadata.BackupNodes
	drives []UsedDrive
	saved  []savedNode // from those drives, newest first
}

// surveyDrives leaves out the drives that the node `current` already has.
func surveyDrives(path string, storeDirs []string, backup metadata.BackupNodes, current Identity) *driveSurvey {
	s := &driveSurvey{path: path, backup: backup}
	trace, _, _ := nearestTrace(path) // it is only a hint
	dirs := slices.Concat(withAdded(storeDirs, trace.Added), trace.Dirs, []string{filepath.Join(path, StoreDir)})
	for _, drive := range FindUsedDrives(path, dirs) {
		isListed := slices.ContainsFunc(s.drives, func(d UsedDrive) bool { return d.Drive == drive.Drive })
		if isListed || current.owns(drive.Drive) {
			continue
		}
		// A drive may have the label of an earlier restore of the same cluster.
		saved := slices.DeleteFunc(savedOn(drive), func(n savedNode) bool { return !n.id.descendsFrom(backup.Cluster) })
		if _, registered := backup.Store(drive.Drive); registered || drive.Cluster == backup.Cluster || len(saved) > 0 {
			s.drives = append(s.drives, drive)
			s.saved = append(s.saved, saved...)
		}
	}
	slices.SortStableFunc(s.saved, func(a, b savedNode) int { return b.written.Compare(a.written) })
	return s
}

// owner returns the node that the drives belong to, or the zero value if nothing says so.
func (s *driveSurvey) owner() (owner metadata.Member, _ error) {
	var ownerDir string
	for _, drive := range s.drives {
		switch node := s.ownerOf(drive); {
		case node.ID.IsZero():
		case slices.Contains(s.backup.Removed, node.ID):
			return owner, fmt.Errorf("%w: %s belongs to node %q, which was removed from the cluster; unmount it", errDrive, drive.Dir, node.Name)
		case s.backup.DriveState(drive.Drive).State == metadata.DriveDead: // it may have been moved to this machine since
		case !owner.ID.IsZero() && owner.ID != node.ID:
			return owner, fmt.Errorf("%w: %s belongs to node %q, but %s to node %q; mount the drives of only one node",
				errDrive, ownerDir, owner.Name, drive.Dir, node.Name)
		default:
			owner, ownerDir = node, drive.Dir
		}
	}
	return owner, nil
}

func (s *driveSurvey) ownerOf(drive UsedDrive) metadata.Member {
	registered, _ := s.backup.Store(drive.Drive)
	for _, m := range s.backup.Members {
		if m.ID == registered.Node {
			return m
		}
	}
	for _, saved := range s.saved {
		if saved.id.owns(drive.Drive) {
			return metadata.Member{ID: saved.id.Node, Name: saved.id.Name}
		}
	}
	return metadata.Member{}
}

// checkUsable refuses the drives of a running node, and a directory that only looks lost.
func (s *driveSurvey) checkUsable(isEmpty bool) error {
	for _, drive := range s.drives {
		if err := drive.checkUnused(); err != nil {
			return err
		}
	}
	if !isEmpty {
		return nil
	}
	if err := CheckMounted(s.path); err != nil {
		return err
	}
	allowed := []string{StoreDir}
	for _, name := range slices.Concat(secretNames, restoredFiles) {
		allowed = append(allowed, name, name+vfs.TempSuffix)
	}
	return checkFresh(s.path, allowed...)
}

// restore returns the node `owner`, with all its drives. current is the identity in the directory, or zero.
func (s *driveSurvey) restore(owner metadata.Member, current Identity) *formerNode {
	node := &formerNode{id: current}
	id := &node.id
	id.Node, id.Name = owner.ID, owner.Name
	id.Cluster = cmp.Or(id.Cluster, s.backup.Cluster)
	id.Formed = true
	id.Version = max(id.Version, metadata.Version1)
	id.Registry = max(id.Registry, 1)
	if i := slices.IndexFunc(s.saved, func(n savedNode) bool { return n.id.Node == owner.ID }); i >= 0 {
		node.FilesFrom = s.saved[i].dir
		id.inherit(s.saved[i].id, s.path)
	}
	for _, saved := range s.saved {
		if saved.id.Node == owner.ID {
			node.copies = append(node.copies, saved.dir)
		}
	}
	id.inheritAdded(s.path)
	for _, drive := range s.drives {
		if registered, ok := s.backup.Store(drive.Drive); !ok || registered.Node == owner.ID {
			s.addFound(id, drive)
			node.Dirs = append(node.Dirs, drive.Dir)
		}
	}
	for _, drive := range s.backup.Stores {
		if drive.Node == owner.ID {
			id.addDrives(KnownDrive{Drive: drive.ID, Dead: s.backup.DriveState(drive.ID).State == metadata.DriveDead})
		}
	}
	return node
}

func (s *driveSurvey) addFound(id *Identity, drive UsedDrive) {
	id.addPredecessors(drive.Cluster) // so that the drive is relabelled
	if SameDir(drive.Dir, filepath.Join(s.path, StoreDir)) {
		id.Drive, id.Cluster = drive.Drive, drive.Cluster
		id.Drives = slices.DeleteFunc(id.Drives, func(k KnownDrive) bool { return k.Drive == drive.Drive })
		return
	}
	id.addDrives(KnownDrive{Drive: drive.Drive, Added: true}) // the node's settings may not list it
	id.edit(drive.Drive, func(k KnownDrive) KnownDrive { k.Dir = absolute(drive.Dir); return k })
}

// inherit takes over what a copy of the lost node.json of the data directory dir knows.
func (id *Identity) inherit(saved Identity, dir string) {
	id.Version = max(id.Version, saved.Version)
	id.Held = saved.Held
	id.LeftBehind = saved.LeftBehind
	id.addPredecessors(saved.Predecessors...)
	id.addPredecessors(saved.Cluster)
	id.addDrives(saved.Drives...)
	id.addDrives(KnownDrive{Drive: saved.Drive, Dir: filepath.Join(dir, StoreDir)})
}

func (id *Identity) addPredecessors(clusters ...layout.ClusterID) {
	for _, c := range clusters {
		if !slices.Contains(id.Predecessors, c) {
			id.Predecessors = append(slices.Clip(id.Predecessors), c)
		}
	}
}

// restoredFiles lists the files that a node gets back from its drives, apart from node.json and the secrets.
var restoredFiles = []string{peersFile, BackupMountsFile}

// findSecrets returns the secret files that the drives have, and that the data directory dir lacks.
func (n *formerNode) findSecrets(dir string) (SecretFiles, error) {
	files, errFound := recoverSecrets(n.id.Node, n.copies, n.Dirs)
	for _, name := range secretNames {
		switch present, err := vfs.Exists(filepath.Join(dir, name)); {
		case err != nil:
			return nil, err
		case present:
			delete(files, name)
		case name == SecretsFile && errFound != nil:
			return nil, adviseOwnCopy(errFound, dir)
		}
	}
	return files, nil
}

// restoreFiles keeps the files that the directory already has, such as the operator's own copy of the secrets.
func (d *Directory) restoreFiles() error {
	if err := d.found.secrets.CopyTo(d.path); err != nil {
		return err
	}
	for _, name := range restoredFiles {
		if present, err := vfs.Exists(filepath.Join(d.path, name)); err != nil {
			return err
		} else if present || d.found.FilesFrom == "" {
			continue
		}
		b, err := os.ReadFile(filepath.Join(d.found.FilesFrom, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := writeFile(d.path, name, b); err != nil {
			return err
		}
	}
	return nil
}
