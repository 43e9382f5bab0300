package admin

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// The commands that health suggests after the loss of a drive or a node. Each is suggested
// only where the cluster would accept it. advice.go decides when the destructive ones are shown.

// LostStore is a drive that is offline and has not been marked dead.
type LostStore struct {
	StoreRef
	Needed bool `json:"needed"`        // it holds slots, or chunks that other drives still lack
	Out    bool `json:"out,omitempty"` // it is marked out, so its data is already being rebuilt
}

func setSingleCopy() [][]string {
	return commands("partctl", "scheme", "set", layout.SingleCopy.String(), "--override", "allow-data-loss")
}

// oneDriveLeft reports whether a small cluster has a single drive that takes chunks, so that
// only scheme 1+0 accepts uploads without new hardware.
func (s *Status) oneDriveLeft() bool {
	return s.Scheme.Parity == 1 && s.Scheme.Total() <= 3 && s.Stores.Up-s.Stores.Full == 1
}

// resumeUploads is for a cluster that refuses uploads because too few drives take chunks.
func resumeUploads(s *Status) [][]string {
	spaceIsComing := s.Stores.Full > 0 && (s.Freeing.Enough || s.movesFreeSpace())
	if s.oneDriveLeft() && !spaceIsComing {
		return append(setSingleCopy(), inviteNode(s)...)
	}
	return inviteNode(s)
}

// endAlone is for a registry that waits for its second copy.
func endAlone(s *Status) [][]string {
	switch {
	case len(s.Down) == 0: // the other node is catching up
		return nil
	case s.Stores.Up < s.Scheme.FewestStores():
		return resumeUploads(s)
	}
	return replaceLost(s)
}

// replaceLost marks the lost drives dead, so that others take over their slots at once.
// It never gives up a drive that may have the only copy of some data.
func replaceLost(s *Status) (all [][]string) {
	if s.unreadable() || s.Leader == nil {
		return nil
	}
	for _, l := range s.Lost {
		if !l.Out {
			all = append(all, []string{"partctl", "drive", "replace", l.ID.String()})
		}
	}
	return all
}

// abandonLost gives up the lost drives and their data.
func abandonLost(s *Status) (all [][]string) {
	for _, l := range s.Lost {
		all = append(all, []string{"partctl", "drive", "replace", l.ID.String(), "--override", "allow-data-loss"})
	}
	return all
}

// restoreRedundancy rebuilds on the remaining drives if they are enough for the scheme.
func restoreRedundancy(s *Status) [][]string {
	switch {
	case len(s.Lost) == 0:
		return askDoctor(s)
	case s.Stores.Up < s.Scheme.Total():
		return append(askDoctor(s), inviteNode(s)...)
	}
	return append(askDoctor(s), replaceLost(s)...)
}

// goOnWithoutData is for groups that cannot be read: it lets a small cluster continue with
// what is left.
func goOnWithoutData(s *Status) [][]string {
	switch {
	case (s.Scheme == layout.SingleCopy || s.Groups.Empty > 0) && s.Stores.Up > 0:
		return append(askDoctor(s), abandonLost(s)...)
	case s.Groups.Refusing:
		return append(askDoctor(s), resumeUploads(s)...)
	}
	return askDoctor(s)
}

// recoverQuorum adds the preview of a recovery if too many voters are down for an election.
func recoverQuorum(s *Status) [][]string {
	up := slices.DeleteFunc(slices.Clone(s.Voters), s.isOffline)
	if len(s.Voters) == 0 || len(up) > len(s.Voters)/2 || s.DataDir == "" {
		return askDoctor(s)
	}
	return append(askDoctor(s), []string{"partctl", "registry", "recover", "--data-dir", s.DataDir})
}

// removeIdle removes the offline nodes that hold nothing, unless too few voters would be left.
func removeIdle(s *Status) (all [][]string) {
	for _, n := range s.Down {
		needed := slices.ContainsFunc(s.Lost, func(l LostStore) bool { return l.Node == n && l.Needed })
		switch {
		case needed:
		case slices.Contains(s.Voters, n) && s.Nodes.Up < 3:
			all = append(all, []string{"partctl", "node", "decommission", s.toRemove(n), "--force"})
		default:
			all = append(all, []string{"partctl", "node", "decommission", s.toRemove(n)})
		}
	}
	return all
}

// forgetMissing shows why drives are missing, and marks those dead that hold nothing.
func forgetMissing(s *Status) [][]string {
	all := commands("partctl", "node", "list")
	for _, l := range s.Lost {
		if !l.Needed && !s.isOffline(l.Node) {
			all = append(all, []string{"partctl", "drive", "replace", l.ID.String()})
		}
	}
	return all
}

// addSecondCopy is for a cluster that keeps one copy of each object.
func addSecondCopy(s *Status) [][]string {
	if s.Scheme == layout.SingleCopy && s.Stores.Up > 1 {
		return commands("partctl", "scheme", "set", "1+1", "--dry-run")
	}
	return inviteNode(s)
}

// useAllDrives previews scheme 1+0 on a single node. Several nodes need another drive or node.
func useAllDrives(s *Status) [][]string {
	if s.Nodes.Up == 1 {
		return [][]string{append(setSingleCopy()[0], "--dry-run")}
	}
	return inviteNode(s)
}

func endMaintenance(s *Status) (all [][]string) {
	for _, n := range s.Upkeep.Maintenance {
		all = append(all, endMaintenanceOf(n.Name))
	}
	return all
}

func endMaintenanceOf(node string) []string {
	return []string{"partctl", "node", "maintenance", node, "--end"}
}
