package health

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func setSingleCopy() [][]string {
	return commands("partctl", "scheme", "set", layout.SingleCopy.String(), "--override", "allow-data-loss")
}

// oneDriveLeft reports whether a small cluster has a single drive that takes chunks, so that
// only scheme 1+0 accepts uploads without new hardware.
func oneDriveLeft(s *admin.Status) bool {
	return s.Scheme.Parity == 1 && s.Scheme.Total() <= 3 && s.Stores.Up-s.Stores.Full == 1
}

// resumeUploads is for a cluster that refuses uploads because too few drives take chunks.
func resumeUploads(s *admin.Status) [][]string {
	spaceIsComing := s.Stores.Full > 0 && (s.Freeing.Enough || movesFreeSpace(s))
	if oneDriveLeft(s) && !spaceIsComing {
		return append(setSingleCopy(), inviteNode(s)...)
	}
	return inviteNode(s)
}

// endAlone is for a registry that waits for its second copy.
func endAlone(s *admin.Status) [][]string {
	switch {
	case len(s.Down) == 0: // the other node is catching up
		return nil
	case s.Stores.Up < s.Scheme.FewestDrives():
		return resumeUploads(s)
	}
	return replaceLost(s)
}

// replaceLost marks the lost drives dead, so that others take over their slots at once.
// It never gives up a drive that may have the only copy of some data.
func replaceLost(s *admin.Status) (all [][]string) {
	if isUnreadable(s) || s.Leader == nil {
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
func abandonLost(s *admin.Status) (all [][]string) {
	for _, l := range s.Lost {
		all = append(all, []string{"partctl", "drive", "replace", l.ID.String(), "--override", "allow-data-loss"})
	}
	return all
}

// restoreRedundancy rebuilds on the remaining drives if they are enough for the scheme.
func restoreRedundancy(s *admin.Status) [][]string {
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
func goOnWithoutData(s *admin.Status) [][]string {
	switch {
	case (s.Scheme == layout.SingleCopy || s.Groups.Empty > 0) && s.Stores.Up > 0:
		return append(askDoctor(s), abandonLost(s)...)
	case s.Groups.Refusing:
		return append(askDoctor(s), resumeUploads(s)...)
	}
	return askDoctor(s)
}

// recoverQuorum adds the preview of a recovery if too many voters are down for an election.
func recoverQuorum(s *admin.Status) [][]string {
	voters := s.Voting()
	for i, n := range s.Voters {
		voters[i].Online = !isOffline(s, n) // one that runs needs no recovery, whatever its fault
	}
	if q := voters.Quorum(); !q.Known() || q.Holds() || s.DataDir == "" {
		return askDoctor(s)
	}
	return append(askDoctor(s), []string{"partctl", "registry", "recover", "--data-dir", s.DataDir})
}

// removeIdle removes the offline nodes that hold nothing, unless too few voters would be left.
func removeIdle(s *admin.Status) (all [][]string) {
	for _, n := range s.Down {
		needed := slices.ContainsFunc(s.Lost, func(l admin.LostStore) bool { return l.Node == n && l.Needed })
		switch {
		case needed:
		case slices.Contains(s.Needed, n):
			all = append(all, []string{"partctl", "node", "decommission", toRemove(s, n), "--force"})
		default:
			all = append(all, []string{"partctl", "node", "decommission", toRemove(s, n)})
		}
	}
	return all
}

// forgetMissing shows why drives are missing, and marks those dead that hold nothing.
func forgetMissing(s *admin.Status) [][]string {
	all := commands("partctl", "node", "list")
	for _, l := range s.Lost {
		if !l.Needed && !isOffline(s, l.Node) {
			all = append(all, []string{"partctl", "drive", "replace", l.ID.String()})
		}
	}
	return all
}

// addSecondCopy is for a cluster that keeps one copy of each object.
func addSecondCopy(s *admin.Status) [][]string {
	if s.Scheme == layout.SingleCopy && s.Stores.Up > 1 {
		return commands("partctl", "scheme", "set", "1+1", "--dry-run")
	}
	return inviteNode(s)
}

// useAllDrives previews scheme 1+0 on a single node. Several nodes need another drive or node.
func useAllDrives(s *admin.Status) [][]string {
	if s.Nodes.Up == 1 && s.Nodes.Down == 0 {
		return [][]string{append(setSingleCopy()[0], "--dry-run")}
	}
	return inviteNode(s)
}

func endMaintenance(s *admin.Status) (all [][]string) {
	for _, n := range s.Upkeep.Maintenance {
		all = append(all, endMaintenanceOf(n.Name))
	}
	return all
}

func endMaintenanceOf(node string) []string {
	return []string{"partctl", "node", "maintenance", node, "--end"}
}

// removeAbsentees removes the lost voters, or asks for a node to take their votes if that would be refused.
func removeAbsentees(s *admin.Status) (all [][]string) {
	for _, n := range s.Absentees {
		if slices.Contains(s.Needed, n) {
			return inviteNode(s)
		}
		all = append(all, []string{"partctl", "member", "remove", toRemove(s, n)})
	}
	return all
}

// demoteSlow demotes only one voter, because the verdict on the next one depends on that.
func demoteSlow(s *admin.Status) [][]string {
	for _, n := range s.Slow {
		if !slices.Contains(s.Needed, n) {
			return commands("partctl", "node", "demote", n.Name)
		}
	}
	return nil
}
