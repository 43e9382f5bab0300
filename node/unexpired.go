package node

import "github.com/partstore/partstore/node/admin"

// unexpiredVersions names no bucket if the registry is unusable, which other findings report.
func (n *Node) unexpiredVersions() (u admin.UnexpiredVersions) {
	buckets, _ := n.registry.LocalNoncurrentBuckets()
	for _, b := range buckets {
		if lacks, err := n.lifecycle.LacksVersionRule(b); err != nil || !lacks {
			continue
		}
		if u.Count++; len(u.First) < admin.NamedUnexpiredBuckets {
			u.First = append(u.First, admin.UnexpiredBucket{Bucket: b.Name, NoncurrentObjects: b.Usage.NoncurrentObjects, DeleteMarkers: b.Usage.DeleteMarkers})
		}
	}
	return u
}
