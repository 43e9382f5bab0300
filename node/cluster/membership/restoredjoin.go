package membership

import (
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/node/datadir"
)

// A cluster that was restored to other machines admits only new nodes and, until its hold is released, only those
// that have its secrets. The settings of new machines easily have others.

// secretDigest lets two nodes compare a secret without sending it.
type secretDigest struct {
	Setting string `json:"setting"`
	Digest  string `json:"digest"`
}

// digestSecrets returns the digests of the root key and of each key-encryption key.
func digestSecrets(s datadir.Secrets) (digests []secretDigest) {
	root := s.RootKeyDigests()
	for _, setting := range slices.Sorted(maps.Keys(root)) {
		digests = append(digests, secretDigest{setting, root[setting]})
	}
	for _, key := range sealing.SplitKeys(s.SealingKeys) {
		digests = append(digests, secretDigest{"sealing_keys", s.Digest("sealing_keys", key)})
	}
	return digests
}

// admitNew returns the reply that lets a new node join this node's cluster.
func (f *formation) admitNew() formReply {
	id := f.Identity()
	reply := formReply{Accepted: true, Cluster: id.Cluster, UpgradeHold: id.Held, GCPausedUntil: id.GCPausedUntil}
	reply.Predecessors, reply.LeftBehind, reply.RestoreHold = id.Predecessors, id.LeftBehind, id.RestoreHold
	if id.RestoreHold && len(id.LeftBehind) > 0 {
		reply.Secrets = f.secrets
	}
	return reply
}

// wrongSecrets returns the settings in which this node lacks a secret that the reply requires.
func (f *formation) wrongSecrets(reply formReply) (settings []string) {
	for _, required := range reply.Secrets {
		if !slices.Contains(f.secrets, required) {
			settings = append(settings, required.Setting)
		}
	}
	return slices.Compact(settings)
}

// formerClusters returns the earlier clusters whose data may be on the drives of a node.
func formerClusters(id datadir.Identity) []layout.ClusterID {
	return slices.DeleteFunc(slices.Clone(id.Predecessors), func(c layout.ClusterID) bool { return slices.Contains(id.LeftBehind, c) })
}

// sentByOldNode reports whether "partctl registry adopt" was run on a node that a restore has left behind. The
// registry references none of that node's chunks, so it would delete them all as a member.
func (f *formation) sentByOldNode(req formRequest) bool {
	leftBehind := f.Identity().LeftBehind
	return slices.ContainsFunc(req.Former, func(c layout.ClusterID) bool { return slices.Contains(leftBehind, c) })
}
