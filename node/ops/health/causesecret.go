package health

import (
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// otherSecret explains why nodes are missing, if they run with another cluster secret.
func (s causeSearch) otherSecret() []admin.Cause {
	addrs := s.Evidence.OtherSecret
	if len(addrs) == 0 {
		return nil
	}
	fix := "if you have changed it, undo that and restart the changed nodes, or give all nodes the new one, stop all, and start them"
	if s.in.Kubernetes {
		fix = `a pod reads it when it starts; if you have changed it, follow "Change a secret" in docs/guides/kubernetes.md`
	}
	return []admin.Cause{{
		Summary:  "cluster_secret differs between " + s.Node.Name + " and a node that it expects, so they cannot connect",
		Detail:   "refused at " + strings.Join(addrs[:min(len(addrs), namedLapses)], ", "),
		Findings: append([]string{admin.ReasonNoLeader, admin.ReasonAlone, admin.ReasonNodeDown}, outageCodes...),
		Steps:    []admin.Remedy{{Text: fix}},
	}}
}
