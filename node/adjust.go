package node

import (
	"time"

	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/object"
)

// This file passes the cluster settings that affect requests on to the components that outlive a change. The handlers
// of the client ports are replaced instead; see serveClients.

// adjustListeners keeps the components up to date that work before the registry is open.
func (n *Node) adjustListeners() {
	startingUntil := time.Now().Add(n.cfg.MinIOLiveDelay)
	n.settings.Follow(func(v *clustersettings.Values) {
		n.memory.SetTimeout(v.QueueTimeout)
		n.minioPaths.Store(n.newMinIOPaths(v, startingUntil))
	})
}

func (c *core) adjustServices(v *clustersettings.Values) {
	limits := object.Limits{Buckets: v.MaxBuckets, OpenUploads: v.MaxOpenUploads}
	c.objects.Adjust(limits, c.cfg.WithClusterValues(v).hosts(), v.DefaultEncryption)
	c.notifications.SetLocation(v.QingStorZone, v.S3Region)
	c.view.Refresh() // for small_part_limit
}
