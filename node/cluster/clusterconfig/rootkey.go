package clusterconfig

import (
	"fmt"
	"maps"
	"slices"

	"github.com/partstore/partstore/node/admin"
)

// rootKeyDifferences compares the members' root keys. It numbers the values, so that not even their digests leave the nodes.
func (s *Service) rootKeyDifferences(members []Member) (all admin.SettingDifferences) {
	for _, key := range slices.Sorted(maps.Keys(s.cfg.RootKey)) {
		d := admin.SettingDifference{Key: key, Steps: []admin.Remedy{howToShareRootKey(s.cfg.Installation, key)}}
		var digests []string
		for _, m := range members {
			digest := m.RootKey[key]
			if digest == "" { // the node runs 0.7
				continue
			}
			if !slices.Contains(digests, digest) {
				digests = append(digests, digest)
			}
			value := fmt.Sprint("value ", 1+slices.Index(digests, digest))
			d.Nodes = append(d.Nodes, admin.NodeSetting{Node: m.NodeRef, Value: value, Source: sourceNode})
		}
		if len(digests) > 1 {
			all = append(all, d)
		}
	}
	return all
}

func howToShareRootKey(in admin.Installation, key string) admin.Remedy {
	const why = "each node refuses the root key of the others; "
	if in.Kubernetes {
		return admin.Remedy{Text: why + "a pod reads " + key + ` when it starts, so follow "Change a secret" in docs/guides/kubernetes.md`}
	}
	return admin.Remedy{Text: why + "give all nodes the same " + key + ", and restart those that you change; " +
		`"partd config keys" prints a node's key`}
}
