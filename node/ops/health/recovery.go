package health

import "github.com/partstore/partstore/node/admin"

func recoveryMessage(r *admin.Recovery) string {
	if r == nil {
		return ""
	}
	return r.Node.Name + " has no usable copy of the registry: " + r.Reason +
		when(r.Others, ". Stop all nodes, run partctl registry recover on each, and confirm on the node with the highest last entry")
}

func recoveryCommands(r *admin.Recovery) [][]string {
	if len(r.Command) == 0 {
		return nil
	}
	return [][]string{r.Command}
}
