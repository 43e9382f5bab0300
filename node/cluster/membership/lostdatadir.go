package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// If a node's data directory is empty but its other drives contain data of a cluster, the node has lost its data
// directory. Such a node joins as a new node only if a restored registry knows none of the drives. Otherwise it
// reclaims its identity: it asks the cluster which node owns the drives, saves the owner's identity in its identity
// file node.json, and restarts within its process.
//
// A generation is a number that identifies a node's copy of the registry. The saved identity has a generation that
// is one higher than the owner's last generation. The node therefore continues as if it had discarded a damaged
// registry (see discardregistry.go): it joins as a non-voter and resyncs.
//
// The identity is saved with a single atomic write of node.json, so a crash leaves either no identity or a
// complete one.

// ErrReclaimed reports that the node has recovered its identity from its drives, and must restart to use that
// identity.
var ErrReclaimed = errors.New("the node recovered its identity from its drives")

// ownersReply is the response to a formOwners request, which asks which nodes own certain drives. Version is the
// cluster version. A cluster gets a new ID when it is restored from a backup, and Predecessors lists the IDs that
// this cluster had before.
type ownersReply struct {
	Owners       []driveOwner       `json:"owners,omitempty"`
	Version      metadata.Version   `json:"version"`
	Predecessors []layout.ClusterID `json:"predecessors,omitempty"`
	LeftBehind   []layout.ClusterID `json:"left_behind,omitempty"`

	// RestoreHold stops a node from deleting chunks after a restore, and GCPausedUntil does so while an operator
	// has paused garbage collection. Each node stores both in its node.json. The requesting node has lost that
	// file, so it takes the values from the members' replies, which askOwners merges.
	RestoreHold   bool      `json:"restore_hold,omitempty"`
	GCPausedUntil time.Time `json:"gc_paused_until,omitzero"`
	UpgradeHold   bool      `json:"upgrade_hold,omitempty"` // stored and merged like RestoreHold
}

// driveOwner is a node that has registered one of the drives in a request.
type driveOwner struct {
	Node layout.NodeID `json:"node"`
	Name string        `json:"name"`
	// the owner's generation according to the Raft configuration; 1 if the configuration does not list the owner
	Generation metadata.Generation  `json:"generation"`
	Drives     []datadir.KnownDrive `json:"drives"` // all of the owner's drives; their Dir fields are empty
	Removed    bool                 `json:"removed,omitempty"`
	Online     bool                 `json:"online,omitempty"`
}

func (o driveOwner) has(drive layout.DriveID) bool {
	return slices.ContainsFunc(o.Drives, func(k datadir.KnownDrive) bool { return k.Drive == drive })
}

// findOwners handles a formOwners request. Its reads are linearizable, so it needs a quorum.
func (mb *Member) findOwners(ctx context.Context, drives []layout.DriveID) (*ownersReply, error) {
	t, err := mb.registry.Topology(ctx)
	if err != nil {
		return nil, err
	}
	members, err := mb.registry.Members(ctx)
	if err != nil {
		return nil, err
	}
	id := mb.cfg.Dir.Identity()
	reply := &ownersReply{
		Version: mb.registry.Version(), Predecessors: id.Predecessors, LeftBehind: id.LeftBehind,
		RestoreHold: id.RestoreHold, GCPausedUntil: id.GCPausedUntil, UpgradeHold: id.Held,
	}
	for _, m := range t.Members {
		o := driveOwner{Node: m.ID, Name: m.Name, Generation: 1, Removed: slices.Contains(members.Removed, m.ID)}
		for _, s := range t.Stores {
			if s.Node == m.ID {
				o.Drives = append(o.Drives, datadir.KnownDrive{Drive: s.ID, Dead: t.DriveState(s.ID).State == metadata.DriveDead})
			}
		}
		if !slices.ContainsFunc(drives, o.has) {
			continue
		}
		servers := mb.registry.Status().Servers
		if i := slices.IndexFunc(servers, func(s metadata.Server) bool { return s.Node == m.ID }); i >= 0 {
			o.Generation = servers[i].Generation
		} else if !slices.ContainsFunc(o.Drives, func(k datadir.KnownDrive) bool { return !k.Dead }) {
			o.Removed = true // a restore empties members.Removed
		}
		_, o.Online = mb.cfg.Calls.Gossip.Member(m.ID)
		reply.Owners = append(reply.Owners, o)
	}
	return reply, nil
}

// reclaim saves the identity of the node that owns f.drives, the drives with existing data that this node found at
// startup. It then returns ErrReclaimed. The argument `formed` lists the online members of the cluster. If the
// identity cannot be determined yet, reclaim records why the node is waiting, and returns nil.
func (f *formation) reclaim(ctx context.Context, formed []gossip.Member) error {
	id, err := f.identityOfDrives(ctx, formed)
	if err != nil {
		f.wait("the data directory is empty, and this node cannot rejoin with the drives in store_dirs: %v", err)
		return nil
	}
	if err := f.change(layout.ClusterID{}, func(own *datadir.Identity) { *own = id }); err != nil {
		return err
	}
	f.log.Warn("the data directory is empty; rejoining the cluster as the node that owns the drives",
		"name", id.Name, "id", id.Node, "cluster", id.Cluster, "generation", id.Generation)
	return ErrReclaimed
}

// identityOfDrives determines which node owns f.drives, by asking the online members in `formed`. It returns the
// identity that this process must save to become that node.
func (f *formation) identityOfDrives(ctx context.Context, formed []gossip.Member) (id datadir.Identity, err error) {
	if err := datadir.CheckMounted(f.dataDir); err != nil {
		return id, err
	}
	reply, err := f.askOwners(ctx, formed)
	if err != nil {
		return id, err
	}
	// A drive ID alone does not identify the cluster, because a restored cluster and its original have the same
	// drive IDs in their registries. Each drive also stores a cluster ID. Use only the drives that store the ID of
	// this cluster, or of a cluster from which this cluster was restored.
	drives := slices.DeleteFunc(slices.Clone(f.drives), func(d datadir.UsedDrive) bool {
		return d.Cluster != formed[0].Cluster && !slices.Contains(reply.Predecessors, d.Cluster) || slices.Contains(reply.LeftBehind, d.Cluster)
	})
	if len(drives) == 0 {
		return id, fmt.Errorf("%s belongs to another cluster, %s, not to %s; check seeds and store_dirs. To delete the data permanently and join as a new node, stop the node and run: %s",
			f.drives[0].Dir, f.drives[0].Cluster, formed[0].Cluster, datadir.EraseCommand(f.drives))
	}
	owner, err := f.chooseOwner(reply.Owners, drives)
	predatesRestore := slices.ContainsFunc(drives, func(d datadir.UsedDrive) bool { return d.Cluster != formed[0].Cluster })
	if errors.Is(err, errUnknownDrives) && (reply.RestoreHold || predatesRestore) {
		owner, err = f.newOwner(formed, drives)
	}
	if err != nil {
		return id, err
	}
	id = datadir.Identity{
		Version: reply.Version, Node: owner.Node, Name: owner.Name, Cluster: formed[0].Cluster, Formed: true, Predecessors: reply.Predecessors,
		Generation: owner.Generation + 1, Damage: "the data directory was lost",
		RestoreHold: reply.RestoreHold, GCPausedUntil: reply.GCPausedUntil, LeftBehind: reply.LeftBehind, Held: reply.UpgradeHold,
	}
	if owner.Node == f.self {
		id.Damage = "" // a new node has had no registry
	}
	id.Reclaim(f.dataDir, owner.Drives, drives)
	return id, id.CheckVersion()
}

// askOwners sends a formOwners request to every online member in `formed`, and merges the replies. One reply is
// not enough, because RestoreHold, GCPausedUntil and Predecessors are stored on each node and not in the registry.
// A release of the hold, for example, may have missed some members. In the result, RestoreHold is true if it
// is true in any reply. GCPausedUntil is the latest time in any reply, and Predecessors is the longest list.
func (f *formation) askOwners(ctx context.Context, formed []gossip.Member) (all ownersReply, err error) {
	req := formRequest{Kind: formOwners, Node: f.self}
	for _, d := range f.drives {
		req.Drives = append(req.Drives, d.Drive)
	}
	replies, problems := make([]*ownersReply, len(formed)), make([]string, len(formed))
	fanout.Each(formed, func(i int, m gossip.Member) {
		reply, err := f.call(ctx, m.PeerAddr(), req)
		if replies[i], problems[i] = reply.Owners, m.Name+" is starting"; err != nil {
			replies[i], problems[i] = nil, fmt.Sprintf("%s: %v", m.Name, err)
		}
	})
	if replies = slices.DeleteFunc(replies, func(r *ownersReply) bool { return r == nil }); len(replies) == 0 {
		return all, fmt.Errorf("no node can read the registry yet (%s); if most voters are lost, "+
			`see "What replace-drive does" in docs/reference/hardware.md`, strings.Join(problems, "; "))
	}
	all = *replies[0]
	for _, r := range replies[1:] {
		all.RestoreHold = all.RestoreHold || r.RestoreHold
		all.UpgradeHold = all.UpgradeHold || r.UpgradeHold
		if r.GCPausedUntil.After(all.GCPausedUntil) {
			all.GCPausedUntil = r.GCPausedUntil
		}
		if len(r.Predecessors) > len(all.Predecessors) {
			all.Predecessors, all.LeftBehind = r.Predecessors, r.LeftBehind
		}
	}
	return all, nil
}

// chooseOwner returns the candidate that owns drives. It returns an error if no candidate or several candidates
// own them. It also returns an error if the owner was removed from the cluster, is still running, or has a
// different name than this node's "name" setting.
func (f *formation) chooseOwner(candidates []driveOwner, drives []datadir.UsedDrive) (owner driveOwner, err error) {
	var found []string
	for _, o := range candidates {
		if i := slices.IndexFunc(drives, func(d datadir.UsedDrive) bool { return o.has(d.Drive) }); i >= 0 {
			owner, found = o, append(found, fmt.Sprintf("%s belongs to node %s", drives[i].Dir, o.Name))
		}
	}
	erase := "To delete their data permanently and join as a new node, stop the node and run: " + datadir.EraseCommand(drives)
	switch {
	case len(found) == 0:
		return owner, fmt.Errorf(`%w. To keep their data, join without them in store_dirs, and run "partctl drive add" for each`,
			errUnknownDrives)
	case len(found) > 1:
		return owner, fmt.Errorf("they are from different nodes (%s); keep the drives of only one node, and restart", strings.Join(found, ", "))
	case owner.Removed:
		return owner, fmt.Errorf("%s, which was removed from the cluster. %s", found[0], erase)
	case owner.Online:
		return owner, fmt.Errorf("%s, which is still running; stop that node, or correct store_dirs", found[0])
	case f.nameIsSet && f.name != owner.Name:
		return owner, fmt.Errorf("%s, but this node is named %s; correct name or store_dirs, and restart", found[0], f.name)
	}
	return owner, nil
}

var errUnknownDrives = errors.New("the registry does not know them")

// newOwner returns this process, as a new node that owns drives which are all newer than the restored registry.
func (f *formation) newOwner(formed []gossip.Member, drives []datadir.UsedDrive) (driveOwner, error) {
	owner := driveOwner{Node: f.self, Name: f.name}
	if f.sameName(formed) != nil {
		return owner, fmt.Errorf("another node named %s is running; stop that node, or correct name", f.name)
	}
	for _, d := range drives {
		owner.Drives = append(owner.Drives, datadir.KnownDrive{Drive: d.Drive})
	}
	return owner, nil
}

// RestoreHold reports whether this node frees no chunks because the registry was restored.
func (a *Agent) RestoreHold() bool { return a.cfg.Dir.Identity().RestoreHold }
